#include "tools/mirror/gaps.h"

#include "common/posix/touched.h"
#include "tools/mirror/tree_walk.h"

#include <algorithm>

namespace dfs {
namespace {

Task<Errno> addIfGap(Vfs& vfs, LossCheck& losses, MirrorGap entry, MirrorGaps& gaps) {
  auto mark = co_await readMark(vfs, **entry.spot.inode);
  if (!mark.ok()) co_return mark.err();
  entry.kind = *mark;
  if (entry.kind == GapKind::NONE) {
    auto integrity = co_await losses.known(**entry.spot.inode);
    if (!integrity.ok() || *integrity == Integrity::WHOLE) co_return integrity.err();
    entry.kind = isLost(*integrity) ? GapKind::LOST : GapKind::UNAVAILABLE;
  }
  gaps.push_back(kj::mv(entry));
  co_return Errno::OK;
}

}  // namespace

std::string markValue(GapKind kind) {
  return kind == GapKind::MISSING ? "missing" : "outdated";
}

Task<Outcome<GapKind>> readMark(Vfs& vfs, Attr inode) {
  if (!inode.xattrs || inode.kind == schema::Kind::DIRECTORY) co_return GapKind::NONE;
  auto value = co_await vfs.getxattr(inode.ino, kGapMarkName);
  if (value.err() == Errno::NO_DATA) co_return GapKind::NONE;
  if (!value.ok()) co_return value.err();
  for (auto kind : {GapKind::MISSING, GapKind::OUTDATED}) {
    if (textOf(Bytes(*value)) == markValue(kind) + markEnding(vfs.past().origin(inode.ino)))
      co_return kind;
  }
  co_return GapKind::NONE;
}

Task<MirrorGaps> findGaps(MirrorDirectory& directory, HeldInode top, bool mayHaveMarks) {
  MirrorGaps gaps;
  LossCheck losses(directory.vfs());
  auto suspects = co_await losses.suspectsLoss();
  if (!suspects.ok()) failInMirror(directory.label(), suspects.err());
  if (!mayHaveMarks && !*suspects) co_return kj::mv(gaps);
  auto visit = [&](const Spot& spot, const std::string& path) -> kj::Promise<Errno> {
    return addIfGap(directory.vfs(), losses, {spot, path, GapKind::NONE}, gaps);
  };
  auto err = co_await visitAllBelow(directory.tree(), top, visit);
  if (err != Errno::OK) failInMirror(directory.label(), err);
  std::ranges::sort(gaps, {}, &MirrorGap::path);
  co_return kj::mv(gaps);
}

}  // namespace dfs
