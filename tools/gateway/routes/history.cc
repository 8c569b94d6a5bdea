// Versions of a name, what was deleted in a directory, and bringing either back.

#include "fuse-client/paths/history.h"
#include "common/text/name_text.h"
#include "common/text/split.h"
#include "common/text/time_text.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/json.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/settings_observer.h"
#include "tools/restore/restore.h"
#include "tools/restore/restore_target.h"

namespace dfs::gateway {
namespace {

constexpr size_t kPastEntriesMax = 5000;

class PastList {
  // In the form that the request accepts.
 public:
  PastList(const Call& call, NamesByUid users)
      : call_(call), html_(wantsHtml(call.request)), users_(kj::mv(users)) {}

  void add(const Names& names, const PastEntry& entry, std::string label, bool mayRestore) {
    if (!html_) {
      json_ += (json_.empty() ? "" : ",") + jsonEntry(names, entry);
      return;
    }
    auto& row = rows_.emplace_back();
    row.entry = entryOf(kj::mv(label), entry.attr);
    row.mayRestore = mayRestore;
    if (entry.ending == schema::Ending::NONE) return;
    row.at = exactTime(entry.at);
    row.movedTo = entry.movedTo;
    row.until = entry.until.sec;
    row.by = nameOrUid(users_, entry.by);
  }

  Response asVersions(bool more) const {
    return html_ ? Response(200, kHtmlType, page::versions(call_.pageContext(), rows_))
                 : asJson(more);
  }
  Response asDeleted(bool more) const {
    return html_ ? Response(200, kHtmlType, page::deleted(call_.pageContext(), rows_, more))
                 : asJson(more);
  }

 private:
  Response asJson(bool more) const {
    return {200, kJsonType,
            jsonHead(call_.target.names) + json_ + (more ? kJsonFootOfPart : kJsonFoot)};
  }

  const Call& call_;
  const bool html_;
  const NamesByUid users_;
  std::string json_;
  std::vector<page::PastEntry> rows_;
};

bool isBelowAny(const std::set<std::string>& directories, std::string path) {
  for (auto end = path.rfind('/'); end != 0; end = path.rfind('/')) {
    path.resize(end);
    if (directories.contains(path)) return true;
  }
  return false;
}

Task<void> addDeletedBelow(Call& call, Trash& trash) {
  // A deleted directory stands for all that was in it.
  auto below = co_await must(trashOf(call.tree, pathOf(call.target.names), true, kPastEntriesMax));
  std::set<std::string> directories;
  for (auto* list : {&trash, &below}) {
    for (auto& item : list->items) {
      if (item.entry.attr.kind == schema::Kind::DIRECTORY) directories.insert(item.path);
    }
  }
  for (auto& item : below.items) {
    bool isNested = item.path.find('/', 1) != std::string::npos;
    if (isNested && !isBelowAny(directories, item.path)) trash.items.push_back(kj::mv(item));
  }
  std::ranges::stable_sort(trash.items,
                           [](auto& a, auto& b) { return b.entry.until < a.entry.until; });
  trash.more = trash.more || below.more || trash.items.size() > kPastEntriesMax;
  if (trash.items.size() > kPastEntriesMax) trash.items.resize(kPastEntriesMax);
}

Task<std::optional<HeldInode>> findBelowSnap(Call& call) {
  // Nothing also below an ordinary directory that is named .snap.
  if (!call.at.empty() || !parseSnapPath(call.target.names)) co_return std::nullopt;
  auto found = co_await call.tree.find(pathOf(call.target.names), LastLink::KEEP);
  if (found.err() == Errno::NO_ENT) co_return std::nullopt;
  auto inode = must(kj::mv(found));
  co_return call.tree.isPast(*inode) ? std::optional(inode) : std::nullopt;
}

Task<Errno> copyBack(Call& call, HeldInode source, Names names, TreeObserver& observer) {
  auto spot = co_await call.place(names, LastLink::KEEP);
  auto at = parseSnapPath(call.target.names)->name;
  auto checked =
      co_await must(locateRollbackTarget(call.tree, pathOf(names), at, MissingParents::REFUSE));
  if (checked.directory->ino != spot.directory->ino) refuse(kRedirected);
  CopyOptions options{.preserve = true, .restores = true};
  options.ofSnapshot = namesSnapshot(at);
  co_return co_await copyTree(call.tree, source, spot, options, observer);
}

}  // namespace

Task<Response> getVersions(Call& call) {
  auto versions = co_await must(versionsOf(call.tree, pathOf(call.target.names)));
  bool more = versions.size() > kPastEntriesMax;
  if (more) versions.resize(kPastEntriesMax);
  std::set<uint32_t> uids;
  for (auto& version : versions) uids.insert(version.by);
  auto users = co_await call.namesForPage(kj::mv(uids));
  PastList list(call, kj::mv(users));
  auto& names = call.target.names;
  Names parent(names.begin(), names.end() - (names.empty() ? 0 : 1));
  bool mayRestore = co_await call.mayAddEntries(pathOf(parent));
  for (auto& version : versions)
    list.add(names, version, names.empty() ? "/" : names.back(), mayRestore);
  co_return list.asVersions(more);
}

Task<Response> getDeleted(Call& call) {
  auto& names = call.target.names;
  auto trash = co_await must(trashOf(call.tree, pathOf(names), false, kPastEntriesMax));
  bool isPage = wantsHtml(call.request);
  if (isPage) co_await addDeletedBelow(call, trash);
  std::set<uint32_t> uids;
  for (auto& item : trash.items) uids.insert(item.entry.by);
  auto users = co_await call.namesForPage(kj::mv(uids));
  PastList list(call, kj::mv(users));
  std::map<Names, bool> isWritable;
  for (auto& item : trash.items) {
    if (item.path.empty()) continue;
    auto path = joined(names, split(item.path, '/'));
    Names parent(path.begin(), path.end() - 1);
    if (isPage && !isWritable.contains(parent)) {
      bool mayAdd = co_await call.mayAddEntries(pathOf(parent));
      isWritable[parent] = mayAdd;
    }
    list.add(path, item.entry, item.path.substr(1), isWritable[parent]);
  }
  co_return list.asDeleted(trash.more);
}

Task<Response> postRestore(Call& call) {
  call.tree.followOnlyTrustedLinks();
  auto source = co_await findBelowSnap(call);
  auto names = source ? parseSnapPath(call.target.names)->present : call.target.names;
  auto spot = co_await call.tree.locate(pathOf(names), LastLink::KEEP);
  std::optional<Turn> turn;
  if (spot.err() != Errno::NO_ENT) {  // else its directory is gone too
    must(spot.err());
    auto taken = co_await call.turn({subjectOf(*spot)});
    turn.emplace(kj::mv(taken));
    auto now = co_await call.again(*spot);
    co_await checkConditions(call, names, now);
    co_await checkProgramLocks(call, now);
  }
  co_await checkDavLocks(call, names, Change::NAME);
  SettingsObserver failure(call.tree, names, names);
  auto work = source ? copyBack(call, *source, names, failure)
                     : restore(call.tree, pathOf(names), Restoring{call.at}, failure);
  auto err = co_await kj::mv(work);
  co_await failure.restoreSettings();
  failure.refuseUnlessOk(err);
  if (!names.empty()) names.pop_back();
  auto response = wantsHtml(call.request) ? redirect(303, urlOf(names, true)) : Response(204);
  failure.addWarning(response);
  co_return response;
}

}  // namespace dfs::gateway
