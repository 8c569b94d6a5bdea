#pragma once
// The pages of an LMDB file. A page is verified at every access, by its checksum in PageSums. If
// that is unknown, the page's structure is checked instead, and its checksum is recorded.
//
// Thread: any. Owner: the LMDB backing. All functions call throwDamaged() for data that is wrong or
// unreadable.

#include "common/storage/lmdb_format.h"
#include "common/storage/page_sums.h"

namespace dfs::lmdb {

enum class Age : uint8_t { OLD, JUST_WRITTEN };
// With JUST_WRITTEN, the recorded checksum is that of the page's earlier contents.

class File {
 public:
  File(kj::StringPtr directory, kj::StringPtr name, bool readOnly);
  // `name` is the directory's name in error messages. Unless `readOnly` is set, this creates an
  // empty file if there is none.

  ~File();
  KJ_DISALLOW_COPY(File);

  struct Metas {
    Meta newest;
    Meta previous;
  };
  Metas readMetas() const;
  // Also checks that the file is as long as the meta pages say.

  Page page(const Tree& tree, uint64_t number, unsigned height, Age age = Age::OLD,
            kj::byte* copy = nullptr);
  // A leaf has height 1. If `copy` is given, it must have pageBytes() bytes, and the result points
  // there instead of into the mapping.

  Bytes value(const Tree& tree, Node node, Age age = Age::OLD);

  [[noreturn]] void damaged(kj::StringPtr problem) const;
  [[noreturn]] void damaged(uint64_t page, kj::StringPtr problem) const;

  uint64_t fileBytes() const;
  size_t mapBytes() const { return map_.size(); }
  // The address space had room for a second mapping of this size.

  size_t pageBytes() const { return pageBytes_; }
  void setPageBytes(size_t bytes) { pageBytes_ = bytes; }
  // Call this before the first page is read.

  PageSums& sums() { return sums_; }

 private:
  Bytes mapped(const Tree& tree, uint64_t number, size_t bytes) const;
  template <typename Check>
  void verify(uint64_t number, Bytes bytes, Age age, Check isWellFormedPage);

  const kj::String name_;
  const kj::AutoCloseFd file_;
  const Bytes map_;
  PageSums sums_;
  size_t pageBytes_ = 0;
};

}  // namespace dfs::lmdb
