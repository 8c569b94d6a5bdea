#include "nameserver/meta/changes/change_reader.h"

#include "nameserver/meta/subtree.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kChangesPerPageMax = 2048;
constexpr size_t kChangeNameBytesPerPage = 512U << 10;
constexpr uint64_t kChangeWorkPerPage = 32'768;  // in records
constexpr uint64_t kChangeWorkPerDirectory = 16;

ChangeViewer viewerOf(const ChangeReader::Request& request) {
  ChangeViewer viewer{.trees = request.subscription.trees,
                      .user = request.user,
                      .root = request.root,
                      .wantsPaths = request.user.has_value()};
  if (!request.restrictions) return viewer;
  const auto& restrictions = *request.restrictions;
  viewer.isRestricted = true;
  if (restrictions.subtree) viewer.top = restrictions.subtree;
  if (!restrictions.fixedUser) return viewer;
  viewer.user = Rights{restrictions.uid, restrictions.gid, {}, 0};
  viewer.root = {};
  return viewer;
}

bool mayChangeSights(const ChangeLog::Record& record) {
  return (record.type == schema::Kind::DIRECTORY && record.kind != Change::Kind::CREATED) ||
         record.otherType == schema::Kind::DIRECTORY;
}

}  // namespace

ChangeReader::ChangeReader(Queries& queries, const ChangeLog& log, const Request& request)
    : queries_(queries),
      store_(queries.store()),
      log_(log),
      request_(request),
      viewer_(viewerOf(request)),
      sights_(store_, log, viewer_, true) {}

ChangeReader::Page ChangeReader::read(ChangePosition from) {
  if (request_.subscription.empty()) return {{}, log_.end()};
  auto first = log_.numberAt(from), number = first;
  size_t bytes = 0;
  auto isFull = [&]() {
    auto work = number - first + (sights_.work() + otherWork_) * kChangeWorkPerDirectory;
    return changes_.size() >= kChangesPerPageMax || bytes >= kChangeNameBytesPerPage ||
           work >= kChangeWorkPerPage;
  };
  for (bool goesOn = true; goesOn && number < log_.endNumber() && !isFull(); ++number) {
    const auto& record = log_.at(number);
    auto before = changes_.size();
    sights_.moveTo(number);
    if (viewer_.wantsPaths) {
      goesOn = addByPath(record, number);
    } else {
      addByInode(record);
    }
    if (mayChangeSights(record)) sights_.forget();
    // Who resumes between the changes of one record gets them all again.
    for (auto i = before; i < changes_.size(); ++i) {
      changes_[i].next = {record.index, record.ordinal + (i + 1 == changes_.size() ? 1 : 0)};
      bytes += changes_[i].place.name.size() + changes_[i].from.name.size();
    }
  }
  return {kj::mv(changes_), number == log_.endNumber() ? log_.end() : log_.at(number).position()};
}

Errno ChangeReader::checkTree() {
  DirectorySights today(store_, log_, viewer_, false);
  today.moveTo(UINT64_MAX);
  auto sight = today.of(tree());
  if (!sight.isInside) return Errno::NO_ENT;
  return sight.isListable ? Errno::OK : Errno::ACCESS;
}

// --- by inode ---

bool ChangeReader::isSubscribed(const Record& record) {
  const auto& wanted = request_.subscription;
  for (auto ino : {record.ino, record.other}) {
    if (wanted.files.contains(ino) || wanted.directories.contains(ino) ||
        wanted.trees.contains(ino) || (record.fromDirectory && wanted.ancestors.contains(ino)))
      return true;
  }
  return std::ranges::any_of(std::array{record.directory, record.fromDirectory},
                             [&](InodeId directory) {
                               return wanted.directories.contains(directory) ||
                                      (!wanted.trees.empty() && sights_.of(directory).isInTree);
                             });
}

void ChangeReader::addByInode(const Record& record) {
  if (record.kind == Change::Kind::RESCAN ||
      std::ranges::count(request_.ownSessions, record.sender) != 0 || !isSubscribed(record))
    return;
  auto change = record.unpack(log_.now());
  if (!viewer_.seesAll()) {
    auto here = sights_.of(change.place.directory), there = sights_.of(change.from.directory);
    if (!here.isReachable && !there.isReachable && record.ino != viewer_.top) return;
    if (!here.isReachable && change.kind == Change::Kind::MOVED) change.other = {};
    if (!here.isListable) change.place = {};
    if (!there.isListable) change.from = {};
  }
  changes_.push_back(kj::mv(change));
}

// --- by path ---

void ChangeReader::add(Change::Kind kind, const Change::Subject& subject, std::string path) {
  changes_.push_back({.kind = kind, .subject = subject, .place = {{}, kj::mv(path)}});
}

std::optional<std::string> ChangeReader::pathOf(const Change::Place& place) {
  auto sight = sights_.of(place.directory);
  if (!sight.isInTree || !sight.isListable) return std::nullopt;
  if (viewer_.isRestricted && place.directory == kRootInode &&
      place.name == meta::kGatewayStateName)
    return std::nullopt;
  auto directory = sights_.pathOf(place.directory);
  if (directory) return *directory + place.name;
  add(Change::Kind::RESCAN, {tree(), schema::Kind::DIRECTORY}, "");
  return std::nullopt;
}

bool ChangeReader::isListable(InodeId directory, uint64_t number) {
  if (viewer_.seesAll()) return true;
  DirectorySights then(store_, log_, viewer_, false);
  then.moveTo(number);
  KJ_DEFER(otherWork_ += then.work());
  return then.of(directory).isListable;
}

void ChangeReader::addArrival(const Change::Subject& subject, const std::string& path,
                              uint64_t number) {
  add(Change::Kind::CREATED, subject, path);
  changes_.back().detail = Change::Detail::EXISTING;
  if (subject.isDirectory() && isListable(subject.ino, number + 1))
    add(Change::Kind::RESCAN, subject, path);
}

void ChangeReader::addMove(const Change& move, uint64_t number) {
  auto from = pathOf(move.from), to = pathOf(move.place);
  if (from && to) {
    changes_.push_back({.kind = move.kind,
                        .subject = move.subject,
                        .other = move.other,
                        .place = {{}, *to},
                        .from = {{}, *from}});
  } else if (from) {
    add(Change::Kind::REMOVED, move.subject, *from);
    if (move.kind == Change::Kind::EXCHANGED) addArrival(move.other, *from, number);
  } else if (to) {
    if (move.other.ino) add(Change::Kind::REMOVED, move.other, *to);
    addArrival(move.subject, *to, number);
  }
}

bool ChangeReader::addByPath(const Record& record, uint64_t number) {
  using Kind = Change::Kind;
  Change::Subject top{tree(), schema::Kind::DIRECTORY};
  if (!sights_.of(top.ino).isInside) return true;
  auto change = record.unpack(log_.now());
  if (mayChangeSights(record) && record.kind != Kind::CHANGED) {
    auto isAbove = [&](InodeId ino) { return sights_.isOnWayTo(ino, top.ino, request_.root); };
    bool isGone =
        (record.isGone && record.ino == top.ino) || (record.isOtherGone && record.other == top.ino);
    if (isGone || isAbove(record.ino) || isAbove(record.other)) {
      add(Kind::REMOVED, top, "");
      return false;
    }
  }
  if (record.kind == Kind::RESCAN) {
    ++otherWork_;
    if (queries_.mayBeBelow(record.ino, top.ino)) add(Kind::RESCAN, top, "");
  } else if (change.hasTwoPlaces()) {
    addMove(change, number);
  } else if (auto path = record.ino == top.ino ? "" : pathOf(change.place);
             path && record.detail != Change::Detail::UNCHANGED) {
    add(record.kind, change.subject, *path);
    changes_.back().detail = record.detail;
    if (record.kind == Kind::CHANGED && change.subject.isDirectory() &&
        isListable(record.ino, number) != isListable(record.ino, number + 1))
      add(Kind::RESCAN, change.subject, *path);
  } else if (record.kind == Kind::CHANGED && sights_.isOnWayTo(record.ino, top.ino, {}) &&
             isListable(top.ino, number) != isListable(top.ino, number + 1)) {
    add(Kind::RESCAN, top, "");
  }
  return true;
}

}  // namespace dfs
