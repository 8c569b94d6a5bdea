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
  // Commits what is dirty, and expires the kernel's cached names and attributes. Calls continue,
  // but until cancel() their replies allow the kernel no caching.
  virtual void cancel() = 0;
  virtual std::string settle(size_t callsInProgress) = 0;
  // Starts the commits that are due. Returns a description of what save() still has to wait for. It
  // is empty if nothing is in progress except waits for locks, which the successor must repeat.
  virtual bool waitsForKernel(InodeId ino) = 0;
  // Returns true if the client waits for the kernel to act on that inode, so that holding back a
  // request for the inode may block it.
  virtual bool expectsAppend(InodeId ino) = 0;
  // Returns true while the rest of an append that the kernel has split is expected.

  virtual void save(schema::ClientState::Builder to) = 0;
  // Changes nothing. REQUIRES: settle() has just returned an empty string.
  virtual void restore(schema::ClientState::Reader from) = 0;
  // Sends nothing. Vfs::attach() then resolves at once, and continues the saved session.
  // REQUIRES: the Vfs is new.
  virtual void recordIn(Recorder recorder) = 0;
  // Has the client record what stateAfterCrash() needs.
  // REQUIRES: it is called before restore() and Vfs::attach().
};

template <typename ListBuilder, typename Items, typename Fill>
void fillList(ListBuilder list, Items& items, Fill fill) {
  // Calls fill(element builder, item) for each item. REQUIRES: both have the same size.
  uint32_t index = 0;
  for (auto& item : items) fill(list[index++], item);
}

template <typename Numbers>
void fillNumbers(capnp::List<uint64_t>::Builder list, const Numbers& numbers) {
  for (uint32_t i = 0; uint64_t number : numbers) list.set(i++, number);
}

}  // namespace dfs
