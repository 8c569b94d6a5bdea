#include "common/storage/page_sums.h"

#include "common/base/checksum.h"
#include "common/storage/fault_guard.h"
#include "common/storage/lmdb_format.h"

#include <fcntl.h>
#include <sys/mman.h>
#include <unistd.h>

namespace dfs::lmdb {
namespace {

constexpr uint64_t kSumsMagic = 0x314d555353464421;  // "!DFSSUM1"
constexpr size_t kSumsHeaderBytes = 512;

struct SumsHeader {
  uint64_t magic;
  PageSums::Position position;
  uint64_t sum;

  uint64_t rightSum() const {
    return checksum({reinterpret_cast<const kj::byte*>(this), offsetof(SumsHeader, sum)});
  }
};

uint64_t entryOf(uint64_t page, uint64_t sum) {
  // 16 bits of parity above the sum: a damaged entry must not accuse an intact page.
  sum &= PageSums::kSumMask;
  return sum | (sum ^ sum >> 16 ^ sum >> 32 ^ page ^ 0xa5c3) << 48;
}

}  // namespace

PageSums::PageSums(kj::StringPtr path, bool readOnly, uint64_t pagesMax)
    : readOnly_(readOnly),
      mapBytes_(kSumsHeaderBytes + 8 * pagesMax),
      file_(open(path.cStr(), O_CLOEXEC | (readOnly ? O_RDONLY : O_RDWR | O_CREAT), 0600)) {
  void* map = mmap(nullptr, mapBytes_, PROT_READ, MAP_SHARED, file_, 0);
  if (map == MAP_FAILED) return;
  madvise(map, mapBytes_, MADV_RANDOM);
  map_ = static_cast<const kj::byte*>(map);
  usable_ = true;
}

PageSums::~PageSums() {
  if (map_ != nullptr) munmap(const_cast<kj::byte*>(map_), mapBytes_);
}

std::optional<uint64_t> PageSums::get(uint64_t page) const {
  if (!usable_) return std::nullopt;
  uint64_t entry = 0;
  runGuarded([&]() { entry = load<uint64_t>(map_ + kSumsHeaderBytes + 8 * page); });
  if (entry == 0 || entry != entryOf(page, entry)) return std::nullopt;
  return entry & kSumMask;
}

bool PageSums::write(uint64_t offset, const void* data, size_t bytes) {
  return !readOnly_ && usable_ &&
         pwrite(file_, data, bytes, static_cast<off_t>(offset)) == static_cast<ssize_t>(bytes);
}

void PageSums::add(uint64_t page, uint64_t sum) {
  auto entry = entryOf(page, sum);
  write(kSumsHeaderBytes + 8 * page, &entry, sizeof entry);
}

void PageSums::replace(uint64_t page, uint64_t sum) {
  auto entry = entryOf(page, sum);
  // On a full disk there may be no room for an entry; then there is no old one either.
  if (!write(kSumsHeaderBytes + 8 * page, &entry, sizeof entry) && (errno == EIO || get(page)))
    forget();
}

std::optional<PageSums::Position> PageSums::position() const {
  SumsHeader header{};
  bool intact = pread(file_, &header, sizeof header, 0) == sizeof header &&
                header.magic == kSumsMagic && header.sum == header.rightSum();
  return intact ? std::optional(header.position) : std::nullopt;
}

void PageSums::setPosition(Position position) {
  if (readOnly_ || !usable_) return;
  if (fdatasync(file_) != 0) forget();
  // Not synced: a position that lags is caught up, or the sums are forgotten.
  SumsHeader header{kSumsMagic, position, 0};
  header.sum = header.rightSum();
  write(0, &header, sizeof header);
}

void PageSums::forget() {
  if (readOnly_ || ftruncate(file_, 0) != 0 || fdatasync(file_) != 0) usable_ = false;
}

}  // namespace dfs::lmdb
