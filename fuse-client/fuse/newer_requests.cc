#include "fuse-client/fuse/newer_requests.h"

#include <sys/sysmacros.h>
#include <sys/uio.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <utility>

namespace dfs {
namespace {

thread_local bool answersWithParallelWrites = false;

struct Header {  // fuse_in_header
  uint32_t bytes, opcode;
  uint64_t unique, node;
  uint32_t uid, gid, pid, extensions;
};
static_assert(sizeof(Header) == 40);

struct Getattr {  // fuse_getattr_in; fuse_statx_in begins with it
  uint32_t flags, unused;
  uint64_t handle;
};

struct ExpireName {  // fuse_out_header, fuse_notify_inval_entry_out; the name with its NUL follows
  uint32_t bytes;
  int32_t notice;
  uint64_t unique;
  uint64_t parent;
  uint32_t nameBytes, flags;
};
static_assert(sizeof(ExpireName) == 32);

constexpr int32_t kInvalEntry = 3;
constexpr uint32_t kExpireOnly = 1;  // its pages stay
constexpr uint32_t kGetattr = 3;
constexpr uint32_t kFsyncDirectory = 30;
constexpr uint32_t kCreate = 35;
constexpr uint32_t kDestroy = 38;
constexpr uint32_t kSyncfs = 50;
constexpr uint32_t kTmpfile = 51;
constexpr uint32_t kStatx = 52;
constexpr uint32_t kWithHandle = 1;

statx_timestamp toStatx(const timespec& t) {
  statx_timestamp to{};
  to.tv_sec = t.tv_sec;
  to.tv_nsec = static_cast<uint32_t>(t.tv_nsec);
  return to;
}

}  // namespace

void translateNewer(kj::ArrayPtr<kj::byte> request) {
  Header header;
  if (request.size() < sizeof header) return;
  memcpy(&header, request.begin(), sizeof header);
  if (header.opcode == kTmpfile) {
    header.opcode = kCreate;
  } else if (header.opcode == kStatx && request.size() >= sizeof header + sizeof(Getattr)) {
    header.opcode = kGetattr;
    Getattr get{kWithHandle, 0, kStatxHandle};
    memcpy(request.begin() + sizeof header, &get, sizeof get);
  } else {
    return;
  }
  memcpy(request.begin(), &header, sizeof header);
}

kj::Array<kj::byte> translateSync(kj::ArrayPtr<const kj::byte> request) {
  struct {  // fuse_in_header, fuse_fsync_in
    Header header;
    uint64_t handle;
    uint32_t flags, padding;
  } fsync{};
  if (request.size() < sizeof(Header)) return nullptr;
  memcpy(&fsync.header, request.begin(), sizeof(Header));
  auto opcode = std::exchange(fsync.header.opcode, kFsyncDirectory);
  if (opcode != kSyncfs && opcode != kDestroy) return nullptr;
  fsync.header.bytes = sizeof fsync;
  fsync.header.node = 1;
  fsync.handle = opcode == kSyncfs ? kSyncfsHandle : kUnmountHandle;
  return kj::heapArray(reinterpret_cast<const kj::byte*>(&fsync), sizeof fsync);
}

InitOffer offerIn(kj::ArrayPtr<const kj::byte> init) {
  constexpr uint32_t kHasMoreFlags = 1U << 30;
  struct {  // fuse_in_header, and the start of fuse_init_in
    Header header;
    uint32_t major, minor, readAhead, flags, moreFlags;
  } offer{};
  memcpy(&offer, init.begin(), std::min(sizeof offer, init.size()));
  uint64_t more = (offer.flags & kHasMoreFlags) != 0 ? offer.moreFlags : 0;
  return {offer.minor, offer.flags | more << 32};
}

ParallelWritesFlag::ParallelWritesFlag(bool set) {
  answersWithParallelWrites = set;
}

ParallelWritesFlag::~ParallelWritesFlag() {
  answersWithParallelWrites = false;
}

void ParallelWritesFlag::addTo(const iovec& lastPiece) {
  if (!answersWithParallelWrites) return;
  constexpr uint32_t kFlag = 1U << 6;
  constexpr size_t kFromEnd = 8;  // both answers end with fuse_open_out
  auto* at = static_cast<char*>(lastPiece.iov_base) + lastPiece.iov_len - kFromEnd;
  uint32_t flags = 0;
  memcpy(&flags, at, sizeof flags);
  flags |= kFlag;
  memcpy(at, &flags, sizeof flags);
}

int expireName(int fd, uint64_t parent, const std::string& name) {
  auto length = static_cast<uint32_t>(name.size());
  auto total = static_cast<uint32_t>(sizeof(ExpireName) + length + 1);
  ExpireName notice{total, kInvalEntry, 0, parent, length, kExpireOnly};
  iovec pieces[] = {{&notice, sizeof notice}, {const_cast<char*>(name.c_str()), name.size() + 1}};
  return writev(fd, pieces, 2) < 0 ? -errno : 0;
}

int pruneInode(int fd, uint64_t node) {
  constexpr int32_t kPrune = 9;
  struct {  // fuse_out_header, fuse_notify_prune_out, and the nodes
    uint32_t bytes;
    int32_t notice;
    uint64_t unique;
    uint32_t count, padding;
    uint64_t spare, node;
  } notice{sizeof notice, kPrune, 0, 1, 0, 0, node};
  iovec piece{&notice, sizeof notice};
  return writev(fd, &piece, 1) < 0 ? -errno : 0;
}

StatxAnswer statxAnswer(const struct stat& st, timespec btime) {
  StatxAnswer answer;
  auto& to = answer.stat;
  to.stx_mask = STATX_BASIC_STATS | STATX_BTIME;
  to.stx_blksize = static_cast<uint32_t>(st.st_blksize);
  to.stx_nlink = static_cast<uint32_t>(st.st_nlink);
  to.stx_uid = st.st_uid;
  to.stx_gid = st.st_gid;
  to.stx_mode = static_cast<uint16_t>(st.st_mode);
  to.stx_ino = st.st_ino;
  to.stx_size = static_cast<uint64_t>(st.st_size);
  to.stx_blocks = static_cast<uint64_t>(st.st_blocks);
  to.stx_atime = toStatx(st.st_atim);
  to.stx_btime = toStatx(btime);
  to.stx_ctime = toStatx(st.st_ctim);
  to.stx_mtime = toStatx(st.st_mtim);
  to.stx_rdev_major = major(st.st_rdev);
  to.stx_rdev_minor = minor(st.st_rdev);
  return answer;
}

}  // namespace dfs
