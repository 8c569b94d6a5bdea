#pragma once
// The pages of an LMDB file, each verified whenever it is asked for: by its sum in PageSums or, where that is unknown, by its form.
// Then its sum is known from there on.
//
// Thread: any. Owner: the LMDB backing. All functions throw as throwDamaged() for what is wrong or unreadable.

#include "common/storage/lmdb_format.h"
#include "common/storage/page_sums.h"

namespace dfs::lmdb {

enum class Age : uint8_t {
  OLD,
  JUST_WRITTEN
};  // the latter: the recorded sum is of an earlier page

class File {
 public:
  File(kj::StringPtr directory, kj::StringPtr name, bool readOnly);
  // name: of the directory, for sentences. Unless readOnly, it makes an empty file if there is none.
  ~File();
  KJ_DISALLOW_COPY(File);

  struct Metas {
    Meta newest;
    Meta previous;
  };
  Metas readMetas() const;
  // Also checks that the file is as long as they say.

  Page page(const Tree& tree, uint64_t number, unsigned height, Age age = Age::OLD,
            kj::byte* copy = nullptr);
  // height 1: a leaf. With `copy`, of pageBytes(), the result lies there instead of in the mapping.
  Bytes value(const Tree& tree, Node node, Age age = Age::OLD);

  [[noreturn]] void damaged(kj::StringPtr problem) const;
  [[noreturn]] void damaged(uint64_t page, kj::StringPtr problem) const;

  uint64_t fileBytes() const;
  size_t mapBytes() const { return map_.size(); }  // a second mapping of this size had room
  size_t pageBytes() const { return pageBytes_; }
  void setPageBytes(size_t bytes) { pageBytes_ = bytes; }  // before the first page is read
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
