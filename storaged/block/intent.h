#pragma once
// The records of the intent log. Persisted: format 4; format_test.cc has the golden bytes.
//
// A record is a tag, the size of its body, the body's checksum, and the body, padded to 8 bytes. Tag and checksum depend on the store's
// salt and the log's number, so neither file data nor what an earlier log left in the file passes for a record.
//
// Thread: any; pure functions.

#include "storaged/block/format.h"

#include <map>

namespace dfs::block {

using LoggedUnits = std::map<Place, std::string>;  // without the zeros at their ends
std::string withoutTrailingZeros(Bytes unit);
void expandUnit(const std::string& logged, kj::byte* unit);

struct Intent {
  enum class Kind : uint8_t {
    PUT = 1,
    ERASE = 2,
    COMMIT = 3,  // record.at is committed
    COPY = 4,    // `units` repeats what earlier intents have written in place (B3)
    SYNC = 5,    // ends what a sync covers (B3). Stored as a COMMIT that matches no version
  };
  uint64_t sequence = 0;
  uint64_t synced = 0;  // all intents up to this one were known to be durable, with their data
  Kind kind = Kind::PUT;
  BlockId block;
  uint64_t covered = 0;
  // Of SYNC: the data of all intents up to this one is on the disk, or in the log before this record. If there is a `block`, it is
  // that block's last update.
  BlockRecord record;            // after this intent
  std::vector<BlockId> sources;  // from which it takes shared units
  UnitSet cleared;               // these lose their sums,
  UnitSet changed;               // and then these get `sums`
  std::vector<uint64_t> sums;
  UnitSet written;    // the changed ones that were written in place before this intent
  LoggedUnits units;  // overwritten ones, which reach their places at a checkpoint (B2)
};

struct LogKey {
  uint32_t tag;
  uint64_t seed;
};
LogKey logKey(uint64_t salt, uint64_t log);

std::string frame(const std::string& body, LogKey key);
kj::Maybe<Bytes> unframe(Bytes bytes, LogKey key);  // the body of the record at bytes[0], if intact
kj::Maybe<Bytes> behindFrameHead(Bytes bytes,
                                 LogKey key);  // if a record begins there, intact or not
size_t framedBytes(size_t bodyBytes);

std::string encode(const Intent& intent);
Intent decodeIntent(Bytes body);  // throws if it is malformed
std::optional<BlockId> blockOfPut(Bytes body);  // reads only its head, which may be damaged

}  // namespace dfs::block
