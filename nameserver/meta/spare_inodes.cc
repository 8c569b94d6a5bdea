#include "nameserver/meta/spare_inodes.h"

#include "nameserver/meta/access.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/keys.h"
#include "nameserver/meta/records.h"

#include <optional>
#include <vector>

namespace dfs::meta {
namespace {

std::optional<MachineId> restrictedMachineOf(Store& store, SessionId session) {
  if (!store.supports(Feature::RESTRICTED_WRITE_BEHIND)) return std::nullopt;
  auto record = store.find<SessionRecord>(Table::SESSION, key(session.value));
  if (!record || !record->machine) return std::nullopt;
  auto machine = AccessTables(store).machine(record->machine);
  if (!machine || machine->role != Role::RESTRICTED) return std::nullopt;
  return record->machine;
}

Key<4> spareKey(const MachineId& machine, uint64_t last) {
  return key(MetaKey::SPARE_INODES, machine.high, machine.low, last);
}

// The last number of the range that holds it; 0: none does.
uint64_t spareRangeOf(Store& store, const MachineId& machine, InodeId ino) {
  auto at = store.from(Table::META, spareKey(machine, ino.value));
  bool holds = hasPrefix(*at, key(MetaKey::SPARE_INODES, machine.high, machine.low)) &&
               decodeNumber(at->value()) <= ino.value;
  return holds ? keyNumber(at->key(), 3) : 0;
}

void dropLowestSpareRanges(Store& store, const MachineId& machine, size_t kept) {
  std::vector<uint64_t> lasts;
  auto prefix = key(MetaKey::SPARE_INODES, machine.high, machine.low);
  for (auto at = store.from(Table::META, prefix); hasPrefix(*at, prefix); at->next())
    lasts.push_back(keyNumber(at->key(), 3));
  for (size_t i = 0; i + kept < lasts.size(); ++i)
    store.erase(Table::META, spareKey(machine, lasts[i]));
}

}  // namespace

void keepSpareInodes(Store& store, SessionId session) {
  auto machine = restrictedMachineOf(store, session);
  // A revocation is committed first, and ends the sessions afterwards.
  if (!machine || AccessTables(store).machine(*machine).value().revoked) return;
  std::vector<uint64_t> lasts;
  auto prefix = key(session.value, RangeKind::INODES);
  for (auto at = store.from(Table::OWNED, prefix);
       hasPrefix(*at, prefix) && lasts.size() < kSpareRangesPerMachineMax; at->next())
    lasts.push_back(keyNumber(at->key(), 2));
  for (auto last : lasts) {
    auto range = store.read<RangeRecord>(Table::INODE_RANGE, key(last));
    store.put(Table::META, spareKey(*machine, last), encodeNumber(range.first));
  }
  dropLowestSpareRanges(store, *machine, kSpareRangesPerMachineMax);
}

void dropSpareInodes(Store& store, const MachineId& machine) {
  dropLowestSpareRanges(store, machine, 0);
}

bool mayReplayInode(Store& store, SessionId session, InodeId ino) {
  auto machine = restrictedMachineOf(store, session);
  return !machine || spareRangeOf(store, *machine, ino) != 0;
}

void spendSpareInode(Store& store, SessionId session, InodeId ino) {
  auto machine = restrictedMachineOf(store, session);
  if (!machine) return;
  auto last = spareRangeOf(store, *machine, ino);
  if (last == ino.value) {
    store.erase(Table::META, spareKey(*machine, last));
  } else if (last != 0) {
    store.put(Table::META, spareKey(*machine, last), encodeNumber(ino.value + 1));
  }
}

}  // namespace dfs::meta
