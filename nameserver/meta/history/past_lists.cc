// The past by path: the versions of one, and what is deleted below one.
//
// A directory that is gone still has the path of its last name, and one that was made there since continues it. So a name is in the
// trash for as long as its path names nothing, and a restored copy takes it out.

#include "common/posix/file_time.h"
#include "common/text/split.h"
#include "nameserver/meta/context.h"
#include "nameserver/meta/history/history_usage.h"
#include "nameserver/meta/history/past_lineage.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/meta/history/past_rights.h"
#include "nameserver/meta/walk_budget.h"

#include <algorithm>
#include <map>
#include <utility>

namespace dfs {
namespace meta {
namespace {

constexpr uint32_t kDepthMax = 2048;
constexpr size_t kPathBytesMax = 4096;       // of a scope
constexpr uint32_t kEntriesPerPiece = 4096;  // that are looked at
constexpr size_t kBytesPerPiece = 512 << 10;
constexpr size_t kDirectoriesOfAPathMax = 1024;
constexpr size_t kLaterNamesMax = 64;  // of a moved inode, that are looked at

std::string joined(const std::string& path, const std::string& name) {
  return path.empty() ? name : path + "/" + name;
}

std::vector<std::string> namesTo(Store& store, InodeId ino, InodeId from = kRootInode) {
  std::vector<std::string> names;
  for (auto place = placeOf(store, ino); place && place->ino != from && names.size() < kDepthMax;
       place = placeOf(store, place->of)) {
    if (!place->name.empty()) names.push_back(place->name);
  }
  return {names.rbegin(), names.rend()};
}

void eachVersion(Store& store, const PastItem& name,
                 kj::FunctionParam<void(PastItem, InodeId contents)> visit,
                 uint64_t endingFrom = 0) {
  // What the file contained while it had that name, oldest first.
  auto part = name;
  for (auto cursor = store.from(
           Table::PAST, key(name.ino.value, kCookieHead, std::max(name.since + 1, endingFrom)));
       cursor->valid(); cursor->next()) {
    auto version = PastItem::decode(cursor->key(), cursor->value());
    if (version.of != name.ino || version.cookie != kCookieHead || version.since >= endOf(name))
      break;
    const auto& ends = version.until < endOf(name) ? version : name;
    part.since = std::max(name.since, version.since);
    std::tie(part.until, part.ending, part.by) = std::tie(ends.until, ends.ending, ends.by);
    visit(part, version.ino);
  }
  part = name;
  part.since =
      std::max(name.since, trusted(store.past(), heldInode(store, name.ino).contentsSince));
  if (part.since < endOf(name)) visit(part, name.ino);
}

PastVersion described(Store& store, std::string path, PastItem item, InodeId contents,
                      InodeId root) {
  auto inode = heldInode(store, contents);
  auto mode = modeInThePast(store, item, inode, endOf(item) - 1, root ? root : item.of);
  inode.mode = mode.value_or(0);
  if (!mode) {  // still listed, so that a restore reports it
    inode.size = inode.allocated = 0;
    inode.atime = inode.mtime = inode.ctime = timeOfNanos(item.until);
  }
  if (item.since == 0) item.since = std::min(nanosOf(inode.btime), endOf(item) - 1);
  return {kj::mv(path), kj::mv(item), attrOf(store, inode)};
}

class Scope {
  // Where directories lie as seen from a PastScope, and what its caller may do in them.
 public:
  struct Where {
    std::optional<std::string> path;  // none: it is not below the scope's directory
    InodeId today;                    // the directory that has this path now
    bool reached = false;             // the caller may search it, and all on the way
    bool listed = false;              // and may know the names in it
  };

  Scope(Store& store, schema::PastScope::Reader r, std::optional<Subtree>& within)
      : Scope(store, r, within, InodeId(r.getDirectory()), textOf(r.getPath())) {}
  Scope(Store& store, schema::PastScope::Reader r, std::optional<Subtree>& within,
        InodeId directory, std::string pathFromThere)
      : caller{rightsOf(r.getCredentials()), store},
        top(directory),
        path(kj::mv(pathFromThere)),
        store_(store),
        within_(within),
        before_(r.getBefore()),
        access_(store, caller, top, within ? within->top() : InodeId()) {}

  Errno check() {
    if (path.size() > kPathBytesMax) return Errno::NAME_TOO_LONG;
    if (!shows(top)) return Errno::STALE;
    Context c{store_, caller, {}, {}};
    return searchDirectory(c, top).err();
  }
  bool isConfined() const { return within_.has_value(); }
  InodeId start() const { return within_ ? within_->top() : kRootInode; }  // of all paths
  bool shows(InodeId ino) { return !within_ || within_->contains(ino); }
  bool shows(const PastItem& item) {
    if (item.cookie == kCookieHead) return shows(item.ino);
    return shows(item.of) && !(within_ && within_->hides(item.of, bytesOf(item.name)));
  }
  bool couldSee(const PastItem& item, bool byListing) {
    // When it ended.
    if (item.until == 0) return true;
    OldView view{.at = trusted(store_.past(), item.until) - 1};
    bool isOwner = heldInode(store_, item.ino).uid == caller.uid;
    return access_.couldAccess(view, item.of, kMaySearch, isOwner) &&
           (!byListing || isOwner || access_.couldAccess(view, item.of, kMayRead));
  }
  bool isEarlyEnough(const PastItem& item) const { return before_ == 0 || endOf(item) < before_; }
  bool covers(const std::string& other) const {
    return path.empty() || other == path || other.starts_with(path + "/");
  }

  const Where& where(InodeId directory) {
    std::vector<PastItem> way;
    for (auto at = directory; known_.emplace(at, Where()).second && way.size() < kDepthMax;
         at = way.back().of) {
      auto place = placeOf(store_, at);
      if (at == kRootInode)
        known_[at] = entered({std::nullopt, at, true, true}, heldInode(store_, at));
      if (!place) break;
      way.push_back(kj::mv(*place));
    }
    for (auto step = way.rbegin(); step != way.rend(); ++step)
      known_[step->ino] = below(known_[step->of], *step);
    return known_[directory];
  }

  const Caller caller;
  const InodeId top;
  const std::string path;

 private:
  Where below(Where w, const PastItem& name) {
    if (w.path) w.path = joined(*w.path, name.name);
    auto successor = store_.findName(std::exchange(w.today, InodeId()), bytesOf(name.name));
    KJ_IF_MAYBE(found, successor) {
      if (found->entry.kind == Kind::DIRECTORY) w.today = found->entry.ino;
    }
    return entered(kj::mv(w), heldInode(store_, name.ino));
  }

  Where entered(Where w, const Inode& directory) {
    if (w.today == top) w.path = "";
    // An older directory with the path of the subtree is no part of it.
    if (w.path && !shows(directory.ino)) w.path.reset();
    if (!w.path && directory.nlink != 0) return w;  // his way to the top is the caller's matter
    auto may = [&](uint32_t want) {
      bool continued = w.today && w.today != directory.ino && !caller.owns(directory);
      return caller.may(directory, want) &&
             (!continued || caller.may(heldInode(store_, w.today), want));
    };
    bool isKnown =
        w.listed || caller.owns(directory) || (w.path && (path + "/").starts_with(*w.path + "/"));
    w.reached = w.reached && may(kMaySearch);
    w.listed = w.reached && isKnown && may(kMayRead);
    return w;
  }

  Store& store_;
  std::optional<Subtree>& within_;
  const uint64_t before_;
  OldDataAccess access_;
  std::map<InodeId, Where> known_;
};

Outcome<std::set<InodeId>> directoriesAt(Store& store, Scope& scope,
                                         const std::vector<std::string>& names) {
  // The one that has this path, and those that had it last.
  std::set<InodeId> all{scope.start()};
  for (auto& name : names) {
    auto lack = Errno::NO_ENT;
    for (auto parent : std::exchange(all, {})) {
      eachOfName(store, parent, name, [&](const PastItem& item) {
        if (!heldInode(store, item.ino).directory() ||
            placeOf(store, item.ino).value().until != item.until || !scope.shows(item.ino))
          return;
        lack = Errno::ACCESS;
        if (scope.where(item.ino).reached) all.insert(item.ino);
        if (all.size() > kDirectoriesOfAPathMax) all.erase(all.begin());
      });
    }
    if (all.empty()) return lack;
  }
  return all;
}

std::vector<std::string> namesOfScope(Store& store, const Scope& scope) {
  auto names = namesTo(store, scope.top, scope.start());
  for (auto& name : split(scope.path, '/')) names.push_back(name);
  return names;
}

std::optional<PastItem> nameAfterMove(Store& store, const PastItem& moved) {
  // The name that began when this one ended. If that was not kept, the next, unless it may be another hard link.
  bool hasOneName =
      heldInode(store, moved.ino).directory() || heldInode(store, moved.ino).nlink <= 1;
  std::optional<PastItem> next;
  size_t seen = 0;
  auto consider = [&](const PastItem& name) {
    ++seen;
    if (name.since >= moved.until && (!next || name.since < next->since)) next = name;
  };
  for (auto link = store.from(Table::LINK, key(moved.ino.value, 0, 0));
       link->valid() && keyNumber(link->key(), 0) == moved.ino.value && seen < kLaterNamesMax;
       link->next()) {
    auto directory = keyNumber(link->key(), 1), cookie = keyNumber(link->key(), 2);
    consider(PastItem::standing(InodeId(directory), cookie,
                                store.read<Dirent>(Table::DIRENT, key(directory, cookie))));
  }
  for (auto name = holderOf(store, moved.ino);
       name && name->until > moved.until && seen < kLaterNamesMax;
       name = holderOf(store, moved.ino, name->until - 1))
    consider(*name);
  if (next && next->since != moved.until && (!hasOneName || seen == kLaterNamesMax)) next.reset();
  return next;
}

void addDestinations(Store& store, schema::PastScope::Reader r, std::optional<Subtree>& within,
                     std::vector<PastVersion>& versions) {
  // Only those that the caller could find by listing directories.
  auto isMoved = [](auto& one) { return one.item.ending == schema::Ending::MOVED; };
  InodeId root(r.getRoot()), directory(r.getDirectory());
  if (!root || std::ranges::none_of(versions, isMoved)) return;
  std::string knownPath;
  for (auto& name : namesTo(store, directory, root)) knownPath = joined(knownPath, name);
  Scope whole(store, r, within, root, joined(knownPath, textOf(r.getPath())));
  // Only the way to `directory` has been checked, so the root must lie on it.
  if (!whole.where(directory).path) return;
  size_t bytes = 0;
  for (auto& one : versions) {
    auto next =
        isMoved(one) && bytes < kBytesPerPiece ? nameAfterMove(store, one.item) : std::nullopt;
    if (!next) continue;
    auto& where = whole.where(next->of);
    if (where.path && where.listed && whole.shows(*next) && whole.couldSee(*next, true))
      one.movedTo = "/" + joined(*where.path, next->name);
    bytes += one.movedTo.size();
  }
}

PastPiece purgeableOfDocument(Store& store, Scope& scope) {
  // Of the file at the scope's path, under whatever names. `denied` counts those under other names.
  PastPiece piece;
  if (scope.path.empty()) return piece;
  auto names = namesOfScope(store, scope);
  if (names.empty()) return piece;
  auto directories = directoriesAt(store, scope, {names.begin(), names.end() - 1});
  if (!directories.ok()) return piece;
  std::set<std::pair<InodeId, uint64_t>> seen;
  for (auto directory : *directories) {
    eachEntryOfDocument(store, directory, names.back(), [&](const PastItem& item) {
      if (piece.found.size() == kPastPerCommandMax) return false;
      if (!scope.shows(item)) return true;
      if (!scope.isEarlyEnough(item) || !seen.emplace(item.ino, item.until).second) return true;
      auto owns = [&](InodeId ino) { return scope.caller.owns(heldInode(store, ino)); };
      bool underThisName = item.name.empty() || (item.of == directory && item.name == names.back());
      if (owns(item.ino) || (item.cookie == kCookieHead && owns(item.of))) {
        piece.found.push_back({"", item, {}});
      } else if (!underThisName) {
        piece.denied += 1;
      }
      return true;
    });
  }
  return piece;
}

enum class Next { ENTRY, DIRECTORY, PIECE };  // PIECE: which begins with this entry again

std::string scan(Store& store, Scope& scope, Bytes cursor,
                 kj::FunctionParam<Next(const PastItem&)> visit) {
  // One piece of all entries; returns the cursor of the next.
  auto at = cursor.size() == sizeof(Key<3>) ? store.from(Table::PAST, cursor)
                                            : store.from(Table::PAST, key(0));
  InodeId entered;
  WalkBudget budget;
  for (uint32_t i = 0; i < kEntriesPerPiece && !budget.isSpent() && at->valid(); ++i) {
    auto item = PastItem::decode(at->key(), at->value());
    auto next = scope.shows(item.of) ? visit(item) : Next::DIRECTORY;
    if (next == Next::PIECE) break;
    if (next == Next::ENTRY) {
      entered = item.of;
      budget.spend(store, directoryOfEntry(store, item));
      at->next();
    } else {
      at = store.from(Table::PAST, key(item.of.value + 1));
    }
  }
  if (!at->valid()) return "";
  // A whole key would tell the hash of a name in a directory that may be outside.
  InodeId next(keyNumber(at->key(), 0));
  return scope.isConfined() && next != entered ? textOf(key(next.value, 0, 0)) : textOf(at->key());
}

bool isTrash(Store& store, const PastItem& item, InodeId today) {
  auto later = firstPast(store, item.of, item.cookie, item.until + 1);
  if (later && later->name == item.name) return false;
  if (store.findName(today, bytesOf(item.name)) != nullptr) return false;
  // What was moved is found where it went, unless nothing is kept there.
  return item.ending != schema::Ending::MOVED ||
         placeOf(store, item.ino).value().until == item.until;
}

Next takeToPurge(Store& store, Scope& scope, const PastItem& item, bool withOlder,
                 PastPiece& piece) {
  // Its older names go first: they would put it back into the trash.
  auto older = withOlder ? holderOf(store, item.ino, item.until - 1) : std::nullopt;
  for (; piece.found.size() < kPastPerCommandMax;
       older = holderOf(store, item.ino, older->until - 1)) {
    if (older && !scope.shows(*older)) continue;
    piece.found.push_back({"", older.value_or(item), {}});
    if (!older) return Next::ENTRY;
  }
  return Next::PIECE;
}

}  // namespace
}  // namespace meta

Outcome<std::vector<PastVersion>> PastQueries::versions(schema::PastScope::Reader r) {
  meta::Scope scope(store_, r, within_);
  if (auto refusal = scope.check(); refusal != Errno::OK) return refusal;
  auto names = meta::namesOfScope(store_, scope);
  if (names.empty()) return Errno::IS_DIR;
  auto directories = meta::directoriesAt(store_, scope, {names.begin(), names.end() - 1});
  if (!directories.ok()) return directories.err();
  std::multimap<uint64_t, std::pair<meta::PastItem, InodeId>> newest;
  auto take = [&](const meta::PastItem& item, InodeId contents) {
    if (!scope.shows(contents) || !scope.couldSee(item, false)) return;
    if (scope.isEarlyEnough(item)) newest.emplace(meta::endOf(item), std::pair(item, contents));
    if (newest.size() > kVersionsPerAnswerMax) newest.erase(newest.begin());
  };
  for (auto directory : *directories) {
    meta::eachOfName(store_, directory, names.back(),
                     [&](const meta::PastItem& name) { meta::eachVersion(store_, name, take); });
  }
  std::vector<PastVersion> all;
  for (auto one = newest.rbegin(); one != newest.rend(); ++one) {
    all.push_back(meta::described(store_, scope.path, one->second.first, one->second.second,
                                  InodeId(r.getRoot())));
  }
  meta::addDestinations(store_, r, within_, all);
  return all;
}

Outcome<PastPiece> PastQueries::deleted(schema::PastScope::Reader r, bool recursive, Bytes cursor) {
  meta::Scope scope(store_, r, within_);
  if (auto refusal = scope.check(); refusal != Errno::OK) return refusal;
  PastPiece piece;
  size_t bytes = 0, versionsRead = 0;
  piece.next = meta::scan(store_, scope, cursor, [&](const meta::PastItem& item) {
    if (bytes > meta::kBytesPerPiece || versionsRead > meta::kEntriesPerPiece)
      return meta::Next::PIECE;
    if (item.cookie == meta::kCookieHead) return meta::Next::DIRECTORY;
    auto& where = scope.where(item.of);
    if (!where.path || !where.reached || (!recursive && *where.path != scope.path))
      return meta::Next::DIRECTORY;
    auto path = meta::joined(*where.path, item.name);
    bool wanted =
        (where.listed ? scope.covers(path) : path == scope.path) && scope.isEarlyEnough(item);
    if (!wanted || !scope.shows(item) || !meta::isTrash(store_, item, where.today) ||
        !scope.couldSee(item, path != scope.path))
      return meta::Next::ENTRY;
    std::optional<std::pair<meta::PastItem, InodeId>> last;
    auto take = [&](const meta::PastItem& part, InodeId contents) {
      last.emplace(part, contents);
      ++versionsRead;
    };
    meta::eachVersion(store_, item, take, item.until);
    if (!last) meta::eachVersion(store_, item, take);  // its final contents were not kept
    bytes += path.size() + sizeof(PastVersion);
    if (last && scope.shows(last->second))
      piece.found.push_back(
          meta::described(store_, kj::mv(path), last->first, last->second, InodeId(r.getRoot())));
    return meta::Next::ENTRY;
  });
  return piece;
}

Outcome<PastPiece> PastQueries::purgeable(schema::PastScope::Reader r, Bytes cursor) {
  meta::Scope scope(store_, r, within_);
  if (auto refusal = scope.check(); refusal != Errno::OK) return refusal;
  PastPiece piece;
  if (cursor.size() != sizeof(meta::Key<3>)) piece = meta::purgeableOfDocument(store_, scope);
  // The scan begins when nothing of that is left.
  if (!piece.found.empty()) return PastPiece{kj::mv(piece.found), 0, "again"};
  piece.next = meta::scan(store_, scope, cursor, [&](const meta::PastItem& item) {
    auto name = item.cookie == meta::kCookieHead ? meta::placeOf(store_, item.of) : item;
    if (!name) return meta::Next::DIRECTORY;
    auto& where = scope.where(name->of);
    if (!where.path || !where.reached) return meta::Next::DIRECTORY;
    auto path = meta::joined(*where.path, name->name);
    if (!scope.covers(path) || !scope.isEarlyEnough(item) || !scope.shows(item))
      return meta::Next::ENTRY;
    bool isLast = meta::placeOf(store_, item.ino).value().until == item.until;
    bool movedOn = item.ending == schema::Ending::MOVED && !isLast;
    bool mereMove = movedOn && where.today == item.of && path != scope.path;
    // What is the way to other entries stays as long as they do: the next pass may take it.
    if (mereMove || (isLast && meta::firstPast(store_, item.ino))) return meta::Next::ENTRY;
    auto owns = [&](InodeId ino) { return scope.caller.owns(meta::heldInode(store_, ino)); };
    if (owns(item.ino) || (movedOn && owns(item.of)))
      return meta::takeToPurge(store_, scope, item, isLast, piece);
    piece.denied += 1;
    return meta::Next::ENTRY;
  });
  return piece;
}

std::string PastQueries::lastPath(InodeId ino) {
  std::string path;
  for (auto& name : meta::namesTo(store_, ino)) path += "/" + name;
  return path;
}

}  // namespace dfs
