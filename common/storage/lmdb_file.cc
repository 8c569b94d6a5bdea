#include "common/storage/lmdb_file.h"

#include "common/base/checksum.h"
#include "common/storage/damaged_file.h"
#include "common/storage/fault_guard.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

namespace dfs::lmdb {
namespace {

constexpr size_t kMapBytesMax = size_t(1) << 40;  // address space, not disk
constexpr size_t kMapBytesMin = size_t(1) << 30;
constexpr size_t kPageBytesMin = 4096;
constexpr uint64_t kUnwrittenPagesMax = 16;
// At the end of a file: those that a commit has taken and given back are never written. Since commits lengthen the file to its
// last page there are none.
constexpr auto kUnreadable = "cannot be read: the file was cut short, or its disk has failed"_kj;

kj::AutoCloseFd openData(kj::StringPtr directory, kj::StringPtr name, bool readOnly) {
  int fd = open(kj::str(directory, "/data.mdb").cStr(),
                O_RDONLY | O_CLOEXEC | (readOnly ? 0 : O_CREAT), 0600);
  int error = errno;
  KJ_REQUIRE(fd >= 0 || (error != ENOSPC && error != EDQUOT), "the disk is full: free some space",
             name);
  KJ_REQUIRE(fd >= 0, "a store on disk cannot be opened", strerror(error), name);
  if (!readOnly) {
    // As reload(), and before it is mapped: a commit that has failed may be whole in the page cache (Y12).
    (void)fdatasync(fd);
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
  }
  return kj::AutoCloseFd(fd);
}

Bytes mapData(int fd, kj::StringPtr name) {
  // Less address space is left under some limits and sanitizers.
  for (size_t bytes = kMapBytesMax;; bytes /= 2) {
    void* map = mmap(nullptr, 2 * bytes + bytes / 64, PROT_READ, MAP_SHARED, fd, 0);
    if (map != MAP_FAILED) {
      munmap(static_cast<kj::byte*>(map) + bytes, bytes + bytes / 64);
      madvise(map, bytes, MADV_RANDOM);
      return {static_cast<const kj::byte*>(map), bytes};
    }
    KJ_REQUIRE(errno == ENOMEM && bytes > kMapBytesMin, "a store on disk cannot be mapped",
               strerror(errno), name);
  }
}

}  // namespace

File::File(kj::StringPtr directory, kj::StringPtr name, bool readOnly)
    : name_(kj::str(name, "/data.mdb")),
      file_(openData(directory, name_, readOnly)),
      map_(mapData(file_, name_)),
      sums_(kj::str(directory, "/data.sums"), readOnly, map_.size() / kPageBytesMin) {}

File::~File() {
  munmap(const_cast<kj::byte*>(map_.begin()), map_.size());
}

void File::damaged(kj::StringPtr problem) const {
  throwDamaged(name_, problem);
}

void File::damaged(uint64_t page, kj::StringPtr problem) const {
  damaged(kj::str("page ", page, " ", problem));
}

uint64_t File::fileBytes() const {
  struct stat status;
  KJ_SYSCALL(fstat(file_, &status), name_);
  return static_cast<uint64_t>(status.st_size);
}

File::Metas File::readMetas() const {
  Meta metas[kMetaPages]{};
  for (uint64_t i = 0; i < kMetaPages; ++i) {
    auto at = map_.begin() + i * metas[0].pageBytes();
    if (!runGuarded([&]() { memcpy(&metas[i], at, sizeof(Meta)); })) damaged(i, kUnreadable);
    if (!metas[i].isWellFormed(i) || metas[i].pageBytes() != metas[0].pageBytes())
      damaged(i, "is no valid header");
  }
  bool second = metas[1].txn() > metas[0].txn();
  Metas found{metas[second], metas[!second]};
  if (found.newest.txn() - found.previous.txn() > 1) damaged("its two headers do not match");
  if (found.newest.lastPage() >= fileBytes() / metas[0].pageBytes() + kUnwrittenPagesMax) {
    damaged("it is shorter than it was: it was cut, or copied in part. Nothing was changed");
  }
  return found;
}

Bytes File::mapped(const Tree& tree, uint64_t number, size_t bytes) const {
  if (number < kMetaPages || number > tree.lastPage ||
      bytes > (tree.lastPage + 1 - number) * pageBytes_) {
    damaged(number, "is referred to, but lies outside the file");
  }
  KJ_REQUIRE(number * pageBytes_ + bytes <= map_.size(),
             "a store is larger than the address space of this process: raise `ulimit -v`", name_);
  return {map_.begin() + number * pageBytes_, bytes};
}

template <typename Check>
void File::verify(uint64_t number, Bytes bytes, Age age, Check isWellFormedPage) {
  uint64_t sum = 0;
  if (!runGuarded([&]() { sum = checksum(bytes); })) damaged(number, kUnreadable);
  if (auto recorded = age == Age::OLD ? sums_.get(number) : std::nullopt) {
    if (*recorded != (sum & PageSums::kSumMask)) damaged(number, "has a wrong checksum");
    return;
  }
  if (Page{bytes}.number() != number || !isWellFormedPage())
    damaged(number, "is malformed, or has a record with a wrong checksum");
  age == Age::OLD ? sums_.add(number, sum) : sums_.replace(number, sum);
}

Page File::page(const Tree& tree, uint64_t number, unsigned height, Age age, kj::byte* copy) {
  Page page{mapped(tree, number, pageBytes_)};
  if (copy != nullptr) {
    if (!runGuarded([&]() { memcpy(copy, page.bytes.begin(), pageBytes_); }))
      damaged(number, kUnreadable);
    page.bytes = {copy, pageBytes_};
  }
  auto kind = height == 1 ? kLeafPage : kBranchPage;
  verify(number, page.bytes, age,
         [&]() { return page.kind() == kind && isWellFormed(tree, page); });
  if (page.kind() != kind) damaged(number, "is in the wrong place");
  return page;
}

Bytes File::value(const Tree& tree, Node node, Age age) {
  if (!node.overflows()) return node.inlineValue();
  auto number = node.overflowPage();
  Page first{mapped(tree, number, kPageHeaderBytes + node.valueBytes())};
  auto value = first.bytes.slice(kPageHeaderBytes, first.bytes.size());
  verify(number, first.bytes, age, [&]() {
    uint64_t pages = first.overflowPages();
    return first.kind() == kOverflowPage && pages * pageBytes_ >= first.bytes.size() &&
           number + pages <= tree.lastPage + 1 && isWellFormed(tree, node.key(), value);
  });
  return value;
}

}  // namespace dfs::lmdb
