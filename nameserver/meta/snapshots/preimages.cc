#include "nameserver/meta/snapshots/preimages.h"

#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

constexpr uint32_t kPreimagesPerCollect = 1024;

struct Preimage {
  RecordId id;
  uint64_t snapshot;
  std::string value;  // empty: there was no such record

  Key<5> ownKey() const {
    return key(SnapshotKey::PREIMAGE, id.ino.value, id.table, id.second, ~snapshot);
  }
  Key<5> ownerKey() const {
    return key(SnapshotKey::OWNED, snapshot, id.ino.value, id.table, id.second);
  }
  std::optional<Key<5>> nameKey() const {
    if (id.table != Table::DIRENT || value.empty()) return std::nullopt;
    auto named = Dirent::decode(bytesOf(value)).ino;
    return key(SnapshotKey::FORMER_NAME, named.value, id.ino.value, id.second, ~snapshot);
  }
  std::optional<RowRecord> row() const {
    if (id.table != Table::ROW || value.empty()) return std::nullopt;
    return RowRecord::decode(bytesOf(value));
  }
  Key<4> blockKey(BlockId block) const {
    return key(block.value, id.ino.value, id.second, snapshot);
  }
};

bool hasOneNumber(Table table) {
  return table == Table::INODE || table == Table::TRIM;
}

bool isSeenBySnapshots(Table table) {
  return hasOneNumber(table) || table == Table::DIRENT || table == Table::ROW ||
         table == Table::XATTR;
}

RecordId recordIdAt(Bytes k, size_t first) {
  return {InodeId(keyNumber(k, first)), static_cast<Table>(keyNumber(k, first + 1)),
          keyNumber(k, first + 2)};
}

Key<4> preimagesOf(const RecordId& id) {
  return key(SnapshotKey::PREIMAGE, id.ino.value, id.table, id.second);
}

std::string currentValue(Store& store, const RecordId& id) {
  auto value = hasOneNumber(id.table) ? store.get(id.table, key(id.ino.value))
                                      : store.get(id.table, key(id.ino.value, id.second));
  return textOf(value.orDefault(Bytes()));
}

uint64_t newestPreimage(Store& store, const RecordId& id, uint64_t atMost = kNewest) {
  auto at = store.from(Table::SNAPSHOT, Preimage{id, atMost, {}}.ownKey());
  return hasPrefix(*at, preimagesOf(id)) ? ~keyNumber(at->key(), 4) : 0;
}

Preimage loadPreimage(Store& store, const RecordId& id, uint64_t snapshot) {
  Preimage preimage{id, snapshot, {}};
  Reader r(KJ_REQUIRE_NONNULL(store.get(Table::SNAPSHOT, preimage.ownKey()),
                              "a record of a snapshot is missing", id.ino, snapshot));
  preimage.value = r.longText();
  r.end();
  return preimage;
}

void addPreimage(Store& store, const Preimage& preimage) {
  store.put(Table::SNAPSHOT, preimage.ownKey(), Writer().longText(preimage.value).done());
  store.put(Table::SNAPSHOT, preimage.ownerKey(), encodeMark());
  if (auto k = preimage.nameKey()) store.put(Table::SNAPSHOT, *k, encodeMark());
  if (auto row = preimage.row()) {
    store.put(Table::BLOCK, preimage.blockKey(row->block), encodeNumber(row->end));
    addHeldBytes(store, preimage.snapshot, row->allocated());
  }
}

void erasePreimage(Store& store, const Preimage& preimage) {
  store.erase(Table::SNAPSHOT, preimage.ownKey());
  store.erase(Table::SNAPSHOT, preimage.ownerKey());
  if (auto k = preimage.nameKey()) store.erase(Table::SNAPSHOT, *k);
  if (auto row = preimage.row()) {
    store.erase(Table::BLOCK, preimage.blockKey(row->block));
    addHeldBytes(store, preimage.snapshot, -int64_t{row->allocated()});
  }
}

bool readsAlike(const Preimage& old, Bytes next) {
  auto before = old.row();
  if (!before || next.size() == 0) return bytesOf(old.value) == next;
  auto after = RowRecord::decode(next);
  after.shared = before->shared;
  return after.encode() == before->encode();
}

void noteManyNames(Store& store, InodeId ino) {
  // Before it gets another name. An inode never enters a snapshot that exists already, so the last
  // exact answer stays a bound.
  auto sums = snapshotSums(store);
  if (sums.count == 0 ||
      namesInSnapshots(store, ino, kNamesFollowedMax + 1).size() != kNamesFollowedMax)
    return;
  auto bound = Writer().u64(sums.lastId).u64(newestContaining(store, ino)).done();
  store.put(Table::SNAPSHOT, key(SnapshotKey::MANY_NAMES, ino.value), bound);
}

uint64_t guessContaining(Store& store, InodeId ino, uint64_t atMost) {
  auto newest = newestSnapshot(store, atMost);
  KJ_IF_MAYBE(bound, store.get(Table::SNAPSHOT, key(SnapshotKey::MANY_NAMES, ino.value))) {
    Reader r(*bound);
    auto lastId = r.u64(), exact = r.u64();
    if (newest <= lastId) return newestSnapshot(store, kj::min(atMost, exact));
  }
  return newest;
}

uint64_t searchUpwards(Store& store, InodeId start, uint64_t startAtMost) {
  // Without recursion: users choose the depth.
  struct Step {
    InodeId ino;
    uint64_t atMost, newest;
    std::vector<NameSpan> names;  // not followed yet
  };
  std::vector<Step> steps;
  auto& cache = store.snapshotCache();
  auto begin = [&](InodeId ino, uint64_t atMost) {
    // The guess also ends a cycle, which former names can form during collection.
    cache[{ino, atMost}] = guessContaining(store, ino, atMost);
    auto names = namesInSnapshots(store, ino, kNamesFollowedMax + 1);
    if (names.size() <= kNamesFollowedMax)
      steps.push_back({ino, atMost, newestSnapshotOn(store, ino, atMost), kj::mv(names)});
  };
  if (!cache.contains({start, startAtMost})) begin(start, startAtMost);
  while (!steps.empty()) {
    auto& step = steps.back();
    if (step.names.empty()) {
      cache[{step.ino, step.atMost}] = step.newest;
      steps.pop_back();
      continue;
    }
    auto name = step.names.back();
    auto upTo = kj::min(name.upTo, step.atMost);
    if (upTo > kj::max(name.after, step.newest)) {
      auto above = cache.find({name.directory, upTo});
      if (above == cache.end()) {
        begin(name.directory, upTo);
        continue;
      }
      if (above->second > name.after) step.newest = kj::max(step.newest, above->second);
    }
    step.names.pop_back();
  }
  return cache.at({start, startAtMost});
}

}  // namespace

// --- which snapshots contain an inode ---

std::vector<NameSpan> namesInSnapshots(Store& store, InodeId ino, size_t max) {
  std::vector<NameSpan> names;
  auto add = [&](uint64_t parent, uint64_t cookie, uint64_t upTo) {
    auto after = newestPreimage(store, {InodeId(parent), Table::DIRENT, cookie}, upTo - 1);
    names.push_back({InodeId(parent), cookie, after, upTo});
  };
  auto current = key(ino.value);
  for (auto at = store.from(Table::LINK, current); names.size() < max && hasPrefix(*at, current);
       at->next())
    add(keyNumber(at->key(), 1), keyNumber(at->key(), 2), kNewest);
  auto former = key(SnapshotKey::FORMER_NAME, ino.value);
  for (auto at = store.from(Table::SNAPSHOT, former); names.size() < max && hasPrefix(*at, former);
       at->next())
    add(keyNumber(at->key(), 2), keyNumber(at->key(), 3), ~keyNumber(at->key(), 4));
  return names;
}

uint64_t newestContaining(Store& store, InodeId ino, uint64_t atMost) {
  auto sums = snapshotSums(store);
  return sums.count == 0 ? 0 : searchUpwards(store, ino, kj::min(atMost, sums.lastId));
}

// --- reading ---

std::optional<std::string> recordIn(Store& store, uint64_t snapshot, const RecordId& id) {
  uint64_t least = 0;
  auto prefix = preimagesOf(id);
  for (auto at = store.from(Table::SNAPSHOT, prefix);
       hasPrefix(*at, prefix) && ~keyNumber(at->key(), 4) >= snapshot; at->next())
    least = ~keyNumber(at->key(), 4);
  auto value = least == 0 ? currentValue(store, id) : loadPreimage(store, id, least).value;
  return value.empty() ? std::nullopt : std::optional(kj::mv(value));
}

std::optional<uint64_t> nextRecord(Store& store, const RecordId& from) {
  std::optional<uint64_t> next;
  auto current = store.from(from.table, key(from.ino.value, from.second));
  if (hasPrefix(*current, key(from.ino.value))) next = keyNumber(current->key(), 1);
  auto old = store.from(Table::SNAPSHOT, preimagesOf(from));
  if (hasPrefix(*old, key(SnapshotKey::PREIMAGE, from.ino.value, from.table)))
    next = kj::min(next.value_or(UINT64_MAX), keyNumber(old->key(), 3));
  return next;
}

std::optional<RowRecord> ownedRow(Store& store, Bytes ownedKey) {
  auto id = recordIdAt(ownedKey, 2);
  return id.table == Table::ROW ? loadPreimage(store, id, keyNumber(ownedKey, 1)).row()
                                : std::nullopt;
}

bool hasInodeOrPreimage(Store& store, InodeId ino) {
  return store.has(Table::INODE, key(ino.value)) || newestPreimage(store, {ino, Table::INODE}) != 0;
}

std::vector<Dirent> formerEntries(Store& store, InodeId directory, const std::string& name) {
  std::vector<Dirent> entries;
  auto first = firstCookie(bytesOf(name));
  auto prefix = key(SnapshotKey::PREIMAGE, directory.value, Table::DIRENT);
  for (auto at = store.from(Table::SNAPSHOT, preimagesOf({directory, Table::DIRENT, first}));
       hasPrefix(*at, prefix) && keyNumber(at->key(), 3) < first + kTiebreaks; at->next()) {
    auto value = Reader(at->value()).longText();
    if (value.empty()) continue;
    if (auto entry = Dirent::decode(bytesOf(value)); entry.name == name)
      entries.push_back(kj::mv(entry));
  }
  return entries;
}

uint32_t preservedEnd(Store& store, BlockId block, InodeId ino, uint64_t index) {
  uint64_t end = 0;
  for (auto at = store.from(Table::BLOCK, key(block.value, ino.value, index, 0));
       hasPrefix(*at, key(block.value, ino.value, index)); at->next())
    end = kj::max(end, decodeNumber(at->value()));
  return static_cast<uint32_t>(end);
}

bool isInSnapshot(Store& store, InodeId ino, uint64_t index, BlockId block) {
  auto newest = newestContaining(store, ino);
  if (newest == 0) return false;
  return newestPreimage(store, {ino, Table::ROW, index}) < newest ||
         preservedEnd(store, block, ino, index) != 0;
}

// --- writing ---

void preserve(Store& store, Table table, Bytes k, const kj::Maybe<Bytes>& next) {
  if (table == Table::LINK && next != nullptr) noteManyNames(store, InodeId(keyNumber(k, 0)));
  if (!isSeenBySnapshots(table)) return;
  RecordId id{InodeId(keyNumber(k, 0)), table, hasOneNumber(table) ? 0 : keyNumber(k, 1)};
  auto snapshot = newestContaining(store, id.ino);
  if (table == Table::INODE && next == nullptr)
    store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::MANY_NAMES, id.ino.value));
  if (snapshot == 0) return;
  auto saved = newestPreimage(store, id);
  if (saved < snapshot) {
    Preimage old{id, snapshot, currentValue(store, id)};
    if (!readsAlike(old, next.orDefault(Bytes()))) addPreimage(store, old);
  } else if (next == nullptr) {
    // What came and went since leaves no trace.
    if (auto old = loadPreimage(store, id, saved); old.value.empty()) erasePreimage(store, old);
  }
}

void collectSnapshots(Store& store, uint64_t nowMs) {
  auto removed = uncollectedSnapshot(store);
  if (removed == 0) return;
  std::vector<RecordId> ids;
  auto prefix = key(SnapshotKey::OWNED, removed);
  for (auto at = store.from(Table::SNAPSHOT, prefix);
       ids.size() < kPreimagesPerCollect && hasPrefix(*at, prefix); at->next())
    ids.push_back(recordIdAt(at->key(), 2));
  for (auto& id : ids) {
    auto preimage = loadPreimage(store, id, removed);
    auto heir = newestContaining(store, id.ino, removed);
    if (heir > newestPreimage(store, id, removed - 1))
      addPreimage(store, {id, heir, preimage.value});
    erasePreimage(store, preimage);
    if (id.table == Table::INODE && !hasInodeOrPreimage(store, id.ino))
      store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::LAST_PERMISSIONS, id.ino.value));
    if (auto row = preimage.row(); row && !store.isNamed(row->block))
      store.addReclaim(row->block, nowMs);
  }
  if (ids.size() < kPreimagesPerCollect)
    store.erase(Table::SNAPSHOT, key(SnapshotKey::REMOVED, removed));
}

PreimageCheck checkSnapshotRecord(Store& store, Bytes k) {
  auto has = [&store](Bytes other) { return store.has(Table::SNAPSHOT, other); };
  auto section = static_cast<SnapshotKey>(keyNumber(k, 0));
  if (section == SnapshotKey::OWNED)
    return {has(Preimage{recordIdAt(k, 2), keyNumber(k, 1), {}}.ownKey())};
  if (section == SnapshotKey::OF_DIRECTORY || section == SnapshotKey::ADOPTED)
    return {has(key(SnapshotKey::RECORD, keyNumber(k, 2)))};
  if (section == SnapshotKey::FORMER_PERMISSIONS)
    return {store.has(Table::INODE, key(keyNumber(k, 1)))};
  if (section == SnapshotKey::LAST_PERMISSIONS)
    return {hasInodeOrPreimage(store, InodeId(keyNumber(k, 1)))};
  if (section == SnapshotKey::HOLD || section == SnapshotKey::PIN ||
      section == SnapshotKey::PATH_PERMISSIONS)
    return {has(key(SnapshotKey::RECORD, ~keyNumber(k, 1)))};
  if (section != SnapshotKey::PREIMAGE) return {};
  auto preimage = loadPreimage(store, recordIdAt(k, 1), ~keyNumber(k, 4));
  bool whole = has(preimage.ownerKey()) && (has(key(SnapshotKey::RECORD, ~preimage.snapshot)) ||
                                            has(key(SnapshotKey::REMOVED, preimage.snapshot)));
  if (auto name = preimage.nameKey()) return {whole && has(*name)};
  if (auto row = preimage.row())
    return {whole && store.has(Table::BLOCK, preimage.blockKey(row->block)), row->allocated()};
  return {whole};
}

}  // namespace dfs::meta
