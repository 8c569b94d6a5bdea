#pragma once
// Models one regular file in a client's kernel, following Linux's fs/fuse and mm/filemap.c: its
// size, attribute version, inode lock, and pages with their locks. Each call is a thread of its
// own, which resumes arbitrarily late after every sleep, and is not preempted otherwise. There are
// no dirty pages.
//
// Thread: the simulator's. Owner: KernelModel; each call keeps a reference of its own.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "fuse-client/vfs/vfs.h"
#include "tests/sim/world/world.h"

#include <functional>
#include <map>
#include <set>

namespace dfs {

struct KernelTraits {
  // The state that the inodes of one kernel share.
  VirtualTime& time;
  SimRandom random;  // A separate generator, so that scheduling does not affect the rest of a run.
  enum Release { LINUX_6_1, LINUX_6_12, LINUX_7 } release = static_cast<Release>(random.below(3));
  uint32_t latePercent = 2;
  uint64_t lateMsMax = 20;
  bool splitsWrites = false;
  // Whether a write is split after a partly written page that is not up to date, as in Linux.

  uint64_t attrVersion = 0;       // fuse_conn::attr_version
  uint64_t interruptedReads = 0;  // Reads that the application has repeated after EINTR.
  std::set<int32_t> seeking = {};
  std::function<void(kj::StringPtr)> trace = {};

  kj::Promise<void> scheduled();  // Resolves when a woken thread gets a processor.
};

struct Descriptor {
  Vfs& vfs;
  FileHandle handle;
  bool direct = false;  // Vfs::Opened::direct
  int32_t tid = 0;      // The calling thread. Zero means that the mount cannot see the thread.
};

class InodeModel final : public kj::Refcounted {
 public:
  InodeModel(KernelTraits& kernel, InodeId ino) : kernel_(kernel), ino_(ino) {}

  uint64_t size() const { return attr_.size; }
  std::optional<Attr> validAttributes() const;
  void expireAttributes() { validUntilNs_ = 0; }
  Task<void> accept(Attr attr, uint64_t timeoutMs, uint64_t asked);  // fuse_change_attributes
  Task<void> overwrite(Attr attr);  // Works like accept(), for a reply that is never discarded.

  // --- system calls
  Task<Outcome<Attr>> stat(Descriptor fd);  // A handle of 0 means a stat by path.
  Task<Outcome<Vfs::Opened>> open(Descriptor fd, int flags);
  Task<Outcome<std::string>> read(Descriptor fd, uint64_t offset, uint32_t bytes);
  Task<Outcome<std::string>> splice(Descriptor fd, uint64_t offset, uint32_t bytes);
  // Works like read(), but sends no GETATTR first.

  Task<Outcome<uint64_t>> seekToEnd(Descriptor fd);
  Task<Outcome<uint32_t>> write(Descriptor fd, uint64_t offset, std::string data, bool append);
  Task<Outcome<Attr>> setattr(Descriptor fd, SetAttr set);
  Task<Errno> fallocate(Descriptor fd, SpaceChange change, uint64_t offset, uint64_t bytes,
                        bool keepSize);
  Task<Outcome<uint64_t>> copyFrom(Descriptor fd, FileHandle from, uint64_t fromOffset,
                                   uint64_t offset, uint64_t bytes);

  // --- what the mount can do; see KernelCaches
  void invalidateAttributes();
  Task<void> invalidate(uint64_t from = 0, uint64_t end = UINT64_MAX);
  void store(uint64_t offset, uint64_t end, kj::ArrayPtr<const kj::byte> data);
  Task<bool> offer(uint64_t size, kj::Maybe<Attr> others);
  void withdrawOffers() { ++withdrawals_; }
  Task<kj::Own<FifoLock::Hold>> lock();

 private:
  struct Page : kj::Refcounted {
    std::string data;
    bool isUpToDate = false, isLocked = false, isRemoved = false;
    Signal unlocked;
  };
  using Pages = std::vector<kj::Own<Page>>;

  template <typename... Parts> void trace(Parts&&... parts);
  Page& pageAt(uint64_t index);
  static kj::Own<Page> lockNow(Page& page);  // The page stays locked while the result lives.
  Task<void> sleepOn(kj::Own<Page> page);
  void remove(uint64_t index);
  Task<void> truncatePages(uint64_t from, uint64_t end = UINT64_MAX);
  void raiseTo(uint64_t size);  // fuse_write_update_attr
  Task<Errno> fill(Descriptor fd, uint64_t index, uint64_t count, bool inCaller);
  Task<void> readAhead(Descriptor fd, uint64_t index, uint64_t end);
  Task<Outcome<uint32_t>> send(Descriptor fd, uint64_t offset, std::string data, bool append);
  Task<Outcome<uint32_t>> writeBuffered(Descriptor fd, uint64_t offset, std::string data,
                                        bool append);

  KernelTraits& kernel_;
  const InodeId ino_;
  Attr attr_;
  uint64_t version_ = 0;
  uint64_t validUntilNs_ = 0;
  uint64_t withdrawals_ = 0;
  bool isSizeUnstable_ = false;
  FifoLock lock_;
  std::map<uint64_t, kj::Own<Page>> pages_;
};

}  // namespace dfs
