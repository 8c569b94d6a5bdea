#pragma once
// What one session of a restricted machine may do (A14 to A18, A22). Each check answers OK or the error
// for the client; STALE does not tell an inode outside from an absent one.
//
// Thread: the loop's. Owner: a local. As with Subtree, it must not be kept across a wait.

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

  Errno see(InodeId ino);  // its attributes
  Errno search(InodeId directory);
  Errno read(InodeId ino);
  Errno readIn(uint64_t snapshot, InodeId file);  // 0: the file is live, or in history
  Errno list(InodeId directory);                  // with the attributes of its entries
  Errno readXattr(InodeId ino, Bytes name);
  Errno lease(InodeId ino);
  bool mayWriteBehind();
  bool mayHold(InodeId ino);         // the lease of a file or directory, without having acquired it
  bool isUnusedNumber(InodeId ino);  // allotted to the session, so that nobody else can create it
  std::vector<InodeId> leasesOutside();  // on files whose directory was moved out
  Errno lock(const FileLock& lock);
  Errno command(schema::Command::Reader command);
  Errno scope(schema::PastScope::Reader scope);
  bool mayClaim(schema::Session::Claim::Reader claim, uint64_t firstSequence);
  // Of a lease. firstSequence: of this leader's grants.
  BlockRight blockRight(BlockId block);

  // These replace what the client asserts with what it is entitled to.
  void rewrite(schema::Credentials::Builder credentials) const;
  void rewrite(schema::Command::Builder command);
  void rewrite(schema::PastScope::Builder scope);
  InodeId historyRoot(InodeId wanted);

 private:
  Errno seeInside(InodeId ino);  // as see(), but a lease does not make up for having left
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
