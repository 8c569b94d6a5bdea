#include "nameserver/meta/history/history_gaps.h"

#include "nameserver/meta/history/past.h"
#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

struct GapRecord {
  uint64_t end = 0, sequence = 0;

  RecordBytes encode() const { return Writer().u64(end).u64(sequence).done(); }
  static GapRecord decode(Bytes value) {
    Reader r(value);
    return r.endWith(GapRecord{r.u64(), r.u64()});
  }
};

uint64_t lastGapSequence(Store& store) {
  return store.number(Table::META, key(MetaKey::HISTORY_GAP, 0));
}

}  // namespace

uint64_t historyGapEnd(Store& store, InodeId directory) {
  if (lastGapSequence(store) == 0) return 0;
  GapRecord all;
  for (auto at : Ancestors(store, directory)) {
    auto one = store.read<GapRecord>(Table::META, key(MetaKey::HISTORY_GAP, at.value));
    if (one.sequence > all.sequence)
      all = {std::max(all.end, trusted(store.past(), one.end)), one.sequence};
    if (isEnforced(store, at)) break;
  }
  return all.end;
}

void recordHistoryGap(Store& store, InodeId directory, uint64_t end) {
  GapRecord gap{std::max(trusted(store.past(), end), historyGapEnd(store, directory)),
                lastGapSequence(store) + 1};
  store.put(Table::META, key(MetaKey::HISTORY_GAP, 0), encodeNumber(gap.sequence));
  store.put(Table::META, key(MetaKey::HISTORY_GAP, directory.value), gap.encode());
}

}  // namespace dfs::meta
