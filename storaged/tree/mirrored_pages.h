#pragma once
// Two files with the same pages of 4 KiB. Every reference to a page includes the page's checksum,
// so a page that is corrupted, zeroed, stale or unreadable in one file is detected, and is read
// from the other file. README.md describes the on-disk format.
//
// Thread: the loop's. Owner: BTree, which decides which pages are free, and runs one writing call
// at a time.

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
  uint32_t page = 0;  // Zero means that there is no page.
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

  Task<Errno> create();  // Creates two empty files, replacing any existing ones.
  Task<std::optional<Superblock>> open();
  // Returns the newest intact superblock, if any. Throws if neither file can be opened, or if one
  // cannot be opened and the other has no intact superblock.

  Task<std::optional<Blob>> read(PageRef first);
  // Returns the blob that begins at `first`, or null if one of its pages is bad in both files.

  std::optional<Blob> readNow(PageRef first);  // Works like read(), but blocks the event loop.
  std::optional<PageRef> takeSuspect();
  // Removes and returns one of the pages that reads have found bad in the first file.

  Task<void> repair(PageRef ref);  // Reads both copies from the disk, and replaces a bad one.
  Task<void> repair(const Blob& intact);
  // Repairs all pages of the blob, even those that are bad in both files.
  // REQUIRES: the pages are in use, and `intact` outlives the call.
  Task<void> repairSuperblock(Superblock current);

  std::vector<PageRef> stage(const std::string& bytes, const std::vector<uint32_t>& pages);
  // Queues `bytes` for flush() to write to `pages`, and returns references to these pages. There
  // must be enough of them to hold the bytes.
  size_t stagedPages() const { return staged_.size(); }
  Task<Errno> flush();
  // Writes the staged pages. Fails with NO_SPACE or IO, and then discards the unwritten ones.

  Task<Errno> sync();
  Task<Errno> writeSuperblock(Superblock next);  // Writes and syncs both files.
  Task<void> resize(uint32_t pages, uint32_t sparePages);
  // Keeps about `sparePages` allocated beyond the first `pages` pages, as far as the disk allows.
  bool isShorterThan(uint32_t pages);

 private:
  using Page = kj::Array<kj::byte>;
  Task<Page> readCopy(size_t copy, uint32_t page, bool fromDisk);
  // Returns zeros in place of bytes that cannot be read.

  Task<void> replaceCopy(size_t copy, uint32_t page, Bytes good,
                         const char* source = "the other copy");
  Task<Errno> writeBoth(uint32_t page, Bytes bytes);
  void suspect(PageRef ref);

  Disk& disk_;
  DamageListener& listener_;
  std::array<kj::Own<DiskFile>, 2> files_;
  std::optional<size_t> unusableCopy_;  // The index of the file that could not be opened.
  std::map<uint32_t, std::string> staged_;
  std::vector<PageRef> suspects_;
  uint32_t unsyncedWrites_ = 0;
};

}  // namespace dfs::block
