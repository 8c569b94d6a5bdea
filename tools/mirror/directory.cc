#include "tools/mirror/directory.h"

#include "common/cluster/moment.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/time_text.h"

#include <algorithm>
#include <cstring>
#include <regex>

namespace dfs {
namespace {

constexpr std::string_view kCopyPrefix = "mirror-", kDivergedPrefix = "diverged-";
constexpr uint64_t kMirrorMemoryBytes = 64U << 20;

std::string compactTime(Time time) {
  auto text = isoTime(time.sec);
  std::erase_if(text, [](char c) { return c == '-' || c == ':'; });
  return text;
}

const char* whyNoMirrorSnapshot(Errno err) {
  switch (err) {
    case Errno::NO_SPACE:
      return "no snapshot can be taken: less than a tenth of the cluster is free, or the disk of "
             "its name server is full";
    case Errno::OVERFLOW:
      return "it or the cluster has too many snapshots; remove some";
    case Errno::BUSY:
      return "no snapshot can be taken now: a client did not save its writes in time, or it is "
             "a mirror that is being updated";
    default:
      return nullptr;
  }
}

}  // namespace

void adaptForMirror(VfsOptions& options) {
  options.singleSession = true;
  options.snapName.clear();  // a stored `.snap` is copied like any other entry
  options.accessTimes = AccessTimes::NEVER;
  options.memoryBytes = kMirrorMemoryBytes;
}

void failInMirror(const std::string& path, Errno err) {
  switch (err) {
    case Errno::ACCESS:
      failCommand(kExitFailed, path +
                                   ": this command has lost its session: it was cut off from "
                                   "its cluster, or another one has taken the mirror over");
    case Errno::PERM:
      failCommand(kExitDenied, path + ": only an administrator can use mirrors");
    case Errno::IO:
      failCommand(kExitFailed, path +
                                   ": input/output error; `dfs status` shows whether servers "
                                   "are down or files are damaged");
    default:
      failCommand(exitCodeOf(toHost(err)), path + ": " + strerror(toHost(err)));
  }
}

MirrorSettings settingsOf(const MirrorInfo& record) {
  return {record.everySec, record.keep, record.bytesPerSec};
}

void applySettings(const MirrorSettings& settings, MirrorInfo& record) {
  record.everySec = settings.everySec;
  record.keep = settings.keep;
  record.bytesPerSec = settings.bytesPerSec;
}

std::string copyName(Time dataTime, bool isPartial) {
  return std::string(isPartial ? kPartialPrefix : "").append(kCopyPrefix) + compactTime(dataTime);
}

std::string baseSnapshotName(uint64_t mirror, Time now, std::optional<MirrorSettings> former) {
  auto name = baseSnapshotPrefix(mirror) + compactTime(now);
  if (!former) return name;
  return name +
         kj::str("-was-", former->everySec, "-", former->keep, "-", former->bytesPerSec).cStr();
}

std::optional<MirrorSettings> formerSettings(const std::vector<SnapshotInfo>& snapshots) {
  const std::regex form(R"(-was-([1-9]\d{0,8})-([1-9]\d{0,8})-(\d{1,19}))");
  for (auto& one : snapshots) {
    std::smatch parts;
    if (!mirrorOfBaseName(one.name) || !std::regex_search(one.name, parts, form)) continue;
    return MirrorSettings{static_cast<uint32_t>(std::stoul(parts[1])),
                          std::min<uint32_t>(std::stoul(parts[2]), kScheduleKeepMax),
                          std::stoull(parts[3])};
  }
  return std::nullopt;
}

std::string divergedName(Time now) {
  return std::string(kDivergedPrefix) + compactTime(now);
}

bool isDivergedName(const std::string& name) {
  return name.starts_with(kDivergedPrefix);
}

bool isCopyName(const std::string& name) {
  // Exactly as copyName() makes it, so that an administrator's own snapshots do not age out.
  auto pattern = copyName(Time(), name.starts_with(kPartialPrefix));
  if (name.size() < pattern.size()) return false;
  auto matches = [](unsigned char wanted, unsigned char c) {
    return isdigit(wanted) != 0 ? isdigit(c) != 0 : wanted == c;
  };
  return std::equal(pattern.begin(), pattern.end(), name.begin(), matches);
}

bool isPartialName(const std::string& name) {
  return name.starts_with(kPartialPrefix) && isCopyName(name);
}

bool isSharedName(const std::string& name) {
  return isCopyName(name) || mirrorOfBaseName(name);
}

std::optional<SnapshotInfo> withIdentity(const std::vector<SnapshotInfo>& snapshots,
                                         uint64_t identity) {
  auto found = std::ranges::find_if(snapshots, [identity](auto& one) {
    return one.identity == identity && isSharedName(one.name);
  });
  return identity == 0 || found == snapshots.end() ? std::nullopt : std::optional(*found);
}

Task<MirrorDirectory::Records> MirrorDirectory::records() {
  auto all = co_await vfs().offsite().records(user_);
  if (!all.ok()) failInMirror(label_, all.err());
  Records own{std::nullopt, all->now};
  for (auto& mirror : all->mirrors) {
    if (mirror.directory == inode_->ino) own.mirror = mirror;
  }
  co_return own;
}

Task<std::vector<SnapshotInfo>> MirrorDirectory::snapshots() {
  auto all = co_await vfs().snapshots().visibleIn(inode_->ino);
  if (!all.ok()) failInMirror(label_, all.err());
  std::erase_if(*all, [this](auto& one) { return one.directory != inode_->ino || one.uid != 0; });
  std::reverse(all->begin(), all->end());
  co_return kj::mv(*all);
}

Task<SnapshotInfo> MirrorDirectory::take(std::string name, uint64_t identity) {
  // The name server takes the same name and identity for a retry, so those are passed over here.
  auto others = co_await snapshots();
  for (uint32_t number = 1;; ++number) {
    auto candidate = number == 1 ? name : name + "-" + std::to_string(number);
    if (std::ranges::count(others, candidate, &SnapshotInfo::name) != 0) continue;
    auto made = co_await vfs().snapshots().create(inode_->ino, candidate, Caller(), identity);
    if (made.ok()) co_return kj::mv(*made);
    if (auto* reason = whyNoMirrorSnapshot(made.err()))
      failCommand(kExitFailed, label_ + ": " + reason);
    if (made.err() != Errno::EXIST) failInMirror(label_, made.err());
  }
}

Task<SnapshotInfo> MirrorDirectory::takeHeld(std::string name, uint64_t identity) {
  auto made = co_await take(kj::mv(name), identity);
  co_await putOnHold(made);
  co_return made;
}

Task<void> MirrorDirectory::putOnHold(SnapshotInfo snapshot) {
  auto err = co_await vfs().snapshots().setHold(snapshot.id, true, Caller());
  if (err != Errno::OK) failInMirror(label_, err);
}

bool MirrorDirectory::isSound(const std::vector<SnapshotInfo>& among, uint64_t identity) {
  return std::ranges::none_of(among, [identity, now = vfs().past().generation()](auto& one) {
    return one.identity == identity && leapOf(one.id, kVersionBits) < now;
  });
}

Task<bool> MirrorDirectory::differ(SnapshotInfo from, SnapshotInfo to, PathChangeVisitor tell) {
  bool differs = false;
  auto note = [&differs, &tell](PathChange change) {
    differs = true;
    return tell(kj::mv(change));
  };
  auto err = co_await listPathChanges(root_.host(), scope(from.id, to.id), note);
  if (err != Errno::OK) failInMirror(label_, err);
  co_return differs;
}

Task<Errno> MirrorDirectory::keepingMtime(HeldInode directory,
                                          kj::Function<kj::Promise<Errno>()> change) {
  auto before = co_await vfs().getattr(directory->ino);
  if (!before.ok()) co_return before.err();
  auto err = co_await change();
  if (err != Errno::OK) co_return err;
  auto after = co_await vfs().getattr(directory->ino);
  if (!after.ok() || after->mtime == before->mtime) co_return after.err();
  SetAttr mtime;
  mtime.mtime = true;
  mtime.to = *before;
  auto restored = co_await vfs().setattr(directory->ino, mtime, nullptr, Caller());
  co_return restored.err();
}

Task<HeldInode> MirrorDirectory::enter(SnapshotInfo snapshot) {
  auto top = co_await hold(root_.host(), vfs().snapshots().enter(snapshot));
  if (!top.ok()) failInMirror(label_ + "/" + kSnapName + "/" + snapshot.name, top.err());
  co_return kj::mv(*top);
}

Task<void> MirrorDirectory::remove(SnapshotInfo snapshot) {
  auto err = co_await vfs().snapshots().remove(snapshot.id, Caller());
  if (err != Errno::OK && err != Errno::BUSY) failInMirror(label_, err);
}

Task<void> MirrorDirectory::removeBases(std::vector<SnapshotInfo> among, uint64_t mirror,
                                        std::vector<uint64_t> except) {
  for (auto& one : among) {
    if (mirrorOfBaseName(one.name) != mirror || std::ranges::count(except, one.id) != 0) continue;
    auto err = co_await vfs().snapshots().setHold(one.id, false, Caller());
    if (err != Errno::OK && err != Errno::NO_ENT) failInMirror(label_, err);
    co_await remove(one);
  }
}

}  // namespace dfs
