#pragma once
// The records of the intent log. Persisted: format 4; format_test.cc has the golden bytes.
//
// A record is a tag, the size of its body, the body's checksum, and the body, padded to 8 bytes.
// Tag and checksum depend on the store's salt and the log's number, so neither file data nor what
// an earlier log left in the file passes for a record.
//
// Thread: any; pure functions.

#include "storaged/block/format.h"

#include <map>

namespace dfs::block {

using LoggedUnits = std::map<Place, std::string>;
// The bytes of each unit omit its trailing zeros.
std::string withoutTrailingZeros(Bytes unit);
void expandUnit(const std::string& logged, kj::byte* unit);

struct Intent {
  enum class Kind : uint8_t {
    PUT = 1,
    ERASE = 2,
    COMMIT = 3,  // The version record.at is committed.
    COPY = 4,    // `units` repeats what earlier intents have written in place (B3).
    SYNC = 5,    // Ends what a sync covers (B3). Stored as a COMMIT that matches no version.
  };
  uint64_t sequence = 0;
  uint64_t synced = 0;
  // All intents up to this sequence number were known to be durable, with their data.
  Kind kind = Kind::PUT;
  BlockId block;
  uint64_t covered = 0;
  // For SYNC. The data of all intents up to this sequence number is on the disk, or in the log
  // before this record. If `block` is set, this is the number of that block's last update.
  BlockRecord record;            // The block's record after this intent.
  std::vector<BlockId> sources;  // The blocks from which it takes shared units.
  UnitSet cleared;               // These units lose their checksums.
  UnitSet changed;               // After that, these units get `sums`.
  std::vector<uint64_t> sums;
  UnitSet written;    // The changed units that were written in place before this intent.
  LoggedUnits units;  // The overwritten units, which reach their places at a checkpoint (B2).
};

struct LogKey {
  uint32_t tag;
  uint64_t seed;
};
LogKey logKey(uint64_t salt, uint64_t log);

std::string frame(const std::string& body, LogKey key);
kj::Maybe<Bytes> unframe(Bytes bytes, LogKey key);
// Returns the body of the record at bytes[0], if the record is intact.
kj::Maybe<Bytes> behindFrameHead(Bytes bytes, LogKey key);
// If a record begins at bytes[0], intact or not, returns all the bytes after its frame header.
size_t framedBytes(size_t bodyBytes);

std::string encode(const Intent& intent);
Intent decodeIntent(Bytes body);  // Throws if the body is malformed.
std::optional<BlockId> blockOfPut(Bytes body);
// Returns the block of a PUT intent. Reads only the head of the body, which may be damaged.

}  // namespace dfs::block
