#include "nameserver/meta/history/past.h"

#include "nameserver/meta/ancestors.h"

namespace dfs::meta {
namespace {

std::optional<Key<3>> removalKey(const PastItem& item) {
  if (item.process == 0 || item.shortLived || item.ending != schema::Ending::DELETED)
    return std::nullopt;
  return key(item.process, item.until, item.ino.value);
}

Rule nearestRule(Store& store, InodeId directory) {
  if (store.past().rules > 1) {  // most clusters have only the root's
    for (auto at : Ancestors(store, directory)) {
      if (auto rule = store.find<KeepRecord>(Table::KEEP, key(at.value))) return {*rule, at};
    }
  }
  return {store.read<KeepRecord>(Table::KEEP, key(kRootInode.value)), kRootInode};
}

Rule withinEnforced(Store& store, const Rule& rule, EnforcerCache* cache) {
  if (rule.days == 0 || rule.directory == kRootInode) return rule;
  auto enforcer = enforcerOf(store, rule.directory, cache);
  if (!enforcer) return rule;
  Rule limit{store.read<KeepRecord>(Table::KEEP, key(enforcer.value)), enforcer};
  return keepsMore(rule, limit) ? limit : rule;
}

}  // namespace

PastItem PastItem::decode(Bytes key, Bytes value) {
  return {PastRecord::decode(value), InodeId(keyNumber(key, 0)), keyNumber(key, 1),
          keyNumber(key, 2)};
}

PastItem PastItem::standing(InodeId directory, uint64_t cookie, Dirent entry) {
  return {{entry.ino, kj::mv(entry.name), entry.since, schema::Ending::NONE, 0, {}},
          directory,
          cookie,
          0};
}

void addPast(Store& store, const PastItem& item) {
  store.put(Table::PAST, key(item.of.value, item.cookie, item.until), item.encode());
  store.put(Table::PAST_LINK, key(item.ino.value, ~item.until),
            PastLinkRecord{item.of, item.cookie}.encode());
  store.put(Table::EXPIRY, key(item.queue.value, item.until, item.ino.value), encodeMark());
  if (auto k = removalKey(item)) store.put(Table::REMOVAL, *k, encodeMark());
  store.changePast([](PastSums& sums) { sums.entries += 1; });
}

void erasePast(Store& store, const PastItem& item) {
  bool whole = store.erase(Table::PAST, key(item.of.value, item.cookie, item.until)) &&
               store.erase(Table::PAST_LINK, key(item.ino.value, ~item.until)) &&
               store.erase(Table::EXPIRY, key(item.queue.value, item.until, item.ino.value));
  if (auto k = removalKey(item)) whole = whole && store.erase(Table::REMOVAL, *k);
  KJ_ASSERT(whole, "a history entry is incomplete", item.of, item.ino, item.until);
  store.changePast([](PastSums& sums) { sums.entries -= 1; });
}

std::optional<PastItem> firstPast(Store& store, InodeId of, uint64_t cookie, uint64_t until) {
  auto cursor = store.from(Table::PAST, key(of.value, cookie, until));
  if (!cursor->valid() || keyNumber(cursor->key(), 0) != of.value) return std::nullopt;
  return PastItem::decode(cursor->key(), cursor->value());
}

std::optional<PastItem> holderOf(Store& store, InodeId ino, uint64_t until) {
  auto cursor = store.from(Table::PAST_LINK, key(ino.value, ~until));
  if (!cursor->valid() || keyNumber(cursor->key(), 0) != ino.value) return std::nullopt;
  auto link = PastLinkRecord::decode(cursor->value());
  auto k = key(link.of.value, link.cookie, ~keyNumber(cursor->key(), 1));
  return PastItem::decode(
      k, KJ_REQUIRE_NONNULL(store.get(Table::PAST, k), "a link without its entry", ino));
}

std::optional<PastItem> placeOf(Store& store, InodeId ino) {
  auto cursor = store.from(Table::LINK, key(ino.value, 0, 0));
  if (!cursor->valid() || keyNumber(cursor->key(), 0) != ino.value) return holderOf(store, ino);
  InodeId directory(keyNumber(cursor->key(), 1));
  auto cookie = keyNumber(cursor->key(), 2);
  auto entry = KJ_REQUIRE_NONNULL(store.get(Table::DIRENT, key(directory.value, cookie)),
                                  "a link without its entry", ino);
  return PastItem::standing(directory, cookie, Dirent::decode(entry));
}

std::optional<PastItem> successorOf(Store& store, const PastItem& item) {
  if (item.until == 0) return std::nullopt;
  auto later = firstPast(store, item.of, item.cookie, item.until + 1);
  if (later && later->name == item.name) return later;
  KJ_IF_MAYBE(found, store.findName(item.of, bytesOf(item.name))) {
    return PastItem::standing(item.of, found->cookie, kj::mv(found->entry));
  }
  return std::nullopt;
}

void eachOfName(Store& store, InodeId directory, const std::string& name,
                kj::FunctionParam<void(const PastItem&)> visit) {
  auto first = firstCookie(bytesOf(name));
  for (auto cursor = store.from(Table::PAST, key(directory.value, first)); cursor->valid();
       cursor->next()) {
    auto item = PastItem::decode(cursor->key(), cursor->value());
    if (item.of != directory || item.cookie >= first + kTiebreaks) break;
    if (item.name == name) visit(item);
  }
  KJ_IF_MAYBE(found, store.findName(directory, bytesOf(name))) {
    found->entry.since = trusted(store.past(), found->entry.since);
    visit(PastItem::standing(directory, found->cookie, kj::mv(found->entry)));
  }
}

Inode heldInode(Store& store, InodeId ino) {
  return KJ_REQUIRE_NONNULL(store.anyInode(ino), "an entry without an inode", ino);
}

Rule ruleOf(Store& store, InodeId directory, EnforcerCache* cache) {
  return withinEnforced(store, nearestRule(store, directory), cache);
}

uint64_t wholeSinceByRules(Store& store, InodeId directory) {
  auto nearest = nearestRule(store, directory);
  return std::max(nearest.wholeSince, withinEnforced(store, nearest, nullptr).wholeSince);
}

Rule ruleOfContents(Store& store, InodeId file) {
  auto place = placeOf(store, file);
  return place ? ruleOf(store, place->of) : Rule();
}

void putRule(Store& store, const Rule& rule) {
  auto k = key(rule.directory.value);
  if (!store.has(Table::KEEP, k)) store.changePast([](PastSums& sums) { sums.rules += 1; });
  store.put(Table::KEEP, k, rule.encode());
}

void eraseRule(Store& store, InodeId directory) {
  if (!store.erase(Table::KEEP, key(directory.value))) return;
  setEnforced(store, directory, false);
  store.changePast([](PastSums& sums) { sums.rules -= 1; });
}

uint64_t graceNanos(Store& store) {
  return store.number(Table::META, key(MetaKey::GRACE)) * kNanosPerSec;
}

}  // namespace dfs::meta
