#include "tools/gateway/state/dav_locks.h"

#include "common/text/split.h"
#include "tools/gateway/http/fields.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr ptrdiff_t kLocksPerUserMax = 1024;

DavLock lockIn(Record& record) {
  auto& values = record.values;
  return {record.name,
          split(values["path"], '/'),
          static_cast<uint32_t>(parseNumber(values["uid"]).value_or(0)),
          values["depth"] != "0",
          values["scope"] == "shared",
          static_cast<int64_t>(parseNumber(values["expires"]).value_or(0)),
          values["owner"]};
}

}  // namespace

Task<void> DavLocks::load() {
  auto shelf = co_await state_.shelf(Shelf::LOCKS);
  std::pair stamp(shelf->ino, shelf->ctime);
  if (stamp == loaded_) co_return;
  auto records = co_await state_.readAll(Shelf::LOCKS);
  table_.clear();
  for (auto& record : records) table_.push_back(lockIn(record));
  loaded_ = stamp;
}

Task<std::vector<DavLock>> DavLocks::around(Names path) {
  co_await load();
  std::vector<DavLock> found;
  auto now = state_.nowSec();
  for (auto& lock : table_) {
    bool related = isWithin(path, lock.path) || isWithin(lock.path, path);
    if (related && lock.expires > now) found.push_back(lock);
  }
  co_return found;
}

Task<void> DavLocks::removeWithin(Names path) {
  auto locks = co_await around(path);
  for (auto& lock : locks) {
    if (isWithin(lock.path, path)) co_await remove(lock);
  }
}

Task<DavLock> DavLocks::add(DavLock lock) {
  co_await removeExpired();
  auto others = co_await around(lock.path);
  for (auto& other : others) {
    bool meet = other.covers(lock.path) || lock.covers(other.path);
    if (meet && !(lock.shared && other.shared)) refuse(423, "it is locked already; try later");
  }
  auto sameUser = [&lock](const DavLock& other) { return other.uid == lock.uid; };
  if (std::count_if(table_.begin(), table_.end(), sameUser) >= kLocksPerUserMax) {
    refuse(507, "a user may hold 1024 locks; unlock some");
  }
  auto& random = state_.tree().host().env().random;
  lock.id = toString(Uuid{random.next(), random.next()}).cStr();
  co_await store(lock);
  co_return lock;
}

Task<void> DavLocks::store(const DavLock& lock) {
  Query values{{"path", pathOf(lock.path)},
               {"uid", std::to_string(lock.uid)},
               {"depth", lock.deep ? "infinity" : "0"},
               {"scope", lock.shared ? "shared" : "exclusive"},
               {"expires", std::to_string(lock.expires)},
               {"owner", lock.owner}};
  return state_.write(Shelf::LOCKS, {lock.id, kj::mv(values)});
}

Task<void> DavLocks::removeExpired() {
  co_await load();
  auto locks = table_;
  for (auto& lock : locks) {
    if (lock.expires <= state_.nowSec()) co_await remove(lock);
  }
}

}  // namespace dfs::gateway
