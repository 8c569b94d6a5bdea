#pragma once
// The file `data.sums`: a checksum for each page of the LMDB file beside it, and the transaction up to which they are complete.
// Kept apart from the pages, they also expose a page that is intact but old.
//
// PERSISTED, format 1 (common/README.md). Thread: any, for different pages; setPosition() and forget() from one.
// Invariant: nothing here fails. What cannot be read, or is damaged, is unknown; what cannot be written makes everything unknown.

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

  std::optional<uint64_t> get(uint64_t page) const;  // the bits of kSumMask
  void add(uint64_t page, uint64_t sum);             // of a page whose sum is unknown
  void replace(uint64_t page, uint64_t sum);         // of one that was written anew

  std::optional<Position> position() const;
  void setPosition(Position position);  // syncs the sums first
  void forget();                        // durably: all sums and the position

 private:
  bool write(uint64_t offset, const void* data, size_t bytes);

  const bool readOnly_;
  const size_t mapBytes_;
  kj::AutoCloseFd file_;
  const kj::byte* map_ = nullptr;
  std::atomic<bool> usable_ = false;
};

}  // namespace dfs::lmdb
