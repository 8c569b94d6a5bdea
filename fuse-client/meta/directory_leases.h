#pragma once
// Exclusive leases on directories, and on the files in them that no other mount uses. Under these the outcome of a metadata change is
// known without asking (D1, D6). The name server recalls one when another mount wants it.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. A lease that is being returned no longer counts as held. It is released after all commands that were queued under it.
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
    // One whose answer may bring grants. A recall may overtake it.
   public:
    Question(DirectoryLeases& leases, schema::Command::Reader command, bool wants);
    Question(DirectoryLeases& leases, InodeId directory);  // about what is in it
    Question(DirectoryLeases& leases, const std::vector<InodeId>& directories);  // or below them
    ~Question() noexcept(false);
    KJ_DISALLOW_COPY(Question);
    bool wants() const { return wants_; }
    bool wantsParent() const { return wantsParent_; }  // as in Session.apply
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

  void adopt(schema::Attr::Reader directory, uint64_t sequence);  // a new one
  void adoptIdleFile(InodeId file, uint64_t sequence);
  bool holdsIdleFile(InodeId ino);
  void releaseIdleFiles(InodeId from, InodeId to);  // with numbers in that range, in one call
  bool recall(InodeId ino, uint64_t sequence);      // false: it is none of these
  kj::Promise<void> handOver(InodeId file);
  // It is not here any more, and a lease on it may be asked for.
  void removed(InodeId ino);
  // And the name server was told that nobody uses it here.
  void setattrQueued(InodeId ino);
  void unlinkQueued(InodeId ino);
  // The leases of both are returned by the thousand, which leaves room for the rest of a large tree.
  void sessionEnded();
  void addClaims(Claims& claims) const;

  bool isExclusive(InodeId ino);             // by either kind of lease, and not recalled
  bool lacksEntryLeases(InodeId directory);  // it is held, and has not been listed since
  Time lastOwnChange(InodeId ino);  // the cached ctime of what only this mount can change; else 0
  kj::Maybe<kj::Promise<void>> accessesSent(schema::Command::Reader command);
  // The pending access times of the inodes that it changes, if these are leased or the times were shown. Null: it need not wait.
  void noteGrant(schema::Attr::Reader attr);  // of either kind of lease, with its attributes
  kj::Maybe<kj::Promise<void>> learn(schema::Command::Reader command);
  // Fetches the listing or the default ACL of its directory. Null if neither would let the command be answered here.

  bool mayLink(InodeId file,
               InodeId directory);  // as far as quotas and policies go. REQUIRES: both are held
  void linkQueued(InodeId file, Time ctime);

  InodeId quotaOf(InodeId directory) { return all_.at(directory).quota; }  // REQUIRES: it is held
  StoragePolicy policyOf(InodeId directory) { return all_.at(directory).policy; }  // likewise
  const Acl* defaultAcl(InodeId directory);            // null: not known; empty: it has none
  void inheritAcl(InodeId directory, InodeId parent);  // REQUIRES: both are held
  void forgetAcl(InodeId directory);  // before this mount changes it; nobody else can

  struct Page {
    capnp::Response<schema::Session::ReaddirResults> answer;
    bool kept;      // in the cache; false: something changes there
    uint64_t upTo;  // the cookie of the last entry; where it began if there is none
  };
  Task<Page> readdir(InodeId directory, uint64_t from,
                     uint32_t entriesMax = kDirEntriesPerAnswerMax, bool attrs = true,
                     bool attrsOnlyAtEnd = false);
  // Fetches a part of a listing, caches it, and takes the leases that come with it.
  Task<void> list(InodeId directory);  // the next few pages, for their leases. REQUIRES: it is held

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
    InodeId in;  // a file's directory, with which it goes back
    std::optional<LinkRule> linkRule;
    // Of a directory:
    InodeId quota;  // the nearest
    StoragePolicy policy;
    std::vector<InodeId> files;
    uint64_t listedTo = 0;  // the cookie up to which it was asked what is there
    bool listed = false;    // to the end
    bool listing = false;
    bool hasAskedForLeases = false;  // of its entries, in any listing
    std::shared_ptr<const Acl> defaultAcl;
    uint64_t aclChanges = 0;
  };

  bool hasRoom() const;
  bool isLeased(InodeId ino) { return find(ino) != nullptr || fileLeases_.isHeld(ino); }
  InodeId subjectWithoutLease(schema::Command::Do::Reader what);
  // Of a setattr or link that its lease would let this mount answer; else 0.
  std::optional<LinkRule> linkRuleOf(schema::Attr::Reader granted);
  std::optional<LinkRule>* linkRule(InodeId file);
  bool mayListMore(InodeId directory);
  kj::Maybe<bool> holds(InodeId ino);  // null: it is none of these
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
  std::map<InodeId, uint64_t> refused_;  // recalls during questions, of what is not here
  SetattrRun run_;
  InodeId runDirectory_;  // where it last needed the name server
  std::vector<InodeId> changedFiles_;
  Signal moved_;
  bool tidying_ = false;
};

}  // namespace dfs
