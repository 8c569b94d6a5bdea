#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/host/real_env.h"
#include "common/storage/lmdb_kv.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <kj/vector.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <linux/magic.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <memory>

namespace dfs {
namespace {

constexpr size_t kInlineBytesMax =
    64 << 10;  // so much from the page cache, or into it, is quicker than a thread

struct OpenFile {
  // The descriptor, shared with what threads still do with it.
  explicit OpenFile(int descriptor) : fd(descriptor) {}
  ~OpenFile() { close(fd); }
  const int fd;
};

Errno allBytes(int fd, uint64_t offset, const kj::byte* data, size_t bytes) {
  while (bytes > 0) {
    ssize_t n = pwrite(fd, data, bytes, static_cast<off_t>(offset));
    if (n < 0) {
      if (errno == EINTR) continue;
      return fromHost(errno);
    }
    data += n;
    offset += static_cast<uint64_t>(n);
    bytes -= static_cast<size_t>(n);
  }
  return Errno::OK;
}

struct FreeBytes {
  void operator()(kj::byte* bytes) const { free(bytes); }
};

class DirectBuffers {
  // Memory as O_DIRECT wants it, used again: fresh pages cost more than the copy into them.
 public:
  using Buffer = std::shared_ptr<kj::byte>;

  Buffer take() {
    if (idle_.empty()) {
      auto bytes = static_cast<kj::byte*>(std::aligned_alloc(kUnitBytes, kWriteBytesMax));
      KJ_REQUIRE(bytes != nullptr, "out of memory");
      return Buffer(bytes, FreeBytes());
    }
    auto buffer = idle_.back();
    idle_.pop_back();
    return buffer;
  }
  void giveBack(Buffer buffer) {
    if (idle_.size() < kIdleMax) idle_.push_back(std::move(buffer));
  }

 private:
  static constexpr size_t kIdleMax = 16;
  std::vector<Buffer> idle_;
};

class QuickWrites {
  // Small writes go into the page cache without a thread, as long as the kernel makes nobody wait for the disk: after one that took long
  // the next ones do not hold up the loop for ten times as long.
 public:
  Errno write(int fd, uint64_t offset, Bytes data) {
    auto start = nowNs();
    auto err = allBytes(fd, offset, data.begin(), data.size());
    auto end = nowNs();
    if (end - start > kLongNs) threadsUntilNs_ = end + 10 * (end - start);
    return err;
  }
  bool may(size_t bytes) const { return bytes <= kInlineBytesMax && nowNs() >= threadsUntilNs_; }

 private:
  static constexpr uint64_t kLongNs = 1'000'000;
  static uint64_t nowNs() {
    timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return static_cast<uint64_t>(now.tv_sec) * 1'000'000'000 + static_cast<uint64_t>(now.tv_nsec);
  }
  uint64_t threadsUntilNs_ = 0;
};

Errno allBytesNow(int fd, uint64_t offset, Bytes data) {
  auto err = allBytes(fd, offset, data.begin(), data.size());
  // A hint: that it is refused costs nothing but a longer sync, which tells of errors.
  (void)sync_file_range(fd, static_cast<off_t>(offset), static_cast<off_t>(data.size()),
                        SYNC_FILE_RANGE_WRITE);
  return err;
}

Errno allBytesDirect(const OpenFile& direct, const OpenFile& cached, uint64_t offset, Bytes data) {
  auto err = allBytes(direct.fd, offset, data.begin(), data.size());
  // Blocks of this disk may be larger than our units.
  return err == Errno::INVAL ? allBytesNow(cached.fd, offset, data) : err;
}

Outcome<size_t> readBytes(int fd, uint64_t offset, kj::ArrayPtr<kj::byte> into) {
  size_t done = 0;
  while (done < into.size()) {
    ssize_t n =
        pread(fd, into.begin() + done, into.size() - done, static_cast<off_t>(offset + done));
    if (n < 0) {
      if (errno == EINTR) continue;
      // Direct reads pass on what the drive or the file system has said: ENODATA, EILSEQ, EBADMSG and others.
      return errno == EINVAL ? Errno::INVAL : Errno::IO;
    }
    if (n == 0) break;
    done += static_cast<size_t>(n);
  }
  return done;
}

bool isAllocated(int fd, uint64_t offset, uint64_t bytes) {
  // Whether the file has space of its own for all these bytes. False also if the file system does not tell.
  constexpr uint32_t kExtentsAtOnce = 64;
  auto end = offset + bytes;
  struct stat status {};
  if (fstat(fd, &status) != 0 || static_cast<uint64_t>(status.st_size) < end) return false;
  std::vector<uint64_t> memory((sizeof(fiemap) + kExtentsAtOnce * sizeof(fiemap_extent)) / 8);
  auto* map = reinterpret_cast<fiemap*>(memory.data());
  while (offset < end) {
    std::ranges::fill(memory, 0);
    map->fm_start = offset;
    map->fm_length = end - offset;
    map->fm_extent_count = kExtentsAtOnce;
    if (ioctl(fd, FS_IOC_FIEMAP, map) != 0 || map->fm_mapped_extents == 0) return false;
    for (uint32_t i = 0; i < map->fm_mapped_extents; ++i) {
      const auto& extent = map->fm_extents[i];
      auto extentEnd = extent.fe_logical + extent.fe_length;
      bool continues = extent.fe_logical <= offset && extentEnd > offset;
      if (!continues || (extent.fe_flags & FIEMAP_EXTENT_SHARED) != 0) return false;
      offset = extentEnd;
    }
  }
  return true;
}

class RealFile final : public DiskFile {
 public:
  RealFile(WorkerPool& pool, QuickWrites& quick, std::shared_ptr<DirectBuffers> buffers, int fd, uint64_t size)
      : pool_(pool),
        quick_(quick),
        buffers_(std::move(buffers)),
        file_(std::make_shared<OpenFile>(fd)),
        size_(size) {}

  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    if (into.size() <= kInlineBytesMax) {
      // What the page cache has costs no thread; RWF_NOWAIT says EAGAIN where the disk would have to be asked.
      iovec piece{into.begin(), into.size()};
      ssize_t n = preadv2(file_->fd, &piece, 1, static_cast<off_t>(offset), RWF_NOWAIT);
      if (n == static_cast<ssize_t>(into.size())) return Outcome<size_t>(static_cast<size_t>(n));
    }
    return pool_.run([file = file_, offset, into]() { return readBytes(file->fd, offset, into); });
  }

  Outcome<size_t> readNow(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    return readBytes(file_->fd, offset, into);
  }

  kj::Promise<Errno> write(uint64_t offset, Bytes data) override {
    size_ = std::max(size_, offset + data.size());
    if (quick_.may(data.size())) return quick_.write(file_->fd, offset, data);
    return pool_.run([file = file_, offset, data]() {
      return allBytes(file->fd, offset, data.begin(), data.size());
    });
  }

  kj::Promise<Errno> writeLarge(uint64_t offset, Bytes data) override {
    size_ = std::max(size_, offset + data.size());
    bool aligned = offset % kUnitBytes == 0 && data.size() % kUnitBytes == 0;
    if (aligned && data.size() <= kWriteBytesMax) openDirect();
    if (!aligned || data.size() > kWriteBytesMax || direct_ == nullptr) {
      return pool_.run(
          [file = file_, offset, data]() { return allBytesNow(file->fd, offset, data); });
    }
    if (reinterpret_cast<uintptr_t>(data.begin()) % kUnitBytes == 0) {
      return pool_.run([direct = direct_, file = file_, offset, data]() {
        return allBytesDirect(*direct, *file, offset, data);
      });
    }
    auto buffer = buffers_->take();
    return pool_
        .run([direct = direct_, file = file_, offset, data, buffer]() {
          memcpy(buffer.get(), data.begin(), data.size());
          return allBytesDirect(*direct, *file, offset, {buffer.get(), data.size()});
        })
        .then([buffers = buffers_, buffer](Errno err) {
          buffers->giveBack(buffer);
          return err;
        });
  }

  kj::Promise<Outcome<size_t>> readLarge(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    bool aligned = offset % kUnitBytes == 0 && into.size() % kUnitBytes == 0 &&
                   reinterpret_cast<uintptr_t>(into.begin()) % kUnitBytes == 0;
    if (aligned) openDirect();
    if (!aligned || direct_ == nullptr) return read(offset, into);
    return pool_.run([direct = direct_, file = file_, offset, into]() {
      auto done = readBytes(direct->fd, offset, into);
      // Blocks of this disk may be larger than our units.
      return done.err() == Errno::INVAL ? readBytes(file->fd, offset, into) : done;
    });
  }

  kj::Promise<Errno> sync() override {
    return pool_.run([file = file_]() { return fdatasync(file->fd) == 0 ? Errno::OK : Errno::IO; });
  }

  void expectRandomReads() override { (void)posix_fadvise(file_->fd, 0, 0, POSIX_FADV_RANDOM); }

  kj::Promise<void> evictCleanPages() override {
    return pool_
        .run([file = file_]() { return posix_fadvise(file->fd, 0, 0, POSIX_FADV_DONTNEED); })
        .ignoreResult();  // it fails only for pipes and bad arguments
  }

  kj::Promise<Errno> writeAndSync(uint64_t offset, Bytes data) override {
    // One way to a thread and back instead of two.
    size_ = std::max(size_, offset + data.size());
    return pool_.run([file = file_, offset, data]() {
      auto err = allBytes(file->fd, offset, data.begin(), data.size());
      if (err != Errno::OK) return err;
      return fdatasync(file->fd) == 0 ? Errno::OK : Errno::IO;
    });
  }

  kj::Promise<Errno> allocate(uint64_t offset, uint64_t bytes) override {
    return pool_
        .run([file = file_, offset, bytes]() {
          int rc;
          do {
            rc = posix_fallocate(file->fd, static_cast<off_t>(offset), static_cast<off_t>(bytes));
          } while (rc == EINTR);
          auto err = fromHost(rc);
          // XFS wants free space for the whole range before it looks at what the file has.
          return err == Errno::NO_SPACE && isAllocated(file->fd, offset, bytes) ? Errno::OK : err;
        })
        .then([this, offset, bytes](Errno err) {
          if (err == Errno::OK) size_ = std::max(size_, offset + bytes);
          return err;
        });
  }

  kj::Promise<Errno> punch(uint64_t offset, uint64_t bytes) override {
    return pool_.run([file = file_, offset, bytes]() {
      int rc = fallocate(file->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                         static_cast<off_t>(offset), static_cast<off_t>(bytes));
      return rc == 0 ? Errno::OK : fromHost(errno);
    });
  }

  kj::Promise<Errno> truncate(uint64_t bytes) override {
    size_ = bytes;
    return pool_.run([file = file_, bytes]() {
      return ftruncate(file->fd, static_cast<off_t>(bytes)) == 0 ? Errno::OK : fromHost(errno);
    });
  }

  uint64_t size() override { return size_; }

  kj::Promise<Outcome<uint64_t>> allocatedBytes() override {
    return pool_.run([file = file_]() -> Outcome<uint64_t> {
      struct stat status {};
      if (fstat(file->fd, &status) != 0) return Errno::IO;
      return static_cast<uint64_t>(status.st_blocks) * S_BLKSIZE;
    });
  }

 private:
  void openDirect() {
    if (triedDirect_) return;
    triedDirect_ = true;
    auto path = "/proc/self/fd/" + std::to_string(file_->fd);
    int fd = open(path.c_str(), O_RDWR | O_DIRECT | O_CLOEXEC);
    if (fd >= 0) direct_ = std::make_shared<OpenFile>(fd);  // else: this file system has none
  }

  WorkerPool& pool_;
  QuickWrites& quick_;
  std::shared_ptr<DirectBuffers> buffers_;
  std::shared_ptr<OpenFile> file_;
  std::shared_ptr<OpenFile> direct_;
  bool triedDirect_ = false;
  uint64_t size_;
};

class RealSinceCell final : public SinceCell {
  // 48 bytes: magic, since, checksum of magic, boot and since; the sequence and what was synced, which are written
  // alone and often. By system calls: a mapped file that was cut, or whose file system is full, would
  // end the process. What cannot be written is as if it were not there, and an older sequence is
  // trusted for less.
 public:
  RealSinceCell(const std::string& directory, const Uuid& store) {
    mkdir(directory.c_str(), 0755);
    path_ = directory + "/" + toString(store).cStr() + ".since";
    file_ = kj::AutoCloseFd(open(path_.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0600));
    KJ_REQUIRE(file_ != nullptr, "the file that tells a restart from a power cut cannot be made",
               path_.c_str(), strerror(errno));
    bool whole = pread(file_, &cell_, sizeof cell_, 0) >= ssize_t{offsetof(Cell, synced)};
    if (!whole || cell_.magic != kMagic || cell_.sum != sumOf(cell_.since)) cell_ = Cell();
  }

  uint64_t since() override { return cell_.since; }
  uint64_t sequence() override { return cell_.sequence; }
  void reset(uint64_t since) override {
    cell_ = {kMagic, since, sumOf(since), 0, {}};
    if (pwrite(file_, &cell_, sizeof cell_, 0) == sizeof cell_) return;
    KJ_LOG(WARNING, "the next start of this store will look like one after a power cut",
           path_.c_str(), strerror(errno));
    (void)unlink(path_.c_str());  // one without a right sum is as good
  }
  void setSequence(uint64_t sequence) override {
    cell_.sequence = sequence;
    (void)pwrite(file_, &sequence, sizeof sequence, offsetof(Cell, sequence));
  }
  Synced synced() override { return cell_.synced; }
  void setSynced(Synced synced) override {
    cell_.synced = synced;
    (void)pwrite(file_, &synced, sizeof synced, offsetof(Cell, synced));
  }
  void forget() override {
    cell_ = Cell();
    // Either is enough.
    (void)ftruncate(file_, 0);
    (void)unlink(path_.c_str());
  }

 private:
  struct Cell {
    uint64_t magic = 0;
    uint64_t since = 0;
    uint64_t sum = 0;
    uint64_t sequence = 0;
    Synced synced = {};
  };
  static constexpr uint64_t kMagic = 0x65636e6973736664;  // "dfssince"

  uint64_t sumOf(uint64_t since) const {
    return checksum(kj::arrayPtr(reinterpret_cast<const kj::byte*>(&since), sizeof since), boot_);
  }
  static uint64_t thisBoot() {
    // In the sum, so that a cell from before a power cut does not count even if its directory is
    // not on tmpfs, as in some containers.
    std::ifstream file("/proc/sys/kernel/random/boot_id");
    std::string id;
    bool known = static_cast<bool>(std::getline(file, id));
    KJ_REQUIRE(known, "/proc does not tell one boot of the machine from another");
    return checksum(kj::StringPtr(id.c_str()).asBytes(), kMagic);
  }

  const uint64_t boot_ = thisBoot();
  std::string path_;
  kj::AutoCloseFd file_;
  Cell cell_;
};

Errno openError(int hostErrno) {
  return hostErrno == EMFILE || hostErrno == ENFILE ? Errno::OVERLOADED : fromHost(hostErrno);
}

bool isOnBtrfs(int file) {
  struct statfs system {};
  return fstatfs(file, &system) == 0 && system.f_type == BTRFS_SUPER_MAGIC;
}

void writeInPlace(int directory) {
  // Btrfs writes beside what lies there, even into allocated space, and so needs room for what frees some (R5): not for files that
  // are made in this directory from now on. They have our sums instead of its own.
  int flags = 0;
  bool asked = isOnBtrfs(directory) && ioctl(directory, FS_IOC_GETFLAGS, &flags) == 0;
  if (!asked || (flags & FS_NOCOW_FL) != 0) return;
  flags |= FS_NOCOW_FL;
  // Refused, writes may have to wait for room (Ballast).
  (void)ioctl(directory, FS_IOC_SETFLAGS, &flags);
}

class RealDisk final : public Disk {
  // Every name is looked up from the directory that was opened at the start: what is mounted over it later is another's.
 public:
  RealDisk(WorkerPool& pool, int directory, std::string memoryDirectory)
      : pool_(pool), root_(directory), memoryDirectory_(kj::mv(memoryDirectory)) {
    writeInPlace(root_);
  }

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    struct Opened {
      int fd;
      int error;
      uint64_t size;
    };
    auto opened = pool_.run([root = root_, path = pathOf(name), mode]() -> Opened {
      int flags = O_RDWR | O_CLOEXEC;
      if (mode != OpenMode::MUST_EXIST) flags |= O_CREAT;
      if (mode == OpenMode::CREATE_NEW) flags |= O_EXCL;
      int fd = openat(root, path.c_str(), flags, 0600);
      if (fd < 0) return {-1, errno, 0};
      struct stat st {};
      fstat(fd, &st);
      return {fd, 0, static_cast<uint64_t>(st.st_size)};
    });
    return opened.then([this](Opened o) -> Outcome<kj::Own<DiskFile>> {
      if (o.fd < 0) return openError(o.error);
      return kj::Own<DiskFile>(kj::heap<RealFile>(pool_, quick_, buffers_, o.fd, o.size));
    });
  }

  size_t openFilesMax() override {
    // Half of the limit, and a file may take a second descriptor for direct I/O.
    rlimit limit{};
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur / 4 : SIZE_MAX;
  }

  bool freesWholeExtentsOnly() override { return isOnBtrfs(root_); }

  kj::Promise<Errno> makeDirectory(kj::StringPtr name) override {
    return pool_.run([root = root_, path = pathOf(name)]() {
      if (mkdirat(root, path.c_str(), 0700) != 0 && errno != EEXIST) return fromHost(errno);
      writeInPlace(kj::AutoCloseFd(openDirectory(root, path)));
      return Errno::OK;
    });
  }

  kj::Promise<Outcome<kj::Array<kj::String>>> list(kj::StringPtr directory) override {
    return pool_.run([root = root_, path = pathOf(directory)]() -> Outcome<kj::Array<kj::String>> {
      int fd = openDirectory(root, path);
      if (fd < 0) return fromHost(errno);
      DIR* dir = fdopendir(fd);
      KJ_REQUIRE(dir != nullptr, "a directory cannot be read", path);
      KJ_DEFER(closedir(dir));
      std::vector<std::string> names;
      for (;;) {
        errno = 0;
        const dirent* entry = readdir(dir);
        if (entry == nullptr && errno != 0) return Errno::IO;  // a part must not pass for the whole
        if (entry == nullptr) break;
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0)
          names.push_back(entry->d_name);
      }
      std::sort(names.begin(), names.end());
      auto result = kj::heapArrayBuilder<kj::String>(names.size());
      for (auto& n : names) result.add(kj::str(n.c_str()));
      return result.finish();
    });
  }

  kj::Promise<Errno> remove(kj::StringPtr name) override {
    return pool_.run([root = root_, path = pathOf(name)]() {
      int rc = unlinkat(root, path.c_str(), 0);
      if (rc != 0 && errno == EISDIR) rc = unlinkat(root, path.c_str(), AT_REMOVEDIR);
      return rc == 0 ? Errno::OK : fromHost(errno);
    });
  }

  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    return pool_.run([root = root_, old = pathOf(from), now = pathOf(to)]() {
      return renameat(root, old.c_str(), root, now.c_str()) == 0 ? Errno::OK : fromHost(errno);
    });
  }

  kj::Promise<Errno> syncDirectory(kj::StringPtr directory) override {
    return pool_.run([root = root_, path = pathOf(directory)]() {
      int fd = openDirectory(root, path);
      if (fd < 0) return openError(errno);
      int rc = fsync(fd);
      close(fd);
      return rc == 0 ? Errno::OK : Errno::IO;
    });
  }

  Outcome<SpaceInfo> space() override { return spaceOf(root_); }

  Outcome<SpaceInfo> spaceElsewhere(kj::StringPtr directory) override {
    kj::AutoCloseFd other(openat(root_, directory.cStr(), O_PATH | O_DIRECTORY | O_CLOEXEC));
    struct stat here {};
    struct stat there {};
    if (other.get() < 0 || fstat(root_, &here) != 0 || fstat(other, &there) != 0)
      return fromHost(errno);
    return here.st_dev == there.st_dev ? Errno::NO_ENT : spaceOf(other);
  }

  kj::Promise<kj::Own<Kv>> openKv(kj::StringPtr directory) override {
    // LMDB wants a path. This one leads through the descriptor, not through the names above it.
    return openLmdbKv(kj::str("/proc/self/fd/", root_, "/", pathOf(directory).c_str()));
  }

  kj::Promise<Errno> removeKv(kj::StringPtr directory) override {
    return remove(kj::str(directory, "/data.sums"))  // without it the database is as good
        .then([this, name = kj::str(directory, "/data.mdb")](Errno) { return remove(name); })
        .then([this, name = kj::str(directory)](Errno err) -> kj::Promise<Errno> {
          if (err == Errno::OK) return syncDirectory(name);
          return err == Errno::NO_ENT ? Errno::OK : err;
        });
  }

  kj::Own<SinceCell> sinceCell(const Uuid& store) override {
    return kj::heap<RealSinceCell>(memoryDirectory_, store);
  }

 private:
  static Outcome<SpaceInfo> spaceOf(int fd) {
    struct statvfs st {};
    if (fstatvfs(fd, &st) != 0) return fromHost(errno);
    // As df's percentage: blocks that are reserved for root are neither used nor free.
    auto reserved = st.f_bfree - kj::min(st.f_bfree, st.f_bavail);
    return SpaceInfo{(st.f_blocks - reserved) * st.f_frsize, st.f_bavail * st.f_frsize,
                     st.f_files != 0 && st.f_favail == 0};
  }

  static std::string pathOf(kj::StringPtr name) { return name.size() == 0 ? "." : name.cStr(); }
  static int openDirectory(int root, const std::string& path) {
    return openat(root, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  }

  WorkerPool& pool_;
  QuickWrites quick_;
  const std::shared_ptr<DirectBuffers> buffers_ = std::make_shared<DirectBuffers>();
  const int root_;
  const std::string memoryDirectory_;
};

}  // namespace

kj::Own<Disk> newRealDisk(WorkerPool& pool, int directory, std::string memoryDirectory) {
  return kj::heap<RealDisk>(pool, directory, kj::mv(memoryDirectory));
}

}  // namespace dfs
