#include "nameserver/meta/history/past_thin.h"

#include "common/posix/file_time.h"
#include "nameserver/meta/history/past_lineage.h"

namespace dfs::meta {
namespace {

using schema::Ending;

std::optional<PastItem> recentPredecessor(Store& store, const Rule& rule, const PastItem& item) {
  // Of the same name, moved or replaced shortly before. None if the name was deleted.
  std::optional<PastItem> found;
  auto from = item.since - std::min(item.since, rule.minAgeSec * kNanosPerSec);
  for (int i = 0; i < 2; ++i) {
    auto one = firstPast(store, item.of, item.cookie, from);
    if (!one || one->cookie != item.cookie || one->inGrace()) break;
    if (one->ending == Ending::DELETED) return std::nullopt;
    from = one->until + 1;
    found = kj::mv(one);
  }
  return found;
}

bool linksVersions(Store& store, const Rule& rule, const PastItem& item) {
  // Without it the rights of later versions would not reach the earlier ones (past_lineage.h).
  auto isDocument = [&store](const PastItem& name) {
    return documentName(store, name.ino).until == name.until;
  };
  bool renamed = item.ending == Ending::MOVED && !isDocument(item);
  auto formerName = holderOf(store, item.ino, item.until - 1);
  if (formerName && isDocument(item)) return true;
  auto before = recentPredecessor(store, rule, item);
  if (before && isDocument(*before)) {
    bool followsMoveAside = before->ending == Ending::MOVED && !before->shortLived &&
                            item.since < before->until + kNanosPerSec;
    if (renamed || followsMoveAside) return true;
  }
  return renamed && !successorOf(store, item) &&
         firstPast(store, item.of, item.cookie).value().until != item.until;
}

bool wentWithOldFiles(Store& store, const PastItem& item) {
  if (item.temporary || item.process == 0) return false;
  auto cursor = store.from(Table::REMOVAL, key(item.process, item.until - kOneActionNanos));
  return cursor->valid() && keyNumber(cursor->key(), 0) == item.process &&
         keyNumber(cursor->key(), 1) <= item.until + kOneActionNanos;
}

bool wentWithOldDirectory(Store& store, PastItem item) {
  for (;;) {
    auto above = placeOf(store, item.of);
    if (!above || above->ending != Ending::DELETED || above->until <= item.until) return false;
    // Of a client that names no processes, time alone cannot tell: a large directory takes long.
    bool together = above->process == item.process ||
                    (!item.temporary && above->until - item.until <= kOneActionNanos);
    if (!together) return false;
    if (!above->shortLived) return true;
    item = *above;
  }
}

}  // namespace

bool continuesDocument(Store& store, const Rule& rule, const PastItem& item) {
  auto before = recentPredecessor(store, rule, item);
  return rule.days != 0 && before &&
         (item.ending == Ending::DELETED ||
          rule.isLongLived(trusted(store.past(), before->until), item.until));
}

bool outlastsGrace(Store& store, const Rule& rule, const PastItem& item) {
  auto inode = heldInode(store, item.ino);
  if (inode.directory() && item.ending != Ending::MOVED && firstPast(store, item.ino))
    return true;  // it leads to these
  if (rule.days == 0) return false;
  if (rule.isLongLived(item.since != 0 ? item.since : nanosOf(inode.btime), item.until))
    return true;
  if (item.cookie == kCookieHead) return false;
  if (item.ending == Ending::DELETED &&
      (wentWithOldFiles(store, item) || wentWithOldDirectory(store, item)))
    return true;
  if (inode.directory()) return false;
  return continuesDocument(store, rule, item) || linksVersions(store, rule, item);
}

void closeGap(Store& store, const PastItem& dropped) {
  if (dropped.ending != Ending::REPLACED && dropped.ending != Ending::OVERWRITTEN) return;
  auto next = successorOf(store, dropped);
  if (!next) {
    KJ_IF_MAYBE(file, store.anyInode(dropped.of)) {
      if (file->contentsSince != dropped.until) return;
      file->contentsSince = dropped.since;
      store.putInode(*file);
    }
    return;
  }
  // What a file contained before it had this name must not appear under it (P6).
  auto elsewhere = firstPast(store, next->ino, kCookieHead, dropped.since);
  auto inode = heldInode(store, next->ino);
  if (next->since != dropped.until || inode.directory() ||
      (elsewhere && elsewhere->until <= dropped.until))
    return;
  next->since = dropped.since;
  if (next->until == 0) {
    store.putName(next->of, next->cookie, {next->ino, inode.kind, next->name, next->since});
  } else {
    store.put(Table::PAST, key(next->of.value, next->cookie, next->until), next->encode());
  }
}

}  // namespace dfs::meta
