#pragma once
// The blocks of one storage daemon on its disk. Knows nothing of chains: it keeps bytes, sums, and
// for each block the (epoch, version, committed) that replica/ gives it.
//
// Thread: the loop's; the disk works behind Env. Owner: Server.
// Two implementations, one contract suite (block_store_test.cc): DiskBlockStore, and whatever a
// test needs.
//
// Promises (B1 to B4, Y2, Y8, C8):
//   1. When apply() has resolved with OK the bytes and their intent are in the page cache: a killed
//   process
//      loses nothing.
//   2. When sync() has resolved, all that had been applied when it was called survives a power cut,
//   also where
//      later unsynced writes hit the same place.
//   3. A power cut leaves each block as it was after one of its updates. Only the log of an older
//      release can leave one `doubtful`.
//   4. Every byte that is read is verified against its sums.
//   5. After the first failed write or sync broken() resolves and nothing is taken or served any
//   more.
//   6. One update of a block at a time is the caller's work; different blocks may overlap freely.
//   7. Calls that return no promise read the index. After prefetch() of their blocks they do not wait for the disk.

#include "common/base/env.h"
#include "common/base/limits.h"
#include "common/base/unit_set.h"
#include "common/cluster/moment.h"
#include "common/cluster/space_rule.h"

#include <kj/array.h>
#include <kj/async.h>

#include <array>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace dfs {

inline constexpr uint64_t kLostSum = 2;
// In place of a unit's sum, stored and between stores: no replica has its bytes (B5). It reads as
// CORRUPT until it is overwritten or cleared.

struct BlockVersion {
  uint64_t epoch = 0;    // of the chain at the block's last update
  uint64_t version = 0;  // counts its updates; 0: there is none
  bool operator==(const BlockVersion&) const = default;
};

struct StoredBlock {
  BlockVersion at;
  bool committed = false;
  // An update whose commit() was not called (or not found after a crash) is uncommitted (C1).
  bool doubtful = false;
  // Found after a crash with units that match no record: compare it with another member before it
  // is served (B4). accept() ends that.
  uint32_t length = 0;  // bytes up to the end of the last unit part that was written
  RequestId request;    // of the last update
  std::string label = {};
  // As in manifest.h: a cold block has its Manifest here, and no bytes; a fragment its FragmentLabel. Others have none.
};

inline constexpr BlockId kLastBlock{firstAfter(kLeapsMax + 1, 64) - 1};
// No chain has higher ids. Those are the keys of fragments (Z2), which are stored like blocks.

constexpr bool isFragmentKey(BlockId id) {
  return id > kLastBlock;
}

inline bool isCold(BlockId block, const StoredBlock& stored) {
  return !stored.label.empty() && !isFragmentKey(block);
}

struct BlockWrite {
  BlockId block;
  BlockVersion at;  // the state after this update
  uint32_t offset = 0;
  Bytes data = {};                         // must live until apply() has resolved
  kj::ArrayPtr<const uint64_t> sums = {};  // as in schema::Update; already verified by the caller
  RequestId request = {};
  uint32_t clearFrom = kBlockBytes;
  // Bytes from here on mean nothing: those of them below `offset` become zeros, whole units without
  // touching the disk (R1). Equal to the block size: no clearing.
  uint32_t lostFirst = 0, lostEnd = 0;
  // These units become lost. REQUIRES: they lie below the write's, with no bytes to keep in between.
  bool punch = false;        // units that it leaves all zeros become holes

  // As in schema::Update, which has their order and bounds. With these `data` may be empty.
  std::vector<BlockSpan> spans = {};
  BlockId base = {};  // REQUIRES: it is of the same chain; `block` does not exist
  BlockSpan hole = {};
  BlockSpan allocate = {};
  std::string label = {};  // empty: it stays. REQUIRES: an update of a cold block changes no byte
};

struct SharedUnits {
  // Units that a block has in common with another one, stored once (B7).
  BlockId other;
  BlockVersion at;  // of the other one
  UnitSet units;
  uint64_t digest = 0;  // of their checksums
};

struct BlockPiece {
  kj::Array<kj::byte> data;
  kj::Array<uint64_t> sums;  // of what is in `data`, as in schema::Update
};

struct ColdBlock {};  // it has a manifest here, and no bytes
using BlockContents = std::variant<BlockPiece, ColdBlock>;

using ChainBytes = std::map<ChainId, uint64_t>;
using RolledBackBlocks = std::map<BlockId, BlockVersion>;  // with the version that each fell back to

inline constexpr std::array<uint8_t, 6> kRangeBits{40, 32, 26, 20, 14, 8};
// Persisted, and between stores: a chain's ids are cut into ranges of these sizes, each of which has a digest (C15).
using RangeDigests = std::map<BlockId, uint64_t>;  // by the first id of a range
using KnownDigests = std::optional<RangeDigests>;  // null: that store has none yet

struct StoreCondition {
  uint32_t format = 0;
  uint64_t blocksToConvert = 0;
  bool isNew = false;  // it had no index at this start
  bool hasLostUpdates = false;  // synced ones; nobody knows of which blocks (B12)
  uint64_t damages = 0;  // to its own records, since the start
  std::string lastDamage = {};
  int64_t lastDamageAtSec = 0;
  bool isOutOfDescriptors = false;  // within the last minute
  bool isIndexDiskFull = false;     // another file system than that of the blocks
  uint64_t damagedSegments =
      0;  // files found missing, short or unusable since the start; each wakes nextDamage()
};

inline constexpr const char* kLostUpdatesFile =
    "lost-updates";  // while it exists, hasLostUpdates holds at each start

struct InstallOptions {
  std::string label = {};
  uint64_t loanBytes = 0;  // that it may take of the reserve; half of that at most
};

class BlockInstall {
  // A whole block that arrives in pieces and replaces what is here when it is finished; dropped
  // before: it never was.
 public:
  virtual ~BlockInstall() noexcept(false) {}
  virtual kj::Promise<UnitSet> share(std::vector<SharedUnits> offers) = 0;
  // Before the first write(): takes units from the blocks here that match another store's sharing().
  // Returns them; they need not be written, and write() skips them.
  virtual kj::Promise<Errno> write(uint32_t offset, Bytes data,
                                   kj::ArrayPtr<const uint64_t> sums) = 0;
  // In order, without overlap. A gap reads as zeros. A unit with kLostSum becomes lost. Units that
  // the replaced block shares stay shared if they hold the same bytes. NO_SPACE.
  virtual kj::Promise<Errno> allocate(UnitSet units) = 0;
  // After the last write(): those that are still holes get space, as by allocated() at the source.
  virtual kj::Promise<Errno> finish(BlockVersion at, bool committed, uint32_t length,
                                    RequestId request) = 0;
};

class BlockStore {
 public:
  virtual ~BlockStore() noexcept(false) {}

  virtual kj::Promise<void> prefetch(BlockId first, uint32_t blocks = 0) = 0;
  // Brings the record of this block into memory, and those of so many from it on. It also lets the loop poll if its turn has been long,
  // so a walk that calls it at each step keeps nobody waiting.
  virtual kj::Maybe<StoredBlock> find(BlockId block) = 0;
  virtual kj::Promise<Errno> reserve(const BlockWrite& write) = 0;
  // Makes room for this update, so that apply() of it cannot meet NO_SPACE (C8). NO_SPACE: nothing
  // happened. With `spans` it needs neither data nor sums.
  // What is reserved for a block is given back by its next apply(), or by unreserve().
  virtual void unreserve(BlockId block) = 0;
  virtual kj::Promise<Errno> apply(BlockWrite write) = 0;
  // Works also without reserve(); then NO_SPACE is possible and nothing happened. CORRUPT: the
  // write touches a part of a unit whose old bytes fail their sum; nothing happened. NO_BLOCK: the
  // base is missing or doubtful. The caller keeps updates off the base meanwhile.
  virtual void commit(BlockId block, BlockVersion at) = 0;
  // Marks it committed if it still stands at `at`. Durable with the next sync(), or never: then it
  // counts as uncommitted, which costs a comparison.
  virtual kj::Promise<void> accept(BlockId block) = 0;
  // A doubtful block has been compared, or there is nobody to compare with: sums are made anew from
  // what lies there. The caller keeps the block's turn until it resolves; dropping it stops nothing.
  virtual kj::Promise<Outcome<BlockContents>> readAny(BlockId block, uint32_t offset,
                                                      uint32_t bytes) = 0;
  // NO_BLOCK, CORRUPT (also where the disk cannot read it), IO. Shorter than asked at `length`.
  kj::Promise<Outcome<BlockPiece>> read(BlockId block, uint32_t offset, uint32_t bytes) {
    // For callers that have seen a replica or a fragment here. STALE: the block has become cold since.
    return readAny(block, offset, bytes)
        .then([](Outcome<BlockContents> got) -> Outcome<BlockPiece> {
          if (!got.ok()) return got.err();
          if (auto* piece = std::get_if<BlockPiece>(&*got)) return kj::mv(*piece);
          return Errno::STALE;
        });
  }
  virtual Outcome<kj::Array<kj::byte>> filled(BlockId block) = 0;
  // One bit for each unit of a block, lowest first: whether it holds more than zeros. NO_BLOCK, IO.
  virtual UnitSet allocated(BlockId block) = 0;
  // The units that have space: written or preallocated, shared or not. Cheap.
  virtual UnitSet preallocated(BlockId block) = 0;  // those of them that were never written

  virtual UnitSet lost(BlockId block) = 0;  // the units with kLostSum
  virtual kj::Promise<std::vector<SharedUnits>> sharing(BlockId block) = 0;
  // A selection of the blocks with which it shares units. Each unit that it shares with a lower id is
  // named with one such block, and likewise for higher ids. So copies made in order of ids keep all sharing.
  virtual kj::Promise<std::vector<SharedUnits>> sharers(BlockId block) { return sharing(block); }
  // The same, perhaps without digests, which need a read from the disk.
  virtual uint64_t position(BlockId block) = 0;
  // Reading blocks in this order takes the fewest seeks.
  virtual kj::Promise<Errno> sync() = 0;
  virtual bool unsynced(BlockId block) = 0;
  // There is an update of it that no sync() has covered (C9: another session's unit is synced
  // before it is served).
  virtual kj::Promise<Outcome<kj::Own<BlockInstall>>> install(BlockId block, uint32_t length,
                                                              InstallOptions options = {}) = 0;
  // NO_SPACE.
  virtual kj::Promise<Errno> erase(BlockId block) = 0;
  // OK too if there is none. Its space is free again after the next checkpoint of the index, which
  // this causes when space is short.
  virtual kj::Promise<void> awaitNeededSpace() { return kj::READY_NOW; }
  // Resolves when what was erased so far is free; at once if there is plenty of room without it.
  virtual std::vector<BlockId> list(BlockId above, uint32_t blocksMax) = 0;
  // In order; all chains, and then the keys of fragments.
  virtual std::vector<BlockId> uncertain() = 0;
  // Those that are uncommitted or doubtful: after a start, what replica/ has to look at.
  virtual kj::Promise<std::vector<uint64_t>> sums(BlockId block, uint32_t firstUnit,
                                                  uint32_t count) = 0;
  // As stored: of whole units, padded with zeros. 0: a hole. Where they cannot be read, one that nothing matches.
  virtual uint64_t digest(BlockId block) = 0;
  // Of its sums and length: equal for equal bytes. Of a cold block, the id of its manifest.
  virtual kj::Promise<Outcome<KnownDigests>> rangeDigests(BlockId first, uint8_t bits) = 0;
  // Of the parts of the next smaller size in kRangeBits that have blocks. Equal at two stores if these are committed and equal there.
  // There are none before the conversion has ended. INVAL: that is no range with parts.
  virtual kj::Promise<Errno> verify(BlockId block, UnitSet skipped = {}) = 0;
  // Reads all other units from the disk, past the page cache.
  virtual kj::Promise<void> tidy(BlockId block) = 0;
  // Once in each scrub: rewrites it if it is scattered (B13), and returns space that a crash has left in its slots (R8).
  virtual kj::Promise<bool> scrubIndex(bool fromStart) = 0;
  // A step of verifying and repairing the index. False: that was the last.
  virtual void endScrub() = 0;
  virtual RolledBackBlocks rolledBack() { return {}; }
  // Blocks that a start has put back to an older version although it could not exclude that the newer one was synced (B14). Kept across
  // restarts, whatever becomes of the blocks. Not among them: fragments, and blocks that have vanished, which read as an error (B5).
  virtual void forgetRolledBack(const std::vector<BlockId>& blocks) {}
  // Durable with the next checkpoint: a crash before it brings them back.
  virtual StoreCondition condition() = 0;
  virtual kj::Promise<void> nextDamage() = 0;
  virtual uint64_t since() = 0;  // Y8
  virtual SpaceInfo space() = 0;
  virtual uint64_t reserveBytes() = 0;  // below this much free, reserve() and apply() of what needs
                                        // room say NO_SPACE
  bool keepsFloorWith(uint64_t bytes) {  // of background work (H14)
    auto now = space();
    return keepsStoreFloor(now.freeBytes - std::min(now.freeBytes, reserveBytes()), now.totalBytes,
                           bytes);
  }
  virtual uint64_t blockCount() = 0;
  virtual kj::Maybe<ChainBytes> held() = 0;
  // Bytes of each chain's allocated units; shared ones count once. Null while the index of an older release is being counted.
  virtual kj::Promise<void> broken() = 0;
  // Throws with the reason (a sentence) when the store goes out of service.
  virtual kj::Promise<void> close() = 0;
  // A clean end: all is synced and the index is up to date. Later updates fail.
};

struct StoreIdentity {
  Uuid store;
  Uuid cluster;  // zero: belongs to none yet
};

enum class StoreUse {
  SERVICE,  // A store of an older format converts in the background (B11).
  RESCUE,   // The index is neither converted nor scanned, so a damaged entry costs only its block.
  KEEP_LMDB,  // The store serves without converting. Tests write disks of format 4 this way.
};

kj::Promise<kj::Own<BlockStore>> openBlockStore(Env& env, StoreUse use = StoreUse::SERVICE);
// Opens what lies in the data directory and replays the intent log into the index. Throws with a
// sentence that names file and offset if something there cannot be trusted, and then changes
// nothing. A directory that has only its identity becomes a store of kStoreFormat.

kj::Promise<kj::Maybe<StoreIdentity>> readIdentity(Env& env);
kj::Promise<void> writeIdentity(Env& env, StoreIdentity identity);
// The file `identity` in the data directory, and its copy: checksummed, replaced by rename. Null: an empty
// directory. Throws if the directory has a store but no identity.

}  // namespace dfs
