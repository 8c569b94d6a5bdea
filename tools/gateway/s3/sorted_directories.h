#pragma once
// Gives the names in a directory in S3's order. The name server lists names in hash order, so each
// directory is read whole. Large directories are cached for later pages.
//
// Thread: the loop's. Owner: the protocol. The object outlives its promises.
// Errors: thrown as a Refusal.
// Invariant: a listing gets names that were read after it began, or that are known to be current.

#include "tools/gateway/routes/call.h"

#include <memory>

namespace dfs::gateway::s3 {

inline constexpr size_t kUncachedEntriesMax = 10'000;
inline constexpr size_t kSortedBytesMax = 256U << 20;
// The limit both for one directory and for the whole cache.

class SortedNames {
  // The names of files, links and directories. The name of a directory ends in "/".
 public:
  void add(const std::string& name, schema::Kind kind);  // Refuses (400) above kSortedBytesMax.
  void sort();

  size_t size() const { return starts_.size(); }
  size_t bytes() const { return text_.size() + starts_.size() * sizeof(uint32_t); }
  std::string_view operator[](size_t index) const { return &text_[starts_[index]]; }
  size_t firstFrom(std::string_view name) const;
  size_t firstAfterAllWith(std::string_view prefix) const;

  uint64_t serial = 0;  // Numbers all reads of directories in the order in which they began.

 private:
  std::string text_;  // Each name ends in NUL.
  std::vector<uint32_t> starts_;
};

class SortedDirectories {
 public:
  explicit SortedDirectories(Clock& clock) : clock_(clock) {}

  using Shared = std::shared_ptr<const SortedNames>;
  Task<Outcome<Shared>> of(Call& call, HeldInode directory, std::string ticket);
  // `ticket` identifies the listing that this page continues, and may be empty. The errors are
  // those of DirectoryReader.

  void grant(InodeId directory, uint64_t serial, const std::string& ticket);
  // For a minute, lets a page with `ticket` use the names from the read `serial`, or from a later
  // read.

 private:
  struct Cached {
    Attr attr;  // The directory's attributes before it was read.
    Shared names;
    std::map<std::string, uint64_t> tickets = {};  // Each with the bootMs of its grant.
    uint64_t usedMs = 0;
  };

  Shared find(const Attr& directory, const std::string& ticket);
  void store(const Attr& directory, const Shared& names);

  Clock& clock_;
  std::map<InodeId, Cached> cache_;
  uint64_t reads_ = 0;
};

}  // namespace dfs::gateway::s3
