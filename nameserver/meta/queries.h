#pragma once
// Questions about the replicated state. Each answers from the store as it is now; linearizability
// is the caller's work (Replicator::confirm before).
//
// Thread: the loop's. Owner: Server. Results are copies: they outlive the next write.

#include "common/base/hole_map.h"
#include "common/base/kv.h"
#include "common/base/outcome.h"
#include "common/cluster/moment.h"
#include "common/cluster/view.h"

#include <rpc-schema/admin.capnp.h>
#include <rpc-schema/namespace.capnp.h>

#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace dfs {

namespace meta {
class AccessTables;
class Store;
struct Inode;
}  // namespace meta
class PastQueries;
class SnapshotQueries;
class Subtree;

struct InodeAttr {
  InodeId ino;
  schema::Kind kind = schema::Kind::NONE;
  uint32_t mode = 0;
  uint32_t uid = 0;
  uint32_t gid = 0;
  uint32_t nlink = 0;
  uint64_t rdev = 0;
  uint64_t size = 0;
  uint64_t allocated = 0;
  Time atime, mtime, ctime, btime;
  uint32_t blockBytes = 0;
  InodeId parent;       // of a directory
  bool xattrs = false;  // it has extended attributes
  bool mtimeSet = false;
  bool settled = true;
  // False: `allocated` changes without a command of a client, for its rows are being given back.
};

InodeAttr attrOf(meta::Store& store, const meta::Inode& inode);
void toWire(const InodeAttr& attr, schema::Attr::Builder b);
// All but dataVersion, which the session layer knows.

struct DirEntry {
  std::string name;
  InodeId ino;
  schema::Kind kind;
  uint64_t cookie;
};

struct RowInfo {
  uint64_t index;
  BlockId block;
  uint32_t end;
  bool shared;
  HoleMap holes = {};
};
void toWire(const RowInfo& row, schema::Row::Builder b);
RowInfo fromWire(schema::Row::Reader r);

struct SessionInfo {
  SessionId id;
  std::string host;
  std::string what;
  uint64_t lastSequence;  // highest with a stored answer, or acknowledged
  MachineId machine = {};
};

struct ClusterInfo {
  Uuid uuid;
  uint8_t replicas;  // 0: auto
  uint32_t blockBytes;
  bool delaysNames = false;  // they may be on the disk a second after the answer
  uint32_t format = 0;       // of the store (upgrade.cc)
};

struct Holder {
  // A session that may hold the lease of an inode, or a lock on it (S9).
  InodeId ino;
  SessionId session;
  bool lock = false;
  bool isSuspension = false;  // it holds nothing, but has writes to replay (G17)
};

struct Counts {
  uint64_t inodes;
  uint64_t orphans;
  uint64_t reclaimBlocks;
};

class Queries {
 public:
  explicit Queries(Kv& kv) : kv_(kv) {}

  kj::Maybe<ClusterInfo> cluster();                      // null: no cluster has been created here
  Outcome<InodeAttr> getattr(InodeId ino);               // STALE
  Outcome<DirEntry> lookup(InodeId parent, Bytes name);  // NO_ENT, NOT_DIR, STALE, NAME_TOO_LONG
  // "." and ".." are answered too.
  Outcome<std::vector<DirEntry>> readdir(InodeId ino, uint64_t cookie, uint32_t entriesMax);
  // NOT_DIR, STALE; NO_ENT: a removed one. Keys above the cookie; fewer than entriesMax: the end. Cookies of entries are
  // above 2.
  Outcome<std::string> readlink(InodeId ino);                         // INVAL, STALE
  Outcome<std::string> getxattr(InodeId ino, std::string_view name);  // NO_DATA, STALE
  Outcome<std::vector<std::string>> listxattr(InodeId ino);           // STALE
  Outcome<std::vector<RowInfo>> rows(InodeId ino, uint64_t first, uint64_t count, uint32_t rowsMax);
  // Also of what only the past has, which is STALE to all other questions here.
  Outcome<std::vector<std::string>> paths(InodeId ino);  // "/a/b"; none for an orphan. STALE

  bool isBelow(InodeId ino, InodeId directory);
  // One of its names lies in the tree of that directory. Of the directories with a name of it 1024 are looked at.
  bool mayBeBelow(InodeId ino, InodeId directory);  // also true if it has too many names to tell

  Moment moment();
  // Now: what the store says is of this moment, or of one before.
  bool knows(const Moment& heard);
  // False: it is no moment of this history. The store was put back from an older copy, and who asks has seen what came after that.
  struct Leap {
    uint32_t number = 0;  // 0: there was none
    uint64_t ms = 0;      // of the clock on the wall
  };
  Leap lastLeap();
  bool mustLeap();  // it was loaded from a backup and has not leapt since

  uint64_t viewVersion();
  View view();
  View viewWith(const std::set<ChainId>& chains);  // and no other chains
  kj::Maybe<SessionInfo> session(SessionId id);
  std::vector<SessionInfo> sessions();
  bool isAnswered(RequestId request);         // so it would not be executed again (X1)
  std::vector<SessionId> endedSessions();     // until they are forgotten
  std::vector<SessionId> unfencedSessions();  // those of them that may still write (C3)
  std::vector<std::pair<BlockId, BlockId>> blockRanges(SessionId id);
  // What it was given, first and last of each range, in order.
  std::vector<Holder> holders();
  bool holdersComplete();              // no lease or lock is held that holders() does not list
  SessionId leaseHolder(InodeId ino);  // as noted; 0: nobody
  std::vector<Holder> suspensions();

  bool isOrphan(InodeId ino);
  bool isUnnamed(InodeId ino);                                    // an orphan that never had a name
  std::vector<InodeId> orphans(InodeId above, uint32_t inosMax);  // waiting for reap
  std::set<InodeId> unheardOf(const std::vector<InodeId>& inos);
  // Those made without a name by a client that has not acknowledged the answer.
  std::vector<InodeId> trims(InodeId above, uint32_t inosMax);  // waiting for trim
  struct ReclaimBlock {
    BlockId block;
    uint64_t freedMs;  // the command's time, of the world: for order and grace only
  };
  std::vector<ReclaimBlock> reclaims(BlockId above, uint32_t blocksMax);
  Counts counts();
  PastQueries past();
  meta::AccessTables access();
  PastQueries past(const Restrictions& restrictions);  // as a restricted machine sees it
  Subtree subtree(const Restrictions& restrictions);
  SnapshotQueries snapshots(const std::optional<Restrictions>& restrictions);
  Errno diff(const std::optional<Restrictions>& restrictions, schema::DiffQuery::Reader query,
             schema::DiffPage::Builder page);        // as in snapshot_diff.h
  bool isSealedFor(InodeId ino, SessionId session);  // as in offsite_table.h
  bool isClosedTo(InodeId ino, SessionId session);
  meta::Store store();  // for the functions of usage.h, quota.h and snapshot_table.h that only read

  struct NamedBlock {
    BlockId block;
    InodeId ino;
    uint64_t index;
    uint32_t end;
    schema::Admin::Use use;
  };
  std::vector<NamedBlock> namedBlocks(BlockId above, uint32_t blocksMax);
  // Rows and blocks being reclaimed, in order of block id. Ranges handed out are in handedOut().
  std::vector<BlockId> handedOut(BlockId above, uint32_t blocksMax);
  // Every id of the ranges that sessions still have, named or not, in order.
  bool isNamed(BlockId block);
  kj::Maybe<SessionId> handedOutTo(BlockId block);
  // The session (live, or ended and not forgotten) in whose range it lies; null: nobody's. A block
  // whose sequence was never allotted is nobody's as well: see everAllotted.
  bool everAllotted(BlockId block);
  bool fromBeforeLeap(BlockId block);  // perhaps of a file that this history has lost

 private:
  Kv& kv_;
};

struct CheckStep {
  struct Problem {
    std::string text;
    schema::Admin::Severity severity;
  };
  std::vector<Problem> problems;
  std::string next;  // empty: done
  uint64_t inodes = 0;
  uint64_t rows = 0;
};
CheckStep check(Kv& kv, Bytes cursor);
// One bounded piece (some thousand records) of a check of the store against itself: entries and
// inodes, link counts, parents, rows and blocks, sizes.

}  // namespace dfs
