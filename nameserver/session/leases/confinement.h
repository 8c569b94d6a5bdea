#pragma once
// Decides what one session of a restricted machine may do (A14 to A18, A22). Each check returns OK
// or the error for the client. STALE does not reveal whether an inode is outside the session's
// subtree or does not exist.
//
// Thread: the loop's. Owner: a local variable. As with Subtree, it must not be kept across a wait.

#include "common/posix/file_lock.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/subtree.h"
#include "nameserver/session/leases/lease_table.h"

namespace dfs {

inline constexpr size_t kSessionsPerRestrictedMachineMax = 1024;

class Confinement {
 public:
  Confinement(Queries& queries, LeaseTable& leases, SessionId session,
              const Restrictions& restrictions)
      : queries_(queries),
        leases_(leases),
        session_(session),
        tree_(queries.subtree(restrictions)) {}

  Subtree& tree() { return tree_; }
  bool isReadOnly() const { return tree_.restrictions().readOnly; }
  bool concerns(InodeId ino) { return see(ino) != Errno::STALE; }

  Errno see(InodeId ino);  // Checks access to the inode's attributes.
  Errno search(InodeId directory);
  Errno read(InodeId ino);
  Errno readIn(uint64_t snapshot, InodeId file);
  // `snapshot` is 0 if the file is live or in history.
  Errno list(InodeId directory);  // Checks a listing that includes the attributes of the entries.
  Errno readXattr(InodeId ino, Bytes name);
  Errno lease(InodeId ino);
  bool mayWriteBehind();
  bool mayHold(InodeId ino);
  // Returns whether the session may hold the lease of a file or directory without having acquired
  // it.
  bool isUnusedNumber(InodeId ino);
  // Returns whether the number is unused and allotted to the session, so that nobody else can
  // create that inode.
  std::vector<InodeId> leasesOutside();
  // Returns the session's leased inodes that are outside its subtree, as after a directory was
  // moved out.
  Errno lock(const FileLock& lock);
  Errno command(schema::Command::Reader command);
  Errno scope(schema::PastScope::Reader scope);
  bool mayClaim(schema::Session::Claim::Reader claim, uint64_t firstSequence);
  // Checks a claim of a lease. `firstSequence` is where the numbers of this leader's grants begin.
  BlockRight blockRight(BlockId block);

  // These replace what the client asserts with what it is entitled to.
  void rewrite(schema::Credentials::Builder credentials) const;
  void rewrite(schema::Command::Builder command);
  void rewrite(schema::PastScope::Builder scope);
  InodeId historyRoot(InodeId wanted);

 private:
  Errno seeInside(InodeId ino);
  // Like see(), but a lease gives no access to a file that has left the subtree.
  bool holds(InodeId ino) { return leases_.holder(ino) == session_; }
  Errno changeName(uint64_t directory, Bytes name);
  Errno create(schema::Create::Reader create);
  Errno link(schema::Link::Reader link);
  Errno setattr(schema::Setattr::Reader setattr);
  Errno setxattr(schema::Setxattr::Reader setxattr);

  Queries& queries_;
  LeaseTable& leases_;
  const SessionId session_;
  Subtree tree_;
};

}  // namespace dfs
