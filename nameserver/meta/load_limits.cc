#include "nameserver/meta/load_limits.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"

#include <algorithm>
#include <tuple>

namespace dfs::meta {

std::vector<LoadLimit> loadLimitsAt(Store& store, Time now) {
  std::vector<LoadLimit> limits;
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::LOAD_LIMITS))) {
    for (Reader r(*value); !r.atEnd();) {
      LoadLimit one{r.u32(), r.text(), {r.u64(), r.u64(), r.u64()}, static_cast<int64_t>(r.u64())};
      if (!one.hasExpired(now)) limits.push_back(kj::mv(one));
    }
  }
  return limits;
}

Errno setLoadLimit(Store& store, const LoadLimit& limit, Time now) {
  if (!store.supports(Feature::LOAD_LIMITS)) return Errno::NOT_SUP;
  if (!limit.isValid()) return Errno::INVAL;
  auto limits = loadLimitsAt(store, now);
  std::erase_if(limits, [&limit](auto& other) { return other.hasSubjectOf(limit); });
  if (limit.hasRates()) limits.push_back(limit);
  if (limits.size() > kLoadLimitsMax) return Errno::OVERFLOW;
  if (limits.empty()) {
    store.eraseIfThere(Table::META, key(MetaKey::LOAD_LIMITS));
    return Errno::OK;
  }
  std::sort(limits.begin(), limits.end(), [](auto& a, auto& b) {
    return std::tie(a.uid, a.machine) < std::tie(b.uid, b.machine);
  });
  Writer w;
  for (auto& [uid, machine, perSec, untilSec] : limits) {
    w.u32(uid).text(machine).u64(perSec.operations).u64(perSec.bytesRead).u64(perSec.bytesWritten);
    w.u64(static_cast<uint64_t>(untilSec));
  }
  store.put(Table::META, key(MetaKey::LOAD_LIMITS), w.done());
  return Errno::OK;
}

}  // namespace dfs::meta
