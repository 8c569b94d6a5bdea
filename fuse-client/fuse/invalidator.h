#pragma once
// Drops what the kernel has cached of inodes, on threads of their own: a drop waits for pages that a READ in
// progress has locked, so it must never be made by the thread that answers READs, and no answer that such a READ
// needs may wait for it (V3).
//
// That a timeout of attributes has ended is told at once, by the loop's thread: it waits for no page and no lock of the inode (looked up in
// the kernel's sources, 6.1 to 6.18). But it needs the lock on the file system's life (killsb), which a drop holds while it hangs, and for
// which an unmount may stand in line before us. So while there are drops it goes by threads of its own.
//
// Thread: the loop's; the notifications run on those of DropThreads. Owner: Mount; goes before the channel.

#include "fuse-client/fuse/directory_places.h"
#include "fuse-client/fuse/drop_threads.h"
#include "fuse-client/fuse/inode_probe.h"
#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/read_replies.h"
#include "fuse-client/fuse/store_sources.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

class Invalidator final : public KernelCaches {
 public:
  Invalidator(fuse_session* session, const DirectoryPlaces& places, const KernelFeatures& features,
              ReadReplies& replies, kj::Timer& timer)
      : session_(session), places_(places), features_(features), replies_(replies), timer_(timer) {}
  // On destruction it waits for the notifications that are under way. REQUIRES: requests are still answered until ended(), for they
  // may wait for some.

  void end() {
    serves_ = false;
    threads_.end();
    rangeThreads_.end();
    timeoutThreads_.end();
    nameThreads_.end();
    probe_.end();
  }
  // Starts nothing more: what waits in line counts as done, what is under way goes on. Returns at once.
  bool ended() const {
    return threads_.ended() && rangeThreads_.ended() && timeoutThreads_.ended() &&
           nameThreads_.ended() && probe_.ended();
  }
  bool idle() const {
    return threads_.idle() && rangeThreads_.idle() && timeoutThreads_.idle() &&
           nameThreads_.idle() && probe_.idle();
  }
  void setRoot(InodeId ino) { root_ = ino; }
  // The inode that is the kernel's number 1. REQUIRES: nothing has been dropped yet.
  InodeProbe& probe() { return probe_; }
  const StoreSources& sources() const { return sources_; }

  kj::Promise<void> dropPages(InodeId ino, uint64_t offset, uint64_t bytes) override;
  kj::Promise<void> dropUnlockedPages(InodeId ino, uint64_t offset, uint64_t bytes) override;
  kj::Promise<void> storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) override;
  kj::Promise<void> raiseSize(InodeId ino, uint64_t size) override;
  kj::Promise<std::optional<uint64_t>> cachedSize(InodeId ino) override {
    finishReads(ino);
    return probe_.cachedSize(ino);
  }
  kj::Promise<bool> offerAttributes(InodeId ino, uint64_t size, kj::Maybe<Attr> others) override {
    finishReads(ino);
    return probe_.offerAttributes(ino, size, others);
  }
  kj::Promise<kj::Own<InodeHold>> lockInode(InodeId ino) override {
    finishReads(ino);
    return probe_.lockInode(ino);
  }
  void withdrawOffers(InodeId ino) override { probe_.withdrawOffers(ino); }
  bool mapsDirectFiles() const override { return features_.mapsDirectFiles; }
  bool forwardsSyncs() const override { return features_.forwardsSyncs; }
  kj::Maybe<kj::Promise<bool>> endTimeout(InodeId ino) override;
  bool endsNames() const override { return features_.expiresNames; }
  kj::Promise<void> endNames(InodeId directory, std::vector<std::string> names) override;
  kj::Promise<void> dropName(InodeId directory, std::string name) override;

 private:
  uint64_t nodeOf(InodeId ino) const;
  void finishReads(InodeId ino) { replies_.finish(nodeOf(ino)); }
  DropThreads::Call dropping(InodeId ino, uint64_t offset, uint64_t bytes) const;
  Task<void> runUntilBlocked(DropThreads::Call call);

  fuse_session* const session_;
  const DirectoryPlaces& places_;
  const KernelFeatures& features_;
  ReadReplies& replies_;
  kj::Timer& timer_;
  InodeId root_ = kRootInode;
  bool serves_ = true;
  StoreSources sources_;
  DropThreads threads_;  // for whole files, of which there may be many at once
  DropThreads rangeThreads_{UINT32_MAX};
  // For requests in progress, which bound their number. They must not queue behind calls that wait for those requests.
  DropThreads timeoutThreads_{1};
  DropThreads nameThreads_;  // each directory's wait for what programs do there
  InodeProbe probe_{session_, *this, timer_};
};

}  // namespace dfs
