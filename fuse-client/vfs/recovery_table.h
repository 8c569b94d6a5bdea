#pragma once
// The state that a mount's successor needs after a crash, kept up to date in shared memory (U6).
// Only the program that wrote a table reads it, so its layout is not a versioned format.
//
// Thread: the loop's. Owner: CrashRecovery; it outlives all Recorders.
// Invariant: whenever the process dies, each record has its old or its new value.

#include "common/host/shared_memory.h"
#include "fuse-client/vfs/journal_memory.h"

#include <capnp/message.h>
#include <kj/function.h>

#include <array>
#include <map>
#include <unordered_map>
#include <vector>

namespace dfs {

enum class RecordKind : uint32_t {
  // Each comment gives the value's type in mount_state.capnp, if there is a value, and then the
  // key.
  MOUNT,             // MountState, with what never changes
  SESSION,           // SessionState
  OP_LOG,            // ClientState, with the state of unsynced metadata
  COMMAND,           // QueuedCommand; its position
  ANSWERED,          // AnsweredCommand; its position
  LOST_CHANGE,       // the inode
  INODE,             // Inode; its number
  ALIAS,             // Alias; a hash of the name
  UNSAVED_FILE,      // UnsavedFile; the inode
  JOURNAL_ENTRY,     // JournalEntry; a number that rises with each
  REPLAY_ORIGIN,     // ReplayOrigin; the inode
  HANDLE,            // Handle; its number
  DIRECTORY_HANDLE,  // its number
  NEXT_HANDLE,       // ClientState, with a number above all handles
  LOCK_OWNER,        // LockOwner; a number that rises with each
  UNLOCKED_FILE,     // the inode
  HISTORY_NODE,      // HistoryNode; its number
  SNAP_ALIAS,        // StoredSnap; the parent
  DIRECTORY,         // Directory; the node
  NEWEST_NODE,       // Lookups; the inode
  PROBE_LOOKUPS,     // Lookups; the node
  NOTIFY,            // Notify
};
inline constexpr size_t kRecordKinds = static_cast<size_t>(RecordKind::NOTIFY) + 1;

class RecoveryTable {
 public:
  explicit RecoveryTable(kj::AutoCloseFd journal = {}) : journal_(kj::mv(journal)) {}
  // `journal` is the JournalMemory of a crashed predecessor.
  KJ_DISALLOW_COPY(RecoveryTable);

  int fd() const { return memory_.fd(); }
  JournalMemory& journal() { return journal_; }
  using Fill = kj::FunctionParam<void(capnp::MessageBuilder&)>;
  void put(RecordKind kind, uint64_t key, Fill fill) noexcept;
  // Aborts the process if memory runs out, since going on would leave the table wrong.
  void erase(RecordKind kind, uint64_t key);

 private:
  size_t allocate(size_t bytes);
  void release(size_t offset);

  SharedMemory memory_{"dfs-recovery"};
  JournalMemory journal_;
  size_t usedBytes_ = 0;
  uint64_t sequence_ = 0;
  std::array<std::unordered_map<uint64_t, size_t>, kRecordKinds> offsets_;  // By key.
  std::map<size_t, std::vector<size_t>> free_;  // Offsets of free slots, by size.
  capnp::word scratch_[512] = {};
};

class Recorder {
  // A value that writes to a table. A default-constructed Recorder has no table, and does nothing.
 public:
  Recorder() = default;
  explicit Recorder(RecoveryTable& table) : table_(&table) {}

  bool isOn() const { return table_ != nullptr; }
  JournalMemory& journal() const { return table_->journal(); }  // REQUIRES: isOn()
  template <typename T, typename Fill> void put(RecordKind kind, uint64_t key, Fill fill) const {
    if (isOn()) table_->put(kind, key, [&](capnp::MessageBuilder& to) { fill(to.initRoot<T>()); });
  }
  void putKey(RecordKind kind, uint64_t key) const {
    put<capnp::AnyPointer>(kind, key, [](auto) {});
  }
  void erase(RecordKind kind, uint64_t key) const {
    if (isOn()) table_->erase(kind, key);
  }

 private:
  RecoveryTable* table_ = nullptr;
};

class RecoveryRecords {
  // The table of a process that has died.
 public:
  explicit RecoveryRecords(kj::AutoCloseFd table);  // Throws if the table is damaged.
  KJ_DISALLOW_COPY(RecoveryRecords);

  std::vector<uint64_t> keys(RecordKind kind) const;  // In ascending order.
  uint32_t count(RecordKind kind) const { return of(kind).size(); }
  bool has(RecordKind kind, uint64_t key) const { return of(kind).contains(key); }
  template <typename T> T::Reader get(RecordKind kind, uint64_t key = 0) const {
    // Returns default values if there is no such record.
    auto found = of(kind).find(key);
    if (found == of(kind).end()) return {};
    return capnp::readMessageUnchecked<T>(found->second.words);
  }
  template <typename ListBuilder> void copy(RecordKind kind, ListBuilder to) const {
    // REQUIRES: `to` has count() elements.
    using T = capnp::ListElementType<typename ListBuilder::Builds>;
    for (uint32_t i = 0; auto& record : of(kind))
      to.setWithCaveats(i++, capnp::readMessageUnchecked<T>(record.second.words));
  }

 private:
  struct Record {
    uint64_t sequence = 0;
    const capnp::word* words = nullptr;
  };
  const std::map<uint64_t, Record>& of(RecordKind kind) const {
    return records_[static_cast<size_t>(kind)];
  }

  SharedMemory memory_;
  std::array<std::map<uint64_t, Record>, kRecordKinds> records_;  // By key.
};

}  // namespace dfs
