#pragma once
// Requests of the kernel that libfuse 3.14 has no operation for, in the shape of those that it has: they begin alike. And a notice to the
// kernel whose function in libfuse changes from version to version.
//
//   TMPFILE (Linux 6.1)  a CREATE of the name "/", which no other CREATE has
//   STATX (Linux 6.6)    a GETATTR with the descriptor kStatxHandle, which no open file has
//   SYNCFS, DESTROY      an FSYNCDIR of the root with the descriptor kSyncfsHandle or kUnmountHandle
//
// Thread: any. What the kernel sends is checked by libfuse afterwards, as any request.

#include <kj/array.h>
#include <sys/stat.h>
#include <sys/uio.h>

#include <cstdint>
#include <string>

namespace dfs {

inline constexpr uint64_t kStatxHandle = ~uint64_t(0);
inline constexpr uint64_t kSyncfsHandle = ~uint64_t(1), kUnmountHandle = ~uint64_t(2);
inline constexpr uint64_t kHasSyncfs = uint64_t(1) << 44;  // an INIT flag of protocol 7.47
inline constexpr const char* kUnnamed = "/";

struct KernelFeatures {
  // From INIT. Distributions backport them, so the kernel's version says nothing.
  bool expiresNames = false;     // expireName()
  bool mapsDirectFiles = false;  // MAP_SHARED works with FOPEN_DIRECT_IO
  bool forwardsSyncs = false;    // sync(2) and syncfs(2) arrive as SYNCFS
};

struct InitOffer {
  uint32_t minor = 0;  // of the protocol
  uint64_t flags = 0;
};
InitOffer offerIn(kj::ArrayPtr<const kj::byte> init);

void translateNewer(kj::ArrayPtr<kj::byte> request);
kj::Array<kj::byte> translateSync(kj::ArrayPtr<const kj::byte> request);
// Returns a new request, since SYNCFS and DESTROY are too short to be changed in place. It is empty for all others.

class ParallelWritesFlag {
  // FOPEN_PARALLEL_DIRECT_WRITES, which libfuse 3.14 cannot set. It lives while this thread answers one OPEN or CREATE.
 public:
  explicit ParallelWritesFlag(bool set);
  ~ParallelWritesFlag();
  KJ_DISALLOW_COPY(ParallelWritesFlag);
  static void addTo(const iovec& lastPiece);  // of any answer on its way out
};

int expireName(int fd, uint64_t parent, const std::string& name);
// From now on the kernel asks before it goes by that name (Linux 6.2). 0 or -errno, ENOENT: it has none. Waits for calls of programs that are
// under way in that directory.

int pruneInode(int fd, uint64_t node);
// The kernel drops those of its names that nothing uses, and then perhaps the inode (Linux 6.18). 0 or -errno, EINVAL: it is too old.

struct StatxAnswer {
  // As the kernel wants it (fuse_statx_out). Its time-out is zero.
  uint64_t validSec = 0;
  uint32_t validNsec = 0;
  uint32_t flags = 0;
  uint64_t spare[2] = {};
  struct statx stat {};
};
static_assert(sizeof(StatxAnswer) == 288);

StatxAnswer statxAnswer(const struct stat& st, timespec btime);

}  // namespace dfs
