#pragma once
// Implements StateTransfer. It decides when the client is quiescent, and has each part save and
// restore its own state.
//
// Thread: the loop's. Owner: Client; the parts outlive it.

#include "fuse-client/history/snap_view.h"
#include "fuse-client/ops/file_creator.h"
#include "fuse-client/ops/recovery.h"
#include "fuse-client/ops/write_reporter.h"
#include "fuse-client/remote/last_use.h"
#include "fuse-client/remote/store_writer.h"
#include "fuse-client/vfs/state_transfer.h"
#include "fuse-client/write/split_appends.h"

namespace dfs {

class ClientTransfer final : public StateTransfer {
 public:
  struct Parts {
    Session& session;
    StoreWriter& storeWriter;
    KernelCache& kernel;
    QuotaCredits& credits;
    Accesses& accesses;
    OpLog& oplog;
    Recovery& recovery;
    BlockIdCache& blockIds;
    FileTable& files;
    Locks& locks;
    Flusher& flusher;
    SplitAppends& splitAppends;
    InodeRefs& refs;
    WriteReporter& reporter;
    FileCreator& creator;
    Directories& directories;
    PastTree& pastTree;
    StoredSnaps& snaps;
    SnapView& snapView;
    kj::TaskSet& tasks;
  };
  explicit ClientTransfer(const Parts& parts) : parts_(parts) {}
  KJ_DISALLOW_COPY(ClientTransfer);

  bool isLeaving() const { return isLeaving_; }  // True from prepare() until cancel().
  bool wasRestored() const { return wasRestored_; }
  void resume();  // Continues after restore(). Call it once the kernel is connected.

  kj::Promise<void> prepare() override;
  void cancel() override;
  std::string settle(size_t callsInProgress) override;
  bool waitsForKernel(InodeId ino) override;
  bool expectsAppend(InodeId ino) override;
  void save(schema::ClientState::Builder to) override;
  void restore(schema::ClientState::Reader from) override;
  void recordIn(Recorder recorder) override;

 private:
  kj::Promise<void> commitDirtyFiles();  // The commits go on if the promise is dropped.
  void restoreAfterCrash(schema::ClientState::Reader from);

  const Parts parts_;
  bool isLeaving_ = false;
  bool wasRestored_ = false;
  WorkOrigin predecessor_;
};

}  // namespace dfs
