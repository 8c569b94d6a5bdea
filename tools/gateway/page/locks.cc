#include "tools/gateway/page/locks.h"

#include "tools/gateway/page/html.h"

namespace dfs::page {
namespace {

constexpr const char* kLocksPage = R"({}<h1>File locks</h1><div id="view">{}</div>
<p class="quiet">These are the locks of programs on mounts. <code>dfs locks --break FILE</code>
takes one away.</p>{})";

Row lockCells(const ListedLock& lock, const UserNamer& nameOfUser) {
  auto file = lock.path.empty() ? html("Removed, inode {}", std::to_string(lock.ino))
                                : html("<bdi>{}</bdi>", lock.path);
  auto state = lock.waiting ? html(R"(<span class="badge warn">Waits</span>)") : Html("Held");
  return {file,
          state,
          lock.kind + ", " + lockRangeText(lock) + " (" + lock.call + ")",
          lock.uid ? nameOfUser(*lock.uid) : "Unknown",
          std::to_string(lock.pid) + " on " + lock.host,
          moment(lock.since)};
}

}  // namespace

std::string fileLocks(const Context& context, const std::vector<ListedLock>& locks,
                      const UserNamer& nameOfUser, bool more) {
  std::vector<Row> rows;
  rows.reserve(locks.size());
  for (const auto& lock : locks) rows.push_back(lockCells(lock, nameOfUser));
  auto view =
      rows.empty()
          ? html(R"(<p class="card empty">No file is locked.</p>)")
          : factsTable("Locks", {"File", "State", "Lock", "User", "Process", "Since"}, rows);
  if (more)
    view += html(R"(<p class="banner warn">There are more: <code>dfs locks</code> lists all.</p>)");
  return html(kLocksPage, pageBegin(context, "Locks", Section::LOCKS), view, pageEnd()).markup();
}

}  // namespace dfs::page
