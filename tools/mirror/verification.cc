#include "tools/mirror/verification.h"

#include "common/base/checksum.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/snapshot_use.h"
#include "fuse-client/paths/tree_iterator.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/inode_forms.h"

#include <fcntl.h>

namespace dfs {
namespace {

using VerifiedEntry = schema::MirrorMessage::Entry;

std::string pathBelow(const std::string& parent, const std::string& name) {
  return parent.size() > kTargetBytesMax ? parent : parent + "/" + name;
}

Task<Outcome<uint64_t>> digestOfContents(Tree& tree, HeldInode inode) {
  // Of the units that are not zeros, with their offsets.
  auto file = co_await tree.open(inode, O_RDONLY);
  if (!file.ok()) co_return file.err();
  uint64_t digest = 0;
  for (uint64_t offset = 0; offset < inode->size; offset += kReadBytesMax) {
    if (inode->allocated < inode->size / 2) {
      auto next = co_await tree.vfs().seek(file->handle(), offset, true);
      if (!next.ok()) co_return next.err();
      if (*next == nullptr) break;
      offset = next->orDefault(0) / kUnitBytes * kUnitBytes;
    }
    auto data = co_await file->read(offset, kReadBytesMax);
    if (!data.ok()) co_return data.err();
    for (size_t at = 0; at < data->size(); at += kUnitBytes) {
      auto unit = data->slice(at, std::min(at + kUnitBytes, data->size()));
      if (!isAllZeros(unit)) digest = checksum(unit, digest ^ (offset + at));
    }
  }
  co_return digest;
}

Task<Errno> describeEntry(Tree& tree, HeldInode inode, VerifiedEntry::Builder to) {
  auto& vfs = tree.vfs();
  Outcome<std::string> target = std::string();
  if (inode.isSymlink()) target = co_await vfs.readlink(inode->ino);
  if (!target.ok()) co_return target.err();
  describeNode(*inode, vfs.past().origin(inode->ino), *target, to.initNode());
  auto xattrs = co_await readXattrs(vfs, *inode);
  if (!xattrs.ok()) co_return xattrs.err();
  toWire(MirroredAttributes{*inode, *xattrs}, to.initAttributes());
  if (!inode.isFile() || inode->size == 0) co_return Errno::OK;
  auto digest = co_await digestOfContents(tree, inode);
  if (digest.ok()) to.setDigest(*digest);
  co_return digest.err();
}

Task<HeldInode> enterPinned(MirrorDirectory& directory, SnapshotInfo snapshot, SnapshotUse& use) {
  auto top = co_await directory.enter(kj::mv(snapshot));
  auto err = co_await use.begin(top);
  if (err != Errno::OK) failInMirror(directory.label(), err);
  co_return top;
}

const char* differenceOf(VerifiedEntry::Reader theirs, VerifiedEntry::Reader own) {
  auto a = fromWire(theirs.getAttributes()), b = fromWire(own.getAttributes());
  auto x = theirs.getNode(), y = own.getNode();
  if (x.getKind() != y.getKind() || x.getRdev() != y.getRdev()) return "its type differs";
  if (x.getTarget() != y.getTarget()) return "its target differs";
  if (a.attr.size != b.attr.size || theirs.getDigest() != own.getDigest())
    return "its contents differ";
  if (a.attr.uid != b.attr.uid || a.attr.gid != b.attr.gid) return "its owner or group differs";
  if (a.attr.mode != b.attr.mode) return "its mode differs";
  if (a.attr.mtime != b.attr.mtime) return "its modification time differs";
  return a.xattrs != b.xattrs ? "its ACL or extended attributes differ" : nullptr;
}

class CopyVerifier {
 public:
  CopyVerifier(MirrorDirectory& directory, HeldInode top, MirrorObserver& observer,
               Verification& result)
      : directory_(directory), top_(kj::mv(top)), observer_(observer), result_(result) {}

  Task<void> compare(VerifiedEntry::Reader theirs) {
    auto depth = theirs.getDepth();
    if (depth > levels_.size() || (depth == 0) != (result_.entries++ == 0))
      failMalformed("an entry is out of order");
    co_await leave(depth);
    auto name = textOf(theirs.getName());
    auto path = depth == 0 ? directory_.label() : pathBelow(levels_.back().path, name);
    auto own = co_await find(name, path);
    if (own) co_await compare(theirs, *own, path);
    if (theirs.getNode().getKind() != schema::Kind::DIRECTORY) co_return;
    levels_.push_back({path, own && own->isDirectory() ? own : std::nullopt});
  }

  Task<void> leave(size_t depth) {
    for (; levels_.size() > depth; levels_.pop_back()) {
      auto& level = levels_.back();
      if (!level.directory) continue;
      DirectoryReader reader(directory_.tree(), *level.directory);
      uint64_t count = 0;
      for (;;) {
        auto page = co_await reader.next();
        if (!page.ok()) failInMirror(level.path, page.err());
        if (page->empty()) break;
        count += page->size();
      }
      if (count != level.found) differs(level.path, "it has entries that the source lacks");
    }
  }

 private:
  struct Level {
    std::string path;
    std::optional<HeldInode> directory;  // none: the copy lacks it
    uint64_t found = 0;
  };

  Task<std::optional<HeldInode>> find(std::string name, std::string path) {
    if (levels_.empty()) co_return top_;
    auto& parent = levels_.back();
    if (!parent.directory) co_return std::nullopt;
    auto looking = directory_.vfs().lookup((*parent.directory)->ino, name);
    auto found = co_await hold(directory_.tree().host(), kj::mv(looking));
    if (found.err() == Errno::NO_ENT) {
      differs(path, "it is missing");
      co_return std::nullopt;
    }
    if (!found.ok()) failInMirror(path, found.err());
    parent.found += 1;
    co_return *found;
  }

  Task<void> compare(VerifiedEntry::Reader theirs, HeldInode inode, std::string path) {
    if (theirs.getIsLost() || fromWire(theirs.getAttributes()).xattrs.contains(kGapMarkName)) {
      result_.lostAtSource += 1;
      co_return differs(path, "the source has lost its data");
    }
    OutgoingMirrorMessage message;
    auto own = message.root().initEntry();
    auto err = co_await describeEntry(directory_.tree(), inode, own);
    if (err == Errno::IO) co_return differs(path, "it cannot be read");
    if (err != Errno::OK) failInMirror(path, err);
    observer_.progressed(path, inode->allocated);
    if (auto* how = differenceOf(theirs, own)) co_return differs(path, how);
    // A file of the source may have further names outside the directory.
    auto theirKey = theirs.getNode().getLinkKey();
    auto ownKey = directory_.vfs().past().origin(inode->ino).value;
    bool isAlike = theirKey == 0
                       ? own.getNode().getLinkKey() == 0
                       : ownOf_.emplace(theirKey, ownKey).first->second == ownKey &&
                             theirsOf_.emplace(ownKey, theirKey).first->second == theirKey;
    if (!isAlike) differs(path, "its hard links differ");
  }

  void differs(const std::string& path, const char* how) {
    result_.differences += 1;
    observer_.differs(path, how);
  }

  MirrorDirectory& directory_;
  const HeldInode top_;
  MirrorObserver& observer_;
  Verification& result_;
  std::vector<Level> levels_;
  std::map<uint64_t, uint64_t> ownOf_, theirsOf_;  // by link key
};

}  // namespace

Task<void> sendEntries(MirrorDirectory& directory, SnapshotInfo snapshot, MirrorChannel& channel) {
  SnapshotUse use(directory.tree());
  auto top = co_await enterPinned(directory, kj::mv(snapshot), use);
  TreeIterator entries(directory.tree(), top);
  LossCheck losses(directory.vfs());
  for (std::optional next = TreeIterator::Entry{{top, "", top}, "", 0}; next;) {
    OutgoingMirrorMessage message;
    auto entry = message.root().initEntry();
    entry.setDepth(next->depth);
    entry.setName(dataOf(next->spot.name));
    auto err = co_await describeEntry(directory.tree(), *next->spot.inode, entry);
    if (err == Errno::IO) {
      auto integrity = co_await losses.exact(**next->spot.inode);
      entry.setIsLost(integrity.ok() && isLost(*integrity));
    }
    if (err != Errno::OK && !entry.getIsLost()) failInMirror(directory.label() + next->path, err);
    co_await channel.send(message.root());
    auto found = co_await entries.next();
    if (!found.ok()) failInMirror(directory.label() + entries.failedPath(), found.err());
    next = kj::mv(*found);
  }
  co_await use.end();
}

Task<Verification> verifyMirror(MirrorDirectory& directory, MirrorChannel& channel,
                                RoundOptions options, MirrorObserver& observer) {
  auto records = co_await directory.records();
  auto all = co_await directory.snapshots();
  auto record = records.mirror.value_or(MirrorInfo());
  auto last = std::ranges::find(all, record.snapshot, &SnapshotInfo::id);
  if (last == all.end())
    failCommand(kExitNotFound, directory.label() + " has no complete copy yet");
  SnapshotUse use(directory.tree());
  auto top = co_await enterPinned(directory, *last, use);
  MirrorGreeting greeting{record.id, {.snapshots = {}, .bases = {last->identity}}};
  auto answer = co_await greetSource(channel, kj::mv(options), greeting);
  if (answer->root().getWelcome().getBase() != last->identity) {
    failCommand(kExitNotFound, "the source no longer has the snapshot of which " + last->name +
                                   " is a copy; run `dfs mirror sync`, and try again");
  }
  OutgoingMirrorMessage request;
  request.root().setVerify();
  co_await channel.send(request.root());
  observer.expects(last->size.bytes);
  Verification result{last->name};
  CopyVerifier verifier(directory, top, observer, result);
  for (;;) {
    auto received = co_await channel.receive();
    if (received->root().isEnd() && result.entries != 0) break;
    if (!received->root().isEntry()) failMalformed("a message is out of order");
    co_await verifier.compare(received->root().getEntry());
  }
  co_await verifier.leave(0);
  co_await use.end();
  co_return result;
}

}  // namespace dfs
