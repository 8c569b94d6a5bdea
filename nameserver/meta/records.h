#pragma once
// The values of the replicated store, and their bytes. Persisted: little-endian, each begins with
// its version; a layout never changes, a new one gets a new version. README.md lists them.
//
// Thread: any; values only. Decoding throws if the bytes are not a record of a known version: the
// store is then not ours to interpret, and the process ends.

#include "common/base/hole_map.h"
#include "common/base/ids.h"
#include "common/base/kv.h"
#include "common/base/outcome.h"
#include "common/cluster/view.h"
#include "common/posix/inode_version.h"

#include <rpc-schema/types.capnp.h>

#include <string>
#include <vector>

namespace dfs::meta {

using schema::Kind;
using RecordBytes = std::vector<kj::byte>;

struct Inode : InodeState {
  InodeId ino;  // the key
  Kind kind = Kind::NONE;
  bool trimming = false;  // there is a TrimRecord
  uint32_t nlink = 0;  // 0: an orphan
  uint32_t blockBytes = 0;
  uint32_t cuts = 0;  // truncations that left dead rows; new rows carry this number
  uint64_t rdev = 0;
  uint64_t size = 0;
  uint64_t allocated = 0;  // sum over all rows, dead ones too
  InodeId parent;          // of a directory; the root's is the root
  Time btime;
  std::string target;  // of a symlink
  // Version 2, where either is set:
  bool kept = false;           // only the past has it
  uint64_t contentsSince = 0;  // when its last version ended; see past.h for such times
  // Version 3, where either is set:
  uint64_t touched = 0;    // when its mtime or a user attribute was last set (P6)
  uint32_t formerUid = 0;  // the owner before the last chown (P5); root does not count

  bool directory() const { return kind == Kind::DIRECTORY; }
  uint64_t blockCount() const {
    return kind == Kind::FILE ? (size + blockBytes - 1) / blockBytes : 0;
  }
  RecordBytes encode() const;
  static Inode decode(InodeId ino, Bytes value);
};

struct Dirent {
  InodeId ino;
  Kind kind = Kind::NONE;
  std::string name;
  uint64_t since = 0;  // version 2; 0: from before the cluster had a past
  uint32_t process = 0;  // version 3: that created the name; 0: unknown

  RecordBytes encode() const;
  static Dirent decode(Bytes value);
};

struct RowRecord {
  BlockId block;
  uint32_t end = 0;
  bool shared = false;
  uint32_t cuts = 0;  // of the inode when the row was published
  HoleMap holes = {};  // version 2, if there are any; all below `end`

  uint32_t allocated() const { return holes.allocated(end); }
  RecordBytes encode() const;
  static RowRecord decode(Bytes value);
};

struct BlockRecord {
  // Of stores in which a block had one name; see upgrade.cc.
  InodeId ino;
  uint64_t index = 0;

  RecordBytes encode() const;
  static BlockRecord decode(Bytes value);
};

struct TrimRecord {
  // Rows of one inode that are dead and not yet removed. Of a freed inode: all. Else a row is dead
  // if some cut has from <= index and number > row.cuts. Cuts are sorted: from and number grow.
  struct Cut {
    uint64_t from;
    uint32_t number;
  };
  bool freed = false;
  uint64_t next = 0;  // no dead row lies below this index
  std::vector<Cut> cuts;

  bool dead(uint64_t index, const RowRecord& row) const;
  RecordBytes encode() const;
  static TrimRecord decode(Bytes value);
};

struct XattrRecord {
  // One extended attribute.
  std::string name;   // with its prefix
  std::string value;  // at most kXattrValueBytesMax

  RecordBytes encode() const;
  static XattrRecord decode(Bytes value);
};

struct XattrSums {
  // Over all extended attributes of one inode; there if it has any.
  uint32_t count = 0;
  uint32_t listBytes = 0;  // of the names, each with a NUL
  uint32_t bytes = 0;      // of names and values

  bool operator==(const XattrSums&) const = default;
  void add(const XattrRecord& one);
  void take(const XattrRecord& one);
  RecordBytes encode() const;
  static XattrSums decode(Bytes value);
};

struct SessionRecord {
  uint64_t acknowledged = 0;
  uint64_t last = 0;  // highest sequence with an answer, or acknowledged
  std::string host;
  std::string what;
  MachineId machine = {};  // version 2

  RecordBytes encode() const;
  static SessionRecord decode(Bytes value);
};

struct EndedRecord {
  uint64_t endedMs = 0;  // the command's time
  bool clean = false;
  bool fenced = false;  // no daemon takes writes of it any more, and its ranges are given back

  RecordBytes encode() const;
  static EndedRecord decode(Bytes value);
};

struct Answer {
  // Of a command; stored under its request id. Never attributes, never a lease (X1).
  struct Range {
    uint32_t chain;
    uint64_t first;
    uint64_t count;
  };
  Errno err = Errno::OK;
  InodeId ino;
  InodeId firstInode;
  uint32_t links = 0;
  uint64_t count = 0;
  std::vector<Range> ranges;
  VersionChanges versions = {};  // version 2, if there are any

  RecordBytes encode() const;
  static Answer decode(Bytes value);
};

struct RangeRecord {
  // [first, last]; last is the key.
  uint64_t first = 0;
  SessionId session;  // none: the name server's own

  RecordBytes encode() const;
  static RangeRecord decode(Bytes value);
};

struct ClusterRecord {
  // Its version is the format of the whole store: a program that does not know it goes no further.
  Uuid uuid;
  uint8_t replicas = 0;
  uint32_t blockBytes = 0;
  bool delaysNames = false;  // not in version 1
  bool hasPast = false;      // version 3 or 4; a field from 5 on
  bool hasGrace = false;     // version 4; likewise
  uint32_t raisedFormat = 0;  // 5 or more, by a command; 0: the two above decide

  uint32_t format() const;
  RecordBytes encode() const;
  static ClusterRecord decode(Bytes value);
  static uint32_t formatOf(Bytes value) { return value[0]; }
};

struct AppliedRecord {
  uint64_t index = 0;
  uint64_t term = 0;

  RecordBytes encode() const;
  static AppliedRecord decode(Bytes value);
};

struct CountsRecord {
  uint64_t inodes = 0;  // orphans too
  uint64_t orphans = 0;
  uint64_t reclaimBlocks = 0;
  uint64_t sessions = 0;  // live
  uint64_t nodes = 0;

  RecordBytes encode() const;
  static CountsRecord decode(Bytes value);
};

struct NextRecord {
  uint64_t inode = 0;
  uint64_t node = 0;
  uint64_t view = 0;  // the version that stands

  RecordBytes encode() const;
  static NextRecord decode(Bytes value);
};

struct HistoryRecord {
  // The term that lasts, and the last leap (N6).
  uint64_t term = 0;  // 0: it has no name yet
  uint64_t name = 0;
  uint32_t leap = 0;
  uint64_t leaptMs = 0;  // the command's time

  RecordBytes encode() const;
  static HistoryRecord decode(Bytes value);
};

struct TermRecord {
  uint64_t name = 0;
  uint64_t first = 0;  // index of the log at which it began

  RecordBytes encode() const;
  static TermRecord decode(Bytes value);
};

struct PastRecord {
  // What a name stood for, or what a file contained.
  InodeId ino;
  std::string name;  // empty: contents
  uint64_t since = 0;
  schema::Ending ending = schema::Ending::NONE;
  uint32_t by = 0;  // uid
  InodeId queue;    // in EXPIRY
  // Version 2, where any is set:
  uint32_t process = 0;     // that ended it; 0: unknown
  bool temporary = false;   // that process had created the name less than a minute before
  bool shortLived = false;  // it began in a grace queue

  RecordBytes encode() const;
  static PastRecord decode(Bytes value);
};

struct PastLinkRecord {
  InodeId of;  // the directory, or the file
  uint64_t cookie = 0;

  RecordBytes encode() const;
  static PastLinkRecord decode(Bytes value);
};

struct KeepRecord {
  uint32_t days = 0;
  uint32_t minAgeSec = 0;
  uint64_t wholeSince = 0;  // what ended later has not expired

  RecordBytes encode() const;
  static KeepRecord decode(Bytes value);
};

struct PastSums {
  uint64_t last = 0;       // time that was given
  uint64_t corrected = 0;  // when `last` was set back, for a wrong clock had given it
  uint64_t crowded = 0;    // when entries last went early, for lack of room
  uint64_t entries = 0;
  uint64_t bytes = 0;  // allocated by kept inodes; others may share them
  uint32_t rules = 0;  // 0: the cluster has no past

  RecordBytes encode() const;
  static PastSums decode(Bytes value);
};

RecordBytes encodeNumber(uint64_t number);  // SEQUENCE; RECLAIM: when the block was freed, in ms
uint64_t decodeNumber(Bytes value);
RecordBytes encodeMark();         // LINK, ORPHAN, OWNED: the key says it all
RecordBytes encodeUnnamedMark();  // ORPHAN of a file that never had a name
bool isUnnamedMark(Bytes value);

RecordBytes encodeNode(const NodeInfo& node);
NodeInfo decodeNode(NodeId id, Bytes value);
RecordBytes encodeChain(const ChainInfo& chain);
ChainInfo decodeChain(ChainId id, Bytes value);

}  // namespace dfs::meta
