#include "nameserver/meta/quotas/usage.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/history/past.h"
#include "nameserver/meta/record_bytes.h"

#include <map>

namespace dfs::meta {
namespace {

constexpr uint32_t kInodesPerCount = 2048;
constexpr uint64_t kScanComplete = UINT64_MAX;
constexpr Totals kOneHardLink{{}, 1};
constexpr uint8_t kTotalsWithExtras = 2;
constexpr uint64_t kFreeTargetBytes = 128;  // kNameCostBytes covers these
constexpr uint32_t kSmallRowBytes = 4096;   // the byte limit bounds the number of larger rows

struct Extras {
  uint64_t attributeBytes = 0;
  uint64_t smallRows = 0;  // without those from before format 8

  uint64_t bytes() const { return attributeBytes + smallRows * kRowCostBytes; }
};

Extras extrasOf(Store& store, InodeId ino) {
  KJ_IF_MAYBE(value, store.get(Table::USAGE, key(UsageKey::EXTRAS, ino.value))) {
    Reader r(*value);
    return r.endWith(Extras{r.u64(), r.u64()});
  }
  return {};
}

uint64_t scanPosition(Store& store) {
  return store.number(Table::USAGE, key(UsageKey::SCAN));
}

std::vector<InodeId> parentsOf(Store& store, InodeId ino, size_t max) {
  // One for each name.
  std::vector<InodeId> parents;
  auto prefix = key(ino.value);
  for (auto link = store.from(Table::LINK, prefix);
       parents.size() < max && hasPrefix(*link, prefix); link->next())
    parents.emplace_back(keyNumber(link->key(), 1));
  return parents;
}

Totals ownTotals(Store& store, const Inode& inode) {
  return {{inode.allocated, 1}, 0, extraBytesOf(store, inode.ino)};
}

void addUpwards(Store& store, InodeId directory, const Totals& change) {
  if (change == Totals()) return;
  // By names, not by Inode::parent: in an exchange a directory has none for a moment, and brings
  // its totals along afterwards.
  for (; directory; directory = countedIn(store, directory)) {
    auto sum = totalsOf(store, directory) + change;
    auto k = key(UsageKey::TOTALS, directory.value);
    if (sum == Totals()) {
      store.erase(Table::USAGE, k);
    } else {
      store.put(Table::USAGE, k, sum.encode());
    }
    if (directory == kRootInode) return;
  }
}

void putExtras(Store& store, InodeId ino, const Extras& extras) {
  auto change = extras.bytes() - extraBytesOf(store, ino);
  if (change == 0 || !store.supports(Feature::METADATA_QUOTAS)) return;
  auto k = key(UsageKey::EXTRAS, ino.value);
  if (extras.bytes() == 0) {
    store.erase(Table::USAGE, k);
  } else {
    store.put(Table::USAGE, k, Writer().u64(extras.attributeBytes).u64(extras.smallRows).done());
  }
  if (ino.value < scanPosition(store)) addUpwards(store, countedIn(store, ino), {{}, 0, change});
}

void scanExtras(Store& store) {
  auto first = kj::max(store.number(Table::USAGE, key(UsageKey::EXTRAS_SCAN)), kRootInode.value);
  auto inos = store.keysAbove(Table::INODE, first - 1, kInodesPerCount);
  for (auto number : inos) countAttributes(store, InodeId(number));
  auto next = inos.size() < kInodesPerCount ? kScanComplete : inos.back() + 1;
  store.put(Table::USAGE, key(UsageKey::EXTRAS_SCAN), encodeNumber(next));
}

}  // namespace

RecordBytes Totals::encode() const {
  Writer w(extraBytes == 0 ? kVersion : kTotalsWithExtras);
  w.u64(usage.bytes).u64(usage.inodes).u64(hardLinks);
  if (extraBytes != 0) w.u64(extraBytes);
  return w.done();
}

Totals Totals::decode(Bytes value) {
  Reader r(value, kTotalsWithExtras);
  Totals totals{{r.u64(), r.u64()}, r.u64()};
  if (value[0] == kTotalsWithExtras) totals.extraBytes = r.u64();
  r.end();
  return totals;
}

UsageState usageState(Store& store) {
  auto position = scanPosition(store);
  if (position == 0) return UsageState::OFF;
  return position == kScanComplete ? UsageState::COMPLETE : UsageState::COUNTING;
}

bool isCounting(Store& store) {
  auto extras = store.number(Table::USAGE, key(UsageKey::EXTRAS_SCAN));
  return usageState(store) == UsageState::COUNTING || (extras != 0 && extras != kScanComplete);
}

void countUsage(Store& store) {
  if (store.supports(Feature::METADATA_QUOTAS)) scanExtras(store);
  auto first = kj::max(scanPosition(store), kRootInode.value);
  auto inos = store.keysAbove(Table::INODE, first - 1, kInodesPerCount);
  auto next = inos.size() < kInodesPerCount ? kScanComplete : inos.back() + 1;
  std::map<InodeId, Totals> found;
  size_t names = 0;
  for (auto number : inos) {
    if (names >= kInodesPerCount) {
      next = number;
      break;
    }
    auto parents = parentsOf(store, InodeId(number), SIZE_MAX);
    names += parents.size();
    if (parents.empty()) continue;
    found[parents[0]] = found[parents[0]] + ownTotals(store, heldInode(store, InodeId(number)));
    for (auto parent : parents) found[parent].hardLinks += parents.size() > 1;
  }
  for (auto& [directory, totals] : found) addUpwards(store, directory, totals);
  store.put(Table::USAGE, key(UsageKey::SCAN), encodeNumber(next));
}

Totals totalsOf(Store& store, InodeId directory) {
  return store.read<Totals>(Table::USAGE, key(UsageKey::TOTALS, directory.value));
}

Totals shareOfName(Store& store, InodeId ino, InodeId parent, uint64_t cookie) {
  auto share = totalsOf(store, ino);
  if (ino.value >= scanPosition(store)) return share;
  if (hasPrefix(*store.from(Table::LINK, key(ino.value)), key(ino.value, parent.value, cookie)))
    share = share + ownTotals(store, heldInode(store, ino));
  return parentsOf(store, ino, 2).size() > 1 ? share + kOneHardLink : share;
}

InodeId countedIn(Store& store, InodeId ino) {
  return store.firstParent(ino);
}

void countName(Store& store, InodeId ino, InodeId parent, bool added) {
  auto add = [&](InodeId directory, const Totals& change) {
    addUpwards(store, directory, added ? change : -change);
  };
  if (ino.value >= scanPosition(store)) return add(parent, totalsOf(store, ino));
  auto inode = heldInode(store, ino);
  auto own = ownTotals(store, inode);
  std::vector<InodeId> others;
  if (!inode.directory() && inode.nlink > 1) others = parentsOf(store, ino, 2);
  if (others.empty()) return add(parent, own + totalsOf(store, ino));
  auto takenOver = parent < others[0] ? own : Totals();
  add(parent, kOneHardLink + takenOver);
  add(others[0], (others.size() == 1 ? kOneHardLink : Totals()) + -takenOver);
}

void countGrowth(Store& store, const Inode& inode) {
  if (inode.kind != Kind::FILE || inode.ino.value >= scanPosition(store)) return;
  KJ_IF_MAYBE(old, store.anyInode(inode.ino)) {
    if (old->allocated == inode.allocated) return;
    if (auto directory = countedIn(store, inode.ino))
      addUpwards(store, directory, {{inode.allocated - old->allocated, 0}});
  }
}

uint64_t extraBytesOf(Store& store, InodeId ino) {
  return extrasOf(store, ino).bytes();
}

void countAttributes(Store& store, InodeId ino) {
  auto sums = store.xattrSums(ino);
  uint64_t targetBytes = store.anyInode(ino).orDefault(Inode()).target.size();
  auto extras = extrasOf(store, ino);
  extras.attributeBytes = sums.bytes + sums.count * kXattrCostBytes +
                          (targetBytes > kFreeTargetBytes ? targetBytes : 0);
  putExtras(store, ino, extras);
}

void countRow(Store& store, InodeId ino, uint64_t index, uint32_t end) {
  if (index == 0) return;  // kNameCostBytes covers it
  auto isSmall = [](uint32_t bytes) { return bytes != 0 && bytes < kSmallRowBytes; };
  if (isSmall(end) == isSmall(store.row(ino, index).orDefault(RowRecord()).end)) return;
  auto extras = extrasOf(store, ino);
  if (isSmall(end)) {
    ++extras.smallRows;
  } else if (extras.smallRows != 0) {
    --extras.smallRows;
  }
  putExtras(store, ino, extras);
}

}  // namespace dfs::meta
