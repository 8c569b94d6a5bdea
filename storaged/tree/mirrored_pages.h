#pragma once
// Two files with the same pages of 4 KiB. Whoever refers to a page knows its checksum, so a page that is flipped, zeroed, stale or
// unreadable in one file is recognised, and taken from the other. Persisted: README.md.
//
// Thread: the loop's. Owner: BTree, which decides what is free, and runs one writing call at a time.

#include "common/async/task.h"
#include "common/base/env.h"
#include "storaged/tree/damage_listener.h"

#include <array>
#include <map>
#include <optional>
#include <vector>

namespace dfs::block {

inline constexpr uint32_t kPageBytes = 4096;
inline constexpr uint32_t kPagePayloadBytes = kPageBytes - 14;
inline constexpr uint32_t kSuperblockPages = 2;
inline constexpr std::array<const char*, 2> kTreeFiles{"index/tree-a", "index/tree-b"};

struct PageRef {
  uint32_t page = 0;  // 0: none
  uint64_t checksum = 0;
  auto operator<=>(const PageRef&) const = default;
};

struct Blob {
  // Bytes in a list of pages, each of which refers to the next.
  std::string bytes;
  std::vector<PageRef> pages;
};

struct Superblock {
  uint64_t generation = 0;
  PageRef root;
  PageRef usedPages;
};

class MirroredPages {
 public:
  MirroredPages(Disk& disk, DamageListener& listener) : disk_(disk), listener_(listener) {}
  KJ_DISALLOW_COPY(MirroredPages);

  Task<Errno> create();                    // empty ones, in place of any that are there
  Task<std::optional<Superblock>> open();  // the newest. Throws if neither file can be opened

  Task<std::optional<Blob>> read(PageRef first);  // null: a page is bad in both files
  std::optional<Blob> readNow(PageRef first);     // the loop waits for the disk
  std::optional<PageRef> takeSuspect();  // a page that a read has found bad in the first file
  Task<void> repair(PageRef ref);        // reads both copies from the disk, and replaces a bad one
  Task<void> repair(const Blob& intact);
  // The same for all its pages, also those that are bad in both files. REQUIRES: they are in use; it outlives the call.
  Task<void> repairSuperblock(Superblock current);

  std::vector<PageRef> stage(const std::string& bytes, const std::vector<uint32_t>& pages);
  // To be written to these pages, of which there must be enough.
  size_t stagedPages() const { return staged_.size(); }
  Task<Errno> flush();  // writes what is staged, or forgets it. NO_SPACE, IO
  Task<Errno> sync();
  Task<Errno> writeSuperblock(Superblock next);  // durably
  Task<void> resize(uint32_t pages, uint32_t sparePages);
  // Keeps about so much space allocated beyond the last page in use, as far as the disk allows.
  bool isShorterThan(uint32_t pages);

 private:
  using Page = kj::Array<kj::byte>;
  Task<Page> readCopy(size_t copy, uint32_t page, bool fromDisk);  // zeros where that fails
  Task<void> replaceCopy(size_t copy, uint32_t page, Bytes good,
                         const char* source = "the other copy");
  Task<Errno> writeBoth(uint32_t page, Bytes bytes);
  void suspect(PageRef ref);

  Disk& disk_;
  DamageListener& listener_;
  std::array<kj::Own<DiskFile>, 2> files_;
  std::optional<size_t> unusableCopy_;  // it could not be opened
  std::map<uint32_t, std::string> staged_;
  std::vector<PageRef> suspects_;
  uint32_t unsyncedWrites_ = 0;
};

}  // namespace dfs::block
