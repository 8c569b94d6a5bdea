#include "tools/status/lock_list.h"

#include "common/posix/file_lock.h"
#include "common/text/name_text.h"
#include "common/text/time_text.h"

#include <nlohmann/json.hpp>

namespace dfs {
namespace {

ListedLock listedLock(schema::Admin::Lock::Reader lock, const std::string& path) {
  return {.ino = lock.getIno(),
          .path = path,
          .host = lock.getHost().cStr(),
          .mount = lock.getMount().cStr(),
          .pid = lock.getPid(),
          .call = lock.getFlock() ? "flock" : "fcntl",
          .kind = lock.getWrite() ? "write" : "read",
          .start = lock.getStart(),
          .end = lock.getEnd() < kLockEnd ? std::optional(lock.getEnd()) : std::nullopt,
          .waiting = lock.getWaiting(),
          .since = isoTime(static_cast<int64_t>(lock.getSinceMs() / 1000)),
          .uid = lock.getUid() == kUnknownUid ? std::nullopt : std::optional(lock.getUid()),
          .session = lock.getSession(),
          .owner = lock.getOwner()};
}

}  // namespace

std::vector<ListedLock> listedLocks(capnp::List<schema::Admin::Lock>::Reader locks) {
  std::vector<ListedLock> all;
  for (auto lock : locks) {
    // Only a file's first lock has its path.
    bool isFirst = all.empty() || all.back().ino != lock.getIno();
    all.push_back(listedLock(lock, isFirst ? lock.getPath().cStr() : all.back().path));
  }
  return all;
}

std::string lockRangeText(const ListedLock& lock) {
  if (!lock.end) return lock.start == 0 ? "all" : std::to_string(lock.start) + "-";
  return std::to_string(lock.start) + "-" + std::to_string(*lock.end);
}

std::string locksJson(const std::vector<ListedLock>& locks, const UserNamer& nameOfUser,
                      bool more) {
  using OrderedJson = nlohmann::ordered_json;
  auto list = OrderedJson::array();
  for (const auto& lock : locks) {
    list.push_back({{"ino", lock.ino},
                    {"path", lock.path},
                    {"host", lock.host},
                    {"mount", lock.mount},
                    {"pid", lock.pid},
                    {"call", lock.call},
                    {"kind", lock.kind},
                    {"start", lock.start},
                    {"end", lock.end ? OrderedJson(*lock.end) : OrderedJson()},
                    {"waiting", lock.waiting},
                    {"since", lock.since},
                    {"uid", lock.uid ? OrderedJson(*lock.uid) : OrderedJson()},
                    {"user", lock.uid ? OrderedJson(nameOfUser(*lock.uid)) : OrderedJson()}});
  }
  OrderedJson all{{"schema", 1}, {"locks", list}};
  if (more) all["more"] = true;
  return dumped(all);
}

}  // namespace dfs
