#include "fuse-client/ops/entry_changes.h"

#include "common/posix/file_time.h"

namespace dfs {

void advancePast(ClusterClock& clock, const Applied& applied) {
  // The clock lags, and a write that follows the end of a name must get a later time (P6).
  KJ_IF_MAYBE(answer, applied.response) {
    auto changed = fromWire(answer->getParent().getCtime());
    clock.seenChange(laterThan(changed, changed));
  }
}

void noteLinks(FileTable& files, const Applied& applied) {
  KJ_IF_MAYBE(response, applied.response) {
    KJ_IF_MAYBE(file, files.find(InodeId(response->getAttr().getIno()))) {
      file->setLinks(response->getAttr().getNlink());
      files.record(*file);
    }
  }
}

}  // namespace dfs
