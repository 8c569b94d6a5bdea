#pragma once
// The segments of a disk cache in the order of their use, and where each cached range of a block lies.
//
// Thread: the loop's. Owner: DiskCache. A Segment stays at its address until it is removed.
// Invariant: the extents of a block begin at units, and no unit is in two of them.

#include "fuse-client/disk_cache/segment_format.h"
#include "fuse-client/vfs/cache_disk.h"

#include <list>
#include <map>
#include <unordered_map>

namespace dfs::disk_cache {

struct Segment {
  SegmentName name;
  std::string file;       // name.text()
  uint32_t end = 0;       // of its data, as far as this mount knows
  uint32_t records = 1;   // likewise
  uint64_t lastUse = 0;   // CacheIndex::now(); 0: it is from before this mount, and unused since
  uint32_t usedSec = 0;   // Unix time
  uint32_t savedSec = 0;  // what its first record says
  std::vector<BlockId> blocks = {};  // that may have extents here

  uint32_t dataBytes() const { return end - name.indexBytes(); }
};

class CacheIndex {
 public:
  using Segments = std::list<Segment>;  // the least recently used first

  Segment& add(const SegmentName& name);  // as the most recently used
  void rename(Segment& segment, const SegmentName& name);
  void remove(Segment& segment);
  Segment* find(const std::string& file);
  Segments& segments() { return segments_; }
  void use(Segment& segment, uint32_t nowSec);
  void sortByUsedSec();
  uint64_t now() { return ++uses_; }

  void insert(BlockRange range, Segment& segment, uint32_t position);
  CacheDisk::Read locate(BlockRange range, uint32_t nowSec);
  // Counts as a use. REQUIRES, for both: the range begins at a unit.

  size_t extentCount() const { return extents_.size(); }
  uint64_t capacity() const { return capacity_; }  // of all segments

 private:
  using Key = std::pair<BlockId, uint32_t>;  // with the offset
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
