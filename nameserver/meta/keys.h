#pragma once
// The tables of the replicated store and the keys in them. Persisted: see README.md.
//
// Thread: any; values only.
// Invariants:
//   1. Every key is one to five big-endian 64-bit numbers, so the order of bytes is the order of
//      numbers, table by table.
//   2. A table's number and the meaning of its keys never change; new tables are added at the end.

#include "common/base/checksum.h"
#include "common/base/ids.h"
#include "common/base/kv.h"

#include <kj/debug.h>

namespace dfs::meta {

enum class Table : uint8_t {
  META = 0,          // MetaKey
  INODE = 1,         // ino
  DIRENT = 2,        // parent, cookie
  LINK = 3,          // ino, parent, cookie
  ROW = 4,           // ino, index
  BLOCK = 5,         // block, ino, index: a row that names it; with a snapshot: a pre-image
  ORPHAN = 6,        // ino
  TRIM = 7,          // ino -> which of its rows are dead and wait for removal
  SESSION = 8,       // session: live ones
  ENDED = 9,         // session: ended, ranges still kept (R3)
  ANSWER = 10,       // client, sequence
  NODE = 11,         // node
  CHAIN = 12,        // chain
  RECLAIM = 13,      // block
  SEQUENCE = 14,     // chain -> next block sequence
  BLOCK_RANGE = 15,  // last block of the range: what was handed out
  INODE_RANGE = 16,  // last inode of the range: handed out and not yet used
  OWNED = 17,        // session, RangeKind, last: the ranges of a session
  XATTR = 18,        // ino, cookie of the attribute's name; ino, 0: the sums over them
  TERM = 19,         // term: who led when, since the last leap
  PAST = 20,        // directory, cookie, until: a name that has ended; file, 0, until: its contents
  PAST_LINK = 21,   // ino, ~until: an entry of PAST that holds it, newest first
  EXPIRY = 22,      // directory of a rule, until, ino: the entries under it, oldest first
  KEEP = 23,        // directory: its rule
  REMOVAL = 24,     // process, until, ino: an entry of PAST for a long-lived name that it deleted
  HOLDER = 25,      // ino -> who may hold its lease; ino, session: it may hold a lock there (S9)
  MACHINE = 26,     // the two halves of its id
  INVITATION = 27,  // the two halves of its secret's hash
  SUBTREE = 28,     // directory: some machine is, or was, confined to it
  ORPHAN_HOME = 29,  // removed inode -> its last directory, and the nearest subtree around that
  USAGE = 30,        // UsageKey, ...
  SNAPSHOT = 31,     // SnapshotKey, ...
};
// A further table is made by its first write, and needs a new format. Releases with 32 tables report such a database as damaged before
// they check its format. So a format that uses table 32 must not be reachable directly from one of those releases.
inline constexpr uint8_t kTables = 32;
static_assert(kTables <= kKvTablesMax);

inline KvTable kvTable(Table table) {
  return static_cast<KvTable>(table);
}

enum class MetaKey : uint64_t {
  CLUSTER = 1,
  APPLIED = 2,
  COUNTS = 3,
  NEXT = 4,
  HISTORY = 5,
  LOADED = 6,
  PAST = 7,
  GRACE = 8,
  BACKUP_EPOCH = 9,      // followed by a chain
  OVERWRITE_EPOCH = 20,  // followed by a chain and the newest snapshot at a restore
  HOLDERS_COMPLETE = 10,
  TIME = 11,
  ACCESS = 12,
  SECRETS = 13,
  AGE_CLOCK = 14,
  COMPLETE_SINCE = 15,    // followed by a directory
  APPLIED_REQUESTS = 21,  // followed by an evicted session
  DATA_EPOCH = 22,
  DATA_VERSION = 23,  // followed by a file
  SPARE_INODES = 24,  // followed by a machine (two numbers) and the last number of a range
  LOAD_LIMITS = 25,
  SUSPENSION = 26,  // followed by a file
  PROTECTION = 27,
  FINDINGS = 28,
  ENFORCED_RULE = 30,  // followed by a directory
  HISTORY_GAP = 31,    // followed by a directory, or by 0 for their counter
  USES_CLASSES = 32,
  POLICY = 33,         // followed by a directory, or by 0 for their number
  POLICY_COUNT = 34,   // followed by a class and a replica count
  ORPHAN_POLICY = 35,  // followed by a file without a name
  COLD_RULE = 36,      // followed by a directory
};
enum class UsageKey : uint64_t {
  SCAN = 1,           // -> the first inode that is not counted yet
  TOTALS = 2,         // directory
  QUOTA = 3,          // directory -> its limits
  ORPHAN = 4,         // file without a name -> the quota that it lay under
  EXTRAS = 5,         // ino -> its metadata of variable size
  EXTRAS_SCAN = 6,    // -> the first inode whose extras may not be counted yet
  DEFAULT_QUOTA = 7,  // directory -> the limits of its subdirectories
  DEFAULTED = 8,      // directory: its parent has, or had, a default
};
enum class SnapshotKey : uint64_t {
  SUMS = 1,
  RECORD = 2,        // ~snapshot
  OF_DIRECTORY = 3,  // directory, ~snapshot
  ADOPTED = 4,       // directory, ~snapshot: it is of a removed directory below that one
  REMOVED = 5,       // snapshot: it still has pre-images
  SCHEDULE = 6,      // directory, interval
  PREIMAGE = 7,      // ino, table, the key's second number or 0, ~snapshot
  OWNED = 8,         // snapshot, ino, table, second number: its pre-images
  FORMER_NAME = 9,   // ino, parent, cookie, ~snapshot: a pre-image of DIRENT that names it
  MANY_NAMES = 10,   // ino: the last id, and the newest that contained it, when it got too many
  HOLD = 11,         // snapshot: who holds it
  PIN = 12,          // snapshot, token: who uses it
  SETTINGS = 13,     // removed directory: its quota and schedules; 0: a summary of these records
  MIRROR = 14,       // directory
  BACKUP_JOB = 15,   // directory, hash of its name
  // SavedPermissions, which history uses too:
  FORMER_PERMISSIONS = 16,  // directory: its earlier ones, and those of its earlier ancestors
  LAST_PERMISSIONS = 17,    // removed inode: its own, and those of its location and later versions
  PATH_PERMISSIONS = 18,    // snapshot: those of the directories above it when it was taken
};
enum class RangeKind : uint64_t { INODES = 0, BLOCKS = 1 };

template <size_t numbers> struct Key {
  kj::byte bytes[numbers * 8];
  operator Bytes() const { return Bytes(bytes, numbers * 8); }
};

inline void putNumber(kj::byte* into, uint64_t number) {
  for (int i = 7; i >= 0; --i) {
    into[i] = static_cast<kj::byte>(number);
    number >>= 8;
  }
}

template <typename... Numbers> Key<sizeof...(Numbers)> key(Numbers... numbers) {
  Key<sizeof...(Numbers)> k;
  size_t at = 0;
  (putNumber(k.bytes + 8 * at++, static_cast<uint64_t>(numbers)), ...);
  return k;
}

inline bool hasPrefix(KvCursor& cursor, Bytes prefix) {
  return cursor.hasPrefix(prefix);
}

inline uint64_t keyNumber(Bytes key, size_t i) {
  // The i-th number of a key. Throws if the key is shorter.
  KJ_REQUIRE(key.size() >= (i + 1) * 8, "a key of the store is too short", key.size());
  uint64_t number = 0;
  for (size_t b = i * 8; b < i * 8 + 8; ++b) number = number << 8 | key[b];
  return number;
}

inline bool isPreimageUse(Bytes blockKey) {
  return blockKey.size() == sizeof(Key<4>);
}

// --- names ---
// A directory entry's key is its parent and its cookie: 56 bits of the name's hash above 7 bits
// that tell names of one hash apart. The cookie is also the readdir offset (63 bits); 1 and 2
// stand for "." and "..", so the hash is never 0.

inline constexpr uint64_t kTiebreaks = 128;
inline constexpr uint64_t kCookieHead = 0;  // of extended attributes and of the past: where no name stands
inline constexpr uint64_t kCookieDot = 1;
inline constexpr uint64_t kCookieDotDot = 2;

inline uint64_t nameHash(Bytes name) {
  uint64_t hash = checksum(name) >> 8;
  return hash == 0 ? 1 : hash;
}
inline uint64_t firstCookie(Bytes name) {
  return nameHash(name) * kTiebreaks;
}

}  // namespace dfs::meta
