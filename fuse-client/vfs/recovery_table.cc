#include "fuse-client/vfs/recovery_table.h"

#include "common/base/checksum.h"

#include <capnp/any.h>
#include <kj/debug.h>

#include <atomic>
#include <cstring>

namespace dfs {
namespace {

struct RecordSlot {
  // Slots follow each other and keep their size. Each is followed by a message of one segment.
  std::atomic<uint64_t> sequence;  // 0: free. Of two slots with one key, the higher one counts.
  uint64_t sum;                    // of all that follows
  uint64_t key;
  uint32_t kind;
  uint32_t valueBytes;  // 0: the end of the table

  static size_t sizeFor(size_t bytes) {
    return (bytes + 2 * sizeof(RecordSlot) - 1) / sizeof(RecordSlot) * sizeof(RecordSlot);
  }
  kj::byte* value() { return reinterpret_cast<kj::byte*>(this + 1); }
  uint64_t computeSum() {
    return checksum(Bytes(reinterpret_cast<kj::byte*>(&key), value() + valueBytes));
  }
};

RecordSlot& recordSlotAt(const SharedMemory& memory, size_t offset) {
  return *reinterpret_cast<RecordSlot*>(memory.data() + offset);
}

}  // namespace

void RecoveryTable::put(RecordKind kind, uint64_t key, Fill fill) noexcept {
  capnp::MallocMessageBuilder message(kj::arrayPtr(scratch_, kj::size(scratch_)));
  fill(message);
  auto segments = message.getSegmentsForOutput();
  auto value = segments[0].asBytes();
  kj::Array<capnp::word> joined;
  if (segments.size() > 1) {
    joined = message.getRoot<capnp::AnyStruct>().asReader().canonicalize();
    value = joined.asBytes();
  }
  auto offset = allocate(RecordSlot::sizeFor(value.size()));
  auto& slot = recordSlotAt(memory_, offset);
  slot.key = key;
  slot.kind = static_cast<uint32_t>(kind);
  slot.valueBytes = value.size();
  memcpy(slot.value(), value.begin(), value.size());
  slot.sum = slot.computeSum();
  slot.sequence.store(++sequence_, std::memory_order_release);
  auto [known, isNew] = offsets_[slot.kind].try_emplace(key, offset);
  if (!isNew) release(std::exchange(known->second, offset));
}

void RecoveryTable::erase(RecordKind kind, uint64_t key) {
  if (auto known = offsets_[static_cast<size_t>(kind)].extract(key)) release(known.mapped());
}

size_t RecoveryTable::allocate(size_t bytes) {
  auto& free = free_[bytes];
  if (free.empty()) {
    memory_.reserve(usedBytes_ + bytes);
    return std::exchange(usedBytes_, usedBytes_ + bytes);
  }
  auto offset = free.back();
  free.pop_back();
  return offset;
}

void RecoveryTable::release(size_t offset) {
  auto& slot = recordSlotAt(memory_, offset);
  slot.sequence.store(0, std::memory_order_release);
  std::atomic_signal_fence(std::memory_order_seq_cst);  // before it is filled again
  free_[RecordSlot::sizeFor(slot.valueBytes)].push_back(offset);
}

RecoveryRecords::RecoveryRecords(kj::AutoCloseFd table) : memory_(kj::mv(table)) {
  for (size_t offset = 0; offset + sizeof(RecordSlot) <= memory_.size();) {
    auto& slot = recordSlotAt(memory_, offset);
    if (slot.valueBytes == 0 && slot.sequence == 0) break;
    offset += RecordSlot::sizeFor(slot.valueBytes);
    KJ_REQUIRE(offset <= memory_.size() && (slot.sequence == 0 || slot.sum == slot.computeSum()),
               "the state that the crashed process has left is damaged");
    if (slot.sequence == 0) continue;
    auto& record = records_.at(slot.kind)[slot.key];
    if (record.sequence < slot.sequence)
      record = {slot.sequence, reinterpret_cast<capnp::word*>(slot.value())};
  }
}

std::vector<uint64_t> RecoveryRecords::keys(RecordKind kind) const {
  std::vector<uint64_t> all;
  for (auto& record : of(kind)) all.push_back(record.first);
  return all;
}

}  // namespace dfs
