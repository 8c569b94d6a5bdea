#pragma once
// The file `data.sums` has a checksum for each page of the LMDB file beside it, and names the
// transaction up to which the checksums are complete. Since they are kept apart from the pages,
// they also expose a page that is intact but old.
//
// PERSISTED, format 1 (common/README.md).
// Thread: any, for different pages. Only one thread may call setPosition() and forget().
// Invariant: no method fails. A checksum that is unreadable or damaged is unknown. If a checksum
// cannot be replaced, all of them become unknown.

#include <kj/io.h>
#include <kj/string.h>

#include <atomic>
#include <optional>

namespace dfs::lmdb {

class PageSums {
 public:
  struct Position {
    uint64_t txn;
    uint64_t metaSum;
    uint64_t previousMetaSum;
  };
  static constexpr uint64_t kSumMask = (uint64_t(1) << 48) - 1;

  PageSums(kj::StringPtr path, bool readOnly, uint64_t pagesMax);
  ~PageSums();
  KJ_DISALLOW_COPY(PageSums);

  std::optional<uint64_t> get(uint64_t page) const;  // Returns only the bits in kSumMask.
  void add(uint64_t page, uint64_t sum);
  // Records the checksum of a page that had no known checksum.

  void replace(uint64_t page, uint64_t sum);  // Records the checksum of a page that was rewritten.

  std::optional<Position> position() const;
  void setPosition(Position position);  // Syncs the checksums first.
  void forget();                        // Durably discards all checksums and the position.

 private:
  bool write(uint64_t offset, const void* data, size_t bytes);

  const bool readOnly_;
  const size_t mapBytes_;
  kj::AutoCloseFd file_;
  const kj::byte* map_ = nullptr;
  std::atomic<bool> usable_ = false;
};

}  // namespace dfs::lmdb
