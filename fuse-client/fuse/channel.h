#pragma once
// The kernel's end: a libfuse session on the KJ loop.
//
// Thread: the loop's; callbacks run on it. Owner: Mount (or a test with one end of a socket pair for /dev/fuse).
// One hot thread serves /dev/fuse: a pool makes small requests slower.

#include "common/base/outcome.h"
#include "common/host/mounts.h"
#include "fuse-client/fuse/loop_device.h"
#include "fuse-client/fuse/newer_requests.h"
#include "fuse-client/fuse/read_replies.h"
#include "fuse-client/fuse/request_counts.h"
#include "fuse-client/fuse/request_log.h"
#include "fuse-client/vfs/state_transfer.h"

#include <kj/async-unix.h>
#include <kj/function.h>
#include <kj/io.h>
#include <kj/memory.h>
#include <kj/string.h>

#include <string>
#include <vector>

struct fuse_session;
struct fuse_lowlevel_ops;

namespace dfs {

class RequestPacer;

struct MountFlags {
  std::vector<std::string> options;  // as after -o, for libfuse and the kernel
};

class FuseChannel {
 public:
  FuseChannel(kj::UnixEventPort& port, const fuse_lowlevel_ops& ops, void* userdata,
              const MountFlags& flags);
  ~FuseChannel() noexcept(false);
  // Unmounts, if it is mounted still: whoever uses it gets errors.
  KJ_DISALLOW_COPY(FuseChannel);

  void configure(const fuse_lowlevel_ops& ops, void* userdata, const MountFlags& flags);
  // Replaces session(). REQUIRES: it is not mounted yet.
  void mount(kj::StringPtr mountpoint);
  // Throws with the reason. After it run() must be called for anything to be answered.
  bool mountOn(const LoopDevice& device, kj::StringPtr mountpoint);
  // Instead of mount(). Returns false if that fails. REQUIRES: the flags name the device's node and have `blkdev`.
  void attach(kj::AutoCloseFd fd);
  // Instead of mount(): one end of a SOCK_SEQPACKET pair whose other end speaks FUSE.
  kj::Promise<void> run();
  // Serves until the file system is unmounted (or the other end closes).
  void unmount();
  // Saves what the kernel holds in pages and detaches from the tree, in a process of its own: both need
  // answers from run(), which ends when the last user is gone. Afterwards new calls see the directory below.
  void drain(uint32_t waitMs);
  // Serves what is there, without the loop; waits for it so long. For the end, when every request is answered at once.
  kj::Maybe<MountLine> line() const { return line_; }
  // Null if it is not mounted, or mounted where this process cannot see it.
  const KernelFeatures& features() const { return features_; }
  void onInit(kj::Function<void()> call) { onInit_ = kj::mv(call); }
  // Called when INIT is answered, before any other request.
  int device() const;
  fuse_session* session() { return session_; }
  const RequestCounts& requests() const { return requests_; }
  RequestCounts& requests() { return requests_; }
  ReadReplies& replies() { return replies_; }
  void replyOn(WorkerPool& workers, kj::Function<bool()> isNotifying);
  // As in ReadReplies. REQUIRES: it is mounted or attached.
  void paceBy(RequestPacer& pacer);  // which outlives this object, and is stopped before it goes

  // --- remounts and crashes
  enum class Verdict { SERVE, HOLD, REFUSE };  // the last with EIO
  using Filter = kj::Function<Verdict(uint32_t opcode, int32_t tid)>;
  void setFilter(kj::Maybe<Filter> filter);
  // For the requests that are held or delayed, and all later ones. Without one, all are served.
  void release(kj::FunctionParam<bool(uint64_t node)> isWanted);  // serves some of the held ones
  void logIn(RequestLog& log);  // REQUIRES: before any request, and for one channel of this thread
  void save(schema::FuseState::Builder to) const;  // the connection
  void saveHeld(schema::FuseState::Builder to) const;
  void restore(schema::FuseState::Reader from, kj::AutoCloseFd device, kj::StringPtr mountpoint);
  // Instead of mount(). The saved requests wait for setFilter(). Throws if this program needs other kernel settings.
  void checkRestore(schema::FuseState::Reader from);
  // Instead of mount(), without a device. Throws if restore() would.

 private:
  void mounted(kj::StringPtr mountpoint);
  bool isOurs() const;
  // What is mounted there now is this session.
  bool receive();
  // One request; false when there is none now.
  void admit(kj::ArrayPtr<kj::byte> request, bool mayDelay = true);
  void answer(uint64_t unique, int error);
  void dispatch(kj::ArrayPtr<kj::byte> request);
  void replayInit(schema::FuseState::Reader from);
  void serveOn(int fd);
  void watch();

  kj::UnixEventPort& port_;
  fuse_session* session_ = nullptr;
  std::string mountpoint_;  // empty: never mounted
  kj::Maybe<MountLine> line_;
  pid_t unmounter_ = 0;
  bool isOnBlockDevice_ = false;
  bool ended_ = false;
  KernelFeatures features_;
  kj::Function<void()> onInit_ = []() {};
  kj::Array<kj::byte> init_;
  uint64_t initReplyFlags_ = 0;  // of the first reply, which the kernel goes by
  kj::Maybe<Filter> filter_;
  RequestPacer* pacer_ = nullptr;
  std::vector<uint64_t> interrupted_;      // by a crash
  std::vector<kj::Array<kj::byte>> held_;  // oldest first
  RequestCounts requests_;
  ReadReplies replies_;
  kj::Own<kj::UnixEventPort::FdObserver> observer_;
  kj::Array<kj::byte> buffer_;  // of the current request; replaced if its handler keeps it
};

}  // namespace dfs
