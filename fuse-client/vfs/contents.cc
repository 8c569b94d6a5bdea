#include "fuse-client/vfs/contents.h"

namespace dfs {

void Contents::take(schema::Attr::Reader attr) {
  publishedSize = attr.getSize();
  allocatedBase_ = attr.getAllocated();
  takeTimes(attr);
  dataDirty = false;
}

void Contents::takeTimes(schema::Attr::Reader attr) {
  mtime = publishedMtime = fromWire(attr.getMtime());
  mtimeSet = mtime > fromWire(attr.getCtime());
  mtimeDirty = false;
}

void Contents::written(uint64_t nowMs) {
  if (dirtySinceMs == 0) dirtySinceMs = nowMs;
  dataDirty = true;
}

void Contents::modified(const Time& at, uint64_t nowMs, bool append) {
  appendsOnly = append && appendsOnly.value_or(true);
  written(nowMs);
  mtime = at;
  mtimeDirty = true;
  mtimeSet = false;
}

void Contents::changed(schema::Attr::Reader attr) {
  takeTimes(attr);
  allocatedBase_ = attr.getAllocated();
  map.clearDelta();
}

void Contents::resized(uint64_t size) {
  map.resize(size);
  publishedSize = size;
  saved = false;
}

void Contents::putInto(Attr& attr) const {
  attr.mtime = mtime;
  if (!mtimeSet && attr.ctime < attr.mtime) attr.ctime = attr.mtime;
  attr.allocated = static_cast<uint64_t>(static_cast<int64_t>(allocatedBase_) + map.allocatedDelta());
}

}  // namespace dfs
