#pragma once
// Directories' names in S3's order. The name server lists them in hash order, so each is read whole.
// Large ones are cached for later pages.
//
// Thread: the loop's. Owner: the protocol; it outlives its promises. Errors: refusals.
// Invariant: a listing gets names that were read after it began, or that are known to be current.

#include "tools/gateway/routes/call.h"

#include <memory>

namespace dfs::gateway::s3 {

inline constexpr size_t kUncachedEntriesMax = 10'000;
inline constexpr size_t kSortedBytesMax = 256U << 20;  // of one directory, and of the cache

class SortedNames {
  // Of files, links and directories. A directory's ends in "/".
 public:
  void add(const std::string& name, schema::Kind kind);  // 400 above kSortedBytesMax
  void sort();

  size_t size() const { return starts_.size(); }
  size_t bytes() const { return text_.size() + starts_.size() * sizeof(uint32_t); }
  std::string_view operator[](size_t index) const { return &text_[starts_[index]]; }
  size_t firstFrom(std::string_view name) const;
  size_t firstAfterAllWith(std::string_view prefix) const;

  uint64_t serial = 0;  // orders the beginnings of all reads

 private:
  std::string text_;  // each name ends in NUL
  std::vector<uint32_t> starts_;
};

class SortedDirectories {
 public:
  explicit SortedDirectories(Clock& clock) : clock_(clock) {}

  using Shared = std::shared_ptr<const SortedNames>;
  Task<Outcome<Shared>> of(Call& call, HeldInode directory, std::string ticket);
  // ticket: of the listing that this page continues; may be empty. Errors as of DirectoryReader.
  void grant(InodeId directory, uint64_t serial, const std::string& ticket);
  // A page with that ticket may use the names of that read, or of a later one, for a minute.

 private:
  struct Cached {
    Attr attr;  // before it was read
    Shared names;
    std::map<std::string, uint64_t> tickets = {};  // with the bootMs of their grant
    uint64_t usedMs = 0;
  };

  Shared find(const Attr& directory, const std::string& ticket);
  void store(const Attr& directory, const Shared& names);

  Clock& clock_;
  std::map<InodeId, Cached> cache_;
  uint64_t reads_ = 0;
};

}  // namespace dfs::gateway::s3
