#include "fuse-client/fuse/notify/echoer.h"

#include <sys/inotify.h>

#include <cstring>

namespace dfs {
namespace {

constexpr size_t kOutdatedNamesMax = 16;

}  // namespace

Echoer::Echoer(Vfs& vfs, FuseOps& ops, KernelCaches& caches, WatchTable& watches,
               EchoThread& thread, EchoReplies& replies, kj::Timer& timer)
    : vfs_(vfs),
      ops_(ops),
      kernel_(vfs.kernelEntries()),
      caches_(caches),
      watches_(watches),
      thread_(thread),
      replies_(replies),
      paths_(vfs, ops, thread, replies, timer) {}

Task<bool> Echoer::echo(Change change, ChangeStamp stamp, kj::Duration patience) {
  stamp_ = stamp;
  patience_ = patience;
  isLate_ = false;
  KJ_DEFER(replies_.endGuards(); paths_.endIntroductions());
  using Detail = Change::Detail;
  switch (change.kind) {
    case Change::Kind::CREATED:
      co_await echoCreation(kj::mv(change));
      break;
    case Change::Kind::REMOVED:
      co_await echoRemoval(kj::mv(change));
      break;
    case Change::Kind::MOVED:
    case Change::Kind::EXCHANGED:
      co_await echoMove(kj::mv(change));
      break;
    case Change::Kind::CLOSED:
      co_await echoUse(kj::mv(change), Kind::OPEN_AND_CLOSE, IN_CLOSE_WRITE);
      break;
    default:
      if (change.kind == Change::Kind::WRITTEN || change.detail == Detail::MTIME_ONLY) {
        co_await echoUse(kj::mv(change), Kind::SET_MTIME, IN_MODIFY);
      } else if (change.detail == Detail::ATIME_ONLY) {
        co_await echoUse(kj::mv(change), Kind::SET_ATIME, IN_ACCESS);
      } else {
        co_await echoUse(kj::mv(change), Kind::SET_TIMES, IN_ATTRIB);
      }
  }
  co_return !isLate_ && !replies_.isPostponed();
}

// --- calls ---

Task<int> Echoer::run(EchoCall call) {
  replies_.begin(call, patience_);
  KJ_DEFER(replies_.end());
  int failure = co_await thread_.run(kj::mv(call));
  auto verdict = replies_.end();
  isRecognized_ |= verdict.wasAsked;
  isLate_ |= verdict.isLate && failure != 0;
  if ((failure == EROFS || failure == EACCES || failure == EPERM || failure == ENODEV) &&
      loggedFailures_.insert(failure).second)
    KJ_LOG(WARNING,
           "an inotify event could not be raised: that needs the right to make the change here",
           strerror(failure));
  co_return failure;
}

Task<bool> Echoer::isRecognized() {
  if (isRecognized_) co_return true;
  EchoCall look{Kind::LOOK, true, {EchoPaths::alias(0).front()}};
  int failure = co_await run(kj::mv(look));
  if (!isRecognized_ && !isLate_ && loggedFailures_.insert(failure).second)
    KJ_LOG(WARNING, "there are no inotify events: the mount cannot use its own files",
           strerror(failure));
  co_return isRecognized_;
}

Task<int> Echoer::call(EchoCall call) {
  bool isSafe = co_await isRecognized();
  if (!isSafe || isLate_ || replies_.isPostponed()) co_return EAGAIN;
  // What is left in the hidden directory loses that name again. It would keep a removed file alive, and show in getcwd(3).
  std::vector<EchoPath> aliases;
  for (const auto* path : {&call.path, &call.target}) {
    bool mayHoldReal = path->size() > 1 &&
                       ((*path)[1].isReal() || (path->size() == 2 && call.path.back().isReal()));
    if (mayHoldReal && isGhost((*path)[1].parent))
      aliases.push_back(EchoPaths::hidden((*path)[1].name, 0));
  }
  int failure = co_await run(kj::mv(call));
  for (auto& path : aliases) {
    EchoCall look{Kind::LOOK, false, kj::mv(path)};
    co_await run(kj::mv(look));
  }
  co_return failure;
}

std::vector<uint64_t> Echoer::watching(InodeId ino, uint32_t bits) const {
  auto nodes = watches_.nodesOf(ino);
  std::erase_if(nodes, [&](uint64_t node) { return (watches_.maskOf(node, stamp_) & bits) == 0; });
  return nodes;
}

Task<bool> Echoer::changeGhost(Kind kind, uint64_t directory, Change::Place place,
                               Subject subject) {
  auto path = co_await paths_.claim(directory, kj::mv(place.name), subject.ino);
  if (!path) co_return false;
  path->back().node = replies_.newGhost(subject.isDirectory());
  EchoCall change{kind, subject.isDirectory(), kj::mv(*path)};
  int failure = co_await call(kj::mv(change));
  co_return failure == 0;
}

Task<void> Echoer::touchName(uint64_t directory, std::string name, Kind kind) {
  // The weaker event, on whatever the kernel has there.
  auto node = paths_.nodeAt(directory, name);
  auto path = node == 0 ? paths_.toDirectory(directory) : paths_.toEntry(directory, name, node);
  if (!path) co_return;
  bool isDirectory = node == 0 || ops_.places().placeOf(node) != nullptr;
  EchoCall touch{isDirectory ? Kind::SET_TIMES : kind, isDirectory, kj::mv(*path)};
  co_await call(kj::mv(touch));
}

Task<void> Echoer::tellSelf(Subject subject, Kind kind, uint32_t bits, uint64_t except) {
  for (auto node : watching(subject.ino, bits)) {
    if (node == except) continue;
    bool hasName = subject.isDirectory() && !subject.isGone;
    auto path = hasName ? paths_.toDirectory(node) : EchoPaths::alias(node);
    bool changesName = kind == Kind::MOVE || kind == Kind::REMOVE;
    if (!path || (changesName && path->empty())) continue;
    EchoCall self{kind, subject.isDirectory(), kj::mv(*path)};
    if (kind == Kind::MOVE) {
      if (!isGhost(self.path.back().parent)) continue;  // it may be where it belongs
      self.target = EchoPaths::hidden("moved", 0);
    }
    co_await call(kj::mv(self));
  }
}

Task<void> Echoer::tellUnlinked(Subject subject) {
  if (!subject.isGone) co_return co_await tellSelf(subject, Kind::SET_TIMES, IN_ATTRIB);
  if (watching(subject.ino, IN_ALL_EVENTS).empty()) co_return;
  co_await tellSelf(subject, Kind::REMOVE, IN_ALL_EVENTS);
  if (subject.isDirectory()) co_return;
  // DELETE_SELF may wait until the kernel has dropped the file's other names.
  auto names = vfs_.otherKernelNames(subject.ino, {}, kOutdatedNamesMax);
  for (auto& name : names) {
    if (kernel_.inodeAt(name) == subject.ino) co_await caches_.dropName(name.directory, name.name);
  }
}

// --- changes ---

Task<void> Echoer::echoCreation(Change change) {
  if (change.detail == Change::Detail::EXISTING)
    co_await tellSelf(change.subject, Kind::SET_TIMES, IN_ATTRIB);
  for (auto directory : watching(change.place.directory, IN_CREATE)) {
    bool isDone = co_await changeGhost(Kind::CREATE, directory, change.place, change.subject);
    if (!isDone) co_await touchName(directory, change.place.name, Kind::SET_TIMES);
  }
}

Task<void> Echoer::echoRemoval(Change change) {
  auto directories = watching(change.place.directory, IN_DELETE);
  // A watched directory is removed where the kernel has it, which also tells that parent.
  for (auto node :
       watching(change.subject.isDirectory() ? change.subject.ino : InodeId(), IN_ALL_EVENTS)) {
    auto path = paths_.toDirectory(node);
    if (!path || path->empty()) continue;
    auto place = path->back().place();
    EchoCall removal{Kind::REMOVE, true, kj::mv(*path)};
    int failure = co_await call(kj::mv(removal));
    if ((failure == 0 || failure == EBUSY) && place.second == change.place.name)
      std::erase(directories, place.first);
  }
  if (!change.subject.isDirectory()) co_await tellUnlinked(change.subject);
  for (auto directory : directories) {
    bool isDone = co_await changeGhost(Kind::REMOVE, directory, change.place, change.subject);
    if (!isDone) co_await touchName(directory, change.place.name, Kind::SET_TIMES);
  }
}

Task<void> Echoer::echoUse(Change change, Kind kind, uint32_t bit) {
  uint64_t told = 0;
  for (auto directory : watching(change.place.directory, bit)) {
    auto node = paths_.nodeAt(directory, change.place.name);
    if (inodeOfNode(node) == change.subject.ino) {
      auto path = paths_.toEntry(directory, change.place.name, node);
      if (!path) continue;
      EchoCall use{kind, change.subject.isDirectory(), kj::mv(*path)};
      int failure = co_await call(kj::mv(use));
      if (failure == 0) told = node;
      if (failure != ENOMEM) continue;  // else it was refused, because the file is gone
    }
    bool isDone = co_await changeGhost(kind, directory, change.place, change.subject);
    if (!isDone && kind != Kind::OPEN_AND_CLOSE)
      co_await touchName(directory, change.place.name, kind);
  }
  co_await tellSelf(change.subject, kind, bit, told);
}

Task<Echoer::Side> Echoer::sideOf(Change::Place place, Subject subject, uint32_t bit,
                                  bool isNeeded) {
  auto watched = watching(place.directory, bit), known = watches_.nodesOf(place.directory);
  Side side{0, !watched.empty(), {}};
  if (known.empty()) co_return side;
  side.directory = side.isWatched ? watched.front() : known.front();
  if (!side.isWatched && !isNeeded) co_return side;
  auto node = paths_.nodeAt(side.directory, place.name);
  side.path = co_await paths_.claim(side.directory, place.name, subject.ino);
  if (!side.path || !subject.ino) co_return side;
  // The real entry moves if the kernel has one, and with it its watches, mounts and working directories.
  bool isReal =
      inodeOfNode(node) == subject.ino && paths_.nodeAt(side.directory, place.name) == node;
  side.path->back().node = isReal ? node : replies_.newGhost(subject.isDirectory());
  co_return side;
}

Task<void> Echoer::spareDirectory(Side& side, Subject subject) {
  // In the hidden directory it would lose its name, and the mounts below it.
  if (!subject.isDirectory() || !side.path || !side.path->back().isReal()) co_return;
  bool isInMount = co_await paths_.isInMount(subject.ino);
  if (!isInMount) co_return;
  bool isDropped = co_await paths_.prune(side.path->back().node);
  if (isDropped) {
    side.path->back().node = replies_.newGhost(true);
  } else {
    side.path.reset();
  }
}

Task<void> Echoer::echoMove(Change change) {
  bool exchanges = change.kind == Change::Kind::EXCHANGED;
  auto subject = change.subject, other = exchanges ? change.other : Subject();
  auto follows = [this](const Subject& one) {
    return one.isDirectory() && watches_.leadsToWatch(one.ino) && kernel_.isInUse(one.ino);
  };
  bool isNeeded = follows(subject) || follows(other);
  uint32_t both = exchanges ? IN_MOVE : 0;
  if (exchanges && kernel_.isInUse(other.ino)) co_await paths_.introduce(change.from.directory);
  auto from = co_await sideOf(change.from, subject, IN_MOVED_FROM | both, isNeeded || exchanges);
  bool isReal = from.path && from.path->back().isReal();
  if (isReal) co_await paths_.introduce(change.place.directory);
  auto to = co_await sideOf(change.place, other, IN_MOVED_TO | both, isNeeded || isReal);
  if (!to.path) co_await spareDirectory(from, subject);
  if (!from.path) co_await spareDirectory(to, other);
  isReal = from.path && from.path->back().isReal();

  bool isWanted = (from.path && from.isWatched) || (to.path && to.isWatched) ||
                  (isReal && (to.path || !watching(subject.ino, IN_MOVE_SELF).empty()));
  EchoCall move{
      exchanges ? Kind::EXCHANGE : Kind::MOVE, subject.isDirectory() || other.isDirectory(),
      from.path.value_or(EchoPaths::hidden("from", replies_.newGhost(subject.isDirectory()))),
      to.path.value_or(
          EchoPaths::hidden("to", exchanges ? replies_.newGhost(other.isDirectory()) : 0))};
  int failure = ENOENT;
  if (isWanted) failure = co_await call(move);
  if (failure == ENOMEM && isReal && !subject.isDirectory()) {  // the file is gone by now
    move.path.back().node = replies_.newGhost(false);
    failure = co_await call(move);
  }
  auto moved = [&](const EchoPath& path) {
    return failure == 0 && path.back().isReal() ? path.back().node : 0;
  };
  if (from.isWatched && (!from.path || failure != 0))
    co_await touchName(from.directory, change.from.name, Kind::SET_TIMES);
  if (to.isWatched && (!to.path || failure != 0))
    co_await touchName(to.directory, change.place.name, Kind::SET_MTIME);
  co_await tellSelf(subject, Kind::MOVE, IN_MOVE_SELF, moved(move.path));
  if (exchanges) co_await tellSelf(other, Kind::MOVE, IN_MOVE_SELF, moved(move.target));
  if (!exchanges && change.other.isDirectory())  // unlike rmdir(2), a rename reports the link count
    co_await tellSelf(change.other, Kind::SET_TIMES, IN_ATTRIB);
  if (!exchanges && change.other.ino) co_await tellUnlinked(change.other);

  // A file that has been removed meanwhile must not stay in the kernel under its new name.
  for (auto [path, place] :
       {std::pair(&move.path, &change.place), std::pair(&move.target, &change.from)}) {
    auto node = moved(*path);
    if (node == 0 || !place->directory || ops_.places().placeOf(node) != nullptr) continue;
    EntryName name{place->directory, place->name};
    auto isTrue = co_await kernel_.isNameOf(name, ops_.inode(node));
    if (isTrue.ok() && !*isTrue && kernel_.inodeAt(name) == ops_.inode(node))
      co_await caches_.dropName(name.directory, name.name);
  }
}

}  // namespace dfs
