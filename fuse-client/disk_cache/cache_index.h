#pragma once
// The segments of a disk cache in the order of their use, and where each cached range of a block
// lies.
//
// Thread: the loop's. Owner: DiskCache. A Segment stays at its address until it is removed.
// Invariant: the extents of a block begin at unit boundaries, and no unit is in two of them.

#include "fuse-client/disk_cache/segment_format.h"
#include "fuse-client/vfs/cache_disk.h"

#include <list>
#include <map>
#include <unordered_map>

namespace dfs::disk_cache {

struct Segment {
  SegmentName name;
  std::string file;      // name.text()
  uint32_t end = 0;      // The end of the segment's data, as far as this mount knows.
  uint32_t records = 1;  // The number of its records, as far as this mount knows.
  uint64_t lastUse = 0;
  // A value of CacheIndex::now(), or zero if the segment is from before this mount and has not been
  // used since.

  uint32_t usedSec = 0;              // The Unix time of the last use.
  uint32_t savedSec = 0;             // The time of the last use that is saved in the first record.
  std::vector<BlockId> blocks = {};  // The blocks that may have extents in this segment.

  uint32_t dataBytes() const { return end - name.indexBytes(); }
};

class CacheIndex {
 public:
  using Segments = std::list<Segment>;  // the least recently used first

  Segment& add(const SegmentName& name);  // Adds the segment as the most recently used.
  void rename(Segment& segment, const SegmentName& name);
  void remove(Segment& segment);
  Segment* find(const std::string& file);
  Segments& segments() { return segments_; }
  void use(Segment& segment, uint32_t nowSec);
  void sortByUsedSec();
  uint64_t now() { return ++uses_; }

  void insert(BlockRange range, Segment& segment, uint32_t position);
  CacheDisk::Read locate(BlockRange range, uint32_t nowSec);
  // Finds the cached parts of the range, and marks their segments as used.
  // REQUIRES, here and for insert(): the range begins at a unit boundary.

  size_t extentCount() const { return extents_.size(); }
  uint64_t capacity() const { return capacity_; }  // The total over all segments, in bytes.

 private:
  using Key = std::pair<BlockId, uint32_t>;  // A block and an offset in it.
  struct Extent {
    Segment* segment;
    uint32_t position, bytes;
  };
  using Extents = std::map<Key, Extent>;

  Extents::iterator firstEndingAfter(BlockId block, uint32_t offset);

  Segments segments_;
  std::unordered_map<std::string, Segments::iterator> byFile_;
  Extents extents_;
  uint64_t capacity_ = 0;
  uint64_t uses_ = 0;
};

}  // namespace dfs::disk_cache
