#pragma once
// Holds exclusive leases on directories, and on the files in them that no other mount uses. Under
// these leases the outcome of a metadata change is known without asking (D1, D6). The name server
// recalls a lease when another mount needs the inode.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. A lease that is being returned does not count as held. It is released after all commands
//      that were queued under it.
//   2. A file that is being written has its lease in the LeaseRegistry, not here.

#include "common/posix/acl.h"
#include "fuse-client/meta/accesses.h"
#include "fuse-client/meta/lease_registry.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/meta/setattr_run.h"

#include <map>
#include <memory>
#include <vector>

namespace dfs {

class DirectoryLeases {
 public:
  DirectoryLeases(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                  LeaseRegistry& fileLeases, Accesses& accesses, kj::TaskSet& tasks)
      : session_(session),
        kernel_(kernel),
        cache_(cache),
        oplog_(oplog),
        fileLeases_(fileLeases),
        accesses_(accesses),
        tasks_(tasks) {}
  KJ_DISALLOW_COPY(DirectoryLeases);

  class Question {
    // Tracks a request whose reply may grant leases, because a recall may overtake that reply.
   public:
    Question(DirectoryLeases& leases, schema::Command::Reader command, bool wants);
    // With `wants`, the request asks for leases, if there is room for more.

    Question(DirectoryLeases& leases, InodeId directory);
    // For a request about the directory's entries.

    Question(DirectoryLeases& leases, const std::vector<InodeId>& directories);
    // For a request about the trees below these directories.

    ~Question() noexcept(false);
    KJ_DISALLOW_COPY(Question);
    bool wants() const { return wants_; }
    bool wantsParent() const { return wantsParent_; }  // See Session.apply.
    void answered(schema::Session::ApplyResults::Reader answer);
    void answered(schema::Session::LookupResults::Reader answer);
    void answered(InodeId directory, schema::Session::ReaddirResults::Reader answer);

   private:
    void take(schema::Attr::Reader attr, uint64_t sequence, InodeId in);

    DirectoryLeases& leases_;
    const InodeId directory_;
    const bool wants_;
    const bool wantsParent_ = false;
    const uint64_t era_;
  };

  void adopt(schema::Attr::Reader directory, uint64_t sequence);  // Takes the lease on a directory.
  void adoptIdleFile(InodeId file, uint64_t sequence);
  bool holdsIdleFile(InodeId ino);
  void releaseIdleFiles(InodeId from, InodeId to);
  // Releases the leases of the idle files with inode numbers in that range, in one call.

  bool recall(InodeId ino, uint64_t sequence);
  // Returns false if this object does not hold that lease.

  kj::Promise<void> handOver(InodeId file);
  // Resolves once this object has no lease on the file, so that the file layer may request one.
  void removed(InodeId ino);
  // Forgets the lease on a removed inode, after the name server was told that this mount does not
  // use it.
  void setattrQueued(InodeId ino);
  void unlinkQueued(InodeId ino);
  // The leases of the inodes given to these two are returned in batches of thousands, which leaves
  // room for the rest of a large tree.
  void sessionEnded();
  void addClaims(Claims& claims) const;

  bool isExclusive(InodeId ino);
  // Returns whether the inode has a lease here or in the LeaseRegistry that is not being recalled.

  bool lacksEntryLeases(InodeId directory);
  // Returns whether the directory is held, and has not been listed since the grant.

  Time lastOwnChange(InodeId ino);
  // Returns the cached ctime of an inode that only this mount can change, and otherwise 0.

  kj::Maybe<kj::Promise<void>> accessesSent(schema::Command::Reader command);
  // Resolves when the pending access times of the inodes that the command changes have been sent.
  // That concerns only inodes that are leased or whose time was shown. Returns null if the command
  // need not wait.
  void noteGrant(schema::Attr::Reader attr);
  // Call this for every grant, here or in the LeaseRegistry, with the attributes that came with it.

  kj::Maybe<kj::Promise<void>> learn(schema::Command::Reader command);
  // Fetches the listing or the default ACL of the command's directory. Returns null if neither
  // would let this mount answer the command locally.

  bool mayLink(InodeId file, InodeId directory);
  // Returns whether quotas and storage policies allow the link. REQUIRES: both inodes are held.

  void linkQueued(InodeId file, Time ctime);

  InodeId quotaOf(InodeId directory) { return all_.at(directory).quota; }
  // REQUIRES: the directory is held.

  StoragePolicy policyOf(InodeId directory) { return all_.at(directory).policy; }
  // REQUIRES: the directory is held.

  const Acl* defaultAcl(InodeId directory);
  // Returns null if the ACL is not known, and an empty ACL if the directory has none.

  void inheritAcl(InodeId directory, InodeId parent);  // REQUIRES: both are held.
  void forgetAcl(InodeId directory);
  // Call this before this mount changes the ACL. No other mount can change it.

  struct Page {
    capnp::Response<schema::Session::ReaddirResults> answer;
    bool kept;      // The page was cached. False if the directory is changing.
    uint64_t upTo;  // The cookie of the last entry, or the starting cookie if the page is empty.
  };
  Task<Page> readdir(InodeId directory, uint64_t from,
                     uint32_t entriesMax = kDirEntriesPerAnswerMax, bool attrs = true,
                     bool attrsOnlyAtEnd = false);
  // Fetches a part of a listing, caches it, and takes the leases that come with it.
  Task<void> list(InodeId directory);
  // Lists the next few pages to get their leases. REQUIRES: the directory is held.

 private:
  struct Lease {
    InodeId ino;
    uint64_t sequence;
  };
  struct One {
    uint64_t sequence = 0;
    uint64_t usedMs = 0;
    bool leaving = false;
    bool isIdleFile = false;
    InodeId in;  // A file's directory. Their leases are returned together.
    std::optional<LinkRule> linkRule;
    // The remaining fields are for directories.
    InodeId quota;  // The nearest directory with a quota.
    StoragePolicy policy;
    std::vector<InodeId> files;
    uint64_t listedTo = 0;  // The cookie up to which the directory has been listed.
    bool listed = false;    // It has been listed to the end.
    bool listing = false;
    bool hasAskedForLeases = false;  // Some listing has asked for the leases of its entries.
    std::shared_ptr<const Acl> defaultAcl;
    uint64_t aclChanges = 0;
  };

  bool hasRoom() const;
  bool isLeased(InodeId ino) { return find(ino) != nullptr || fileLeases_.isHeld(ino); }
  InodeId subjectWithoutLease(schema::Command::Do::Reader what);
  // Returns the subject of a setattr or link that this mount could answer locally if it had the
  // subject's lease, and otherwise 0.
  std::optional<LinkRule> linkRuleOf(schema::Attr::Reader granted);
  std::optional<LinkRule>* linkRule(InodeId file);
  bool mayListMore(InodeId directory);
  kj::Maybe<bool> holds(InodeId ino);
  // Returns null if the inode has no lease here, and false if its lease is being returned.

  void put(InodeId ino, uint64_t sequence, InodeId in);
  One* find(InodeId ino);
  void doneWith(InodeId ino);
  void leave(InodeId ino, std::vector<Lease>& leaving);
  Task<void> giveBack(std::vector<Lease> leaving);
  Task<void> fetchAcl(InodeId directory);
  Task<void> tidy();

  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  OpLog& oplog_;
  LeaseRegistry& fileLeases_;
  Accesses& accesses_;
  kj::TaskSet& tasks_;
  std::map<InodeId, One> all_;
  uint32_t questions_ = 0;
  std::map<InodeId, uint64_t> refused_;
  // Recalls of unknown grants that arrived while a Question was open.

  SetattrRun run_;
  InodeId runDirectory_;  // The directory in which `run_` last needed the name server.
  std::vector<InodeId> changedFiles_;
  Signal moved_;
  bool tidying_ = false;
};

}  // namespace dfs
