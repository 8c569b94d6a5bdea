#include "nameserver/meta/safety_records.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"

#include <set>

namespace dfs::meta {

Protection agreedProtection(Store& store) {
  Protection agreed;
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::PROTECTION))) {
    for (Reader r(*value); !r.atEnd();) {
      Redundancy redundancy{r.u8(), {r.u8(), r.u8()}};
      agreed[redundancy] = {r.u8(), r.u8()};
    }
  }
  return agreed;
}

Errno applySetProtection(Store& store, capnp::List<schema::Protection>::Reader list) {
  if (!store.supports(Feature::SAFETY_RECORDS)) return Errno::NOT_SUP;
  std::set<Redundancy> seen;
  Writer w;
  for (auto entry : list) {
    Redundancy one{entry.getReplicas(), dfs::fromWire(entry.getCode())};
    bool isValid = one.replicas == 0 ? one.code.isValid()
                                     : one.replicas <= kReplicasMax && one.code == ErasureCode();
    if (!isValid || !seen.insert(one).second) return Errno::INVAL;
    w.u8(one.replicas).u8(one.code.data).u8(one.code.parity);
    w.u8(entry.getHostFailures()).u8(entry.getZoneFailures());
  }
  store.put(Table::META, key(MetaKey::PROTECTION), w.done());
  return Errno::OK;
}

ScanFindings scanFindings(Store& store) {
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::FINDINGS))) {
    Reader r(*value);
    return r.endWith(ScanFindings{r.u8() != 0, r.u8() != 0});
  }
  return {};
}

Errno applySetFindings(Store& store, schema::Findings::Reader findings) {
  if (!store.supports(Feature::SAFETY_RECORDS)) return Errno::NOT_SUP;
  Writer w;
  w.u8(findings.getHasDamagedFiles() ? 1 : 0).u8(findings.getHasUnderReplicatedFiles() ? 1 : 0);
  store.put(Table::META, key(MetaKey::FINDINGS), w.done());
  return Errno::OK;
}

}  // namespace dfs::meta
