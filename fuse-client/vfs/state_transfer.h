#pragma once
// Moves a mount's client into the program that replaces this one, within the same session
// (docs/design/remount.md). Leases and caches stay behind.
//
// Thread: the loop's. Owner: the Vfs.

#include "common/base/ids.h"
#include "fuse-client/vfs/recovery_table.h"

#include <kj/async.h>
#include <rpc-schema/mount_state.capnp.h>

#include <string>

namespace dfs {

inline constexpr uint64_t kSplitAppendMsMax = 1'000;
// How long a recall or a remount waits for the rest of an append that the kernel has split.

class StateTransfer {
 public:
  virtual kj::Promise<void> prepare() = 0;
  // Commits what is dirty now, and expires the kernel's names and attributes. Calls go on, but their
  // replies get no timeouts until cancel().
  virtual void cancel() = 0;
  virtual std::string settle(size_t callsInProgress) = 0;
  // Starts the commits that are due. Returns what save() still has to wait for, in words; empty if
  // nothing is in progress but waits for locks, which the successor must repeat.
  virtual bool waitsForKernel(InodeId ino) = 0;  // a request for that inode may be in the way
  virtual bool expectsAppend(InodeId ino) = 0;   // the rest of one that the kernel has split

  virtual void save(schema::ClientState::Builder to) = 0;
  // Changes nothing. REQUIRES: settle() has just returned nothing.
  virtual void restore(schema::ClientState::Reader from) = 0;
  // Sends nothing. Vfs::attach() then resolves at once, and continues the saved session.
  // REQUIRES: the Vfs is new.
  virtual void recordIn(Recorder recorder) = 0;
  // What stateAfterCrash() needs. REQUIRES: before restore() and Vfs::attach().
};

template <typename ListBuilder, typename Items, typename Fill>
void fillList(ListBuilder list, Items& items, Fill fill) {
  // fill(element builder, item). REQUIRES: both have the same size.
  uint32_t index = 0;
  for (auto& item : items) fill(list[index++], item);
}

template <typename Numbers>
void fillNumbers(capnp::List<uint64_t>::Builder list, const Numbers& numbers) {
  for (uint32_t i = 0; uint64_t number : numbers) list.set(i++, number);
}

}  // namespace dfs
