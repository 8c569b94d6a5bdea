#include "tools/gateway/s3/folders.h"

#include "common/crypto/secrets.h"
#include "fuse-client/paths/text_attribute.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/guard.h"

namespace dfs::gateway::s3 {
namespace {

// "object", or for an implied directory the fingerprint that it had when it was made.
constexpr const char *kFolderAttribute = "user.s3.folder", *kObjectMark = "object";

Names firstNames(const Names& names, size_t count) {
  return {names.begin(), names.begin() + static_cast<ptrdiff_t>(count)};
}

Task<std::string> markOf(Vfs& vfs, Attr directory) {
  if (!directory.xattrs) co_return "";
  co_return co_await must(textAttribute(vfs, directory.ino, kFolderAttribute));
}

Task<std::string> fingerprintOf(Vfs& vfs, Attr directory) {
  Query all{{"", kj::str(directory.mode, ' ', directory.uid, ' ', directory.gid).cStr()}};
  std::vector<std::string> names;
  if (directory.xattrs) names = co_await must(vfs.listxattr(directory.ino, Caller()));
  for (auto& name : names) {
    if (name == kFolderAttribute || name == kMetadataAttribute) continue;
    auto value = co_await must(textAttribute(vfs, directory.ino, name));
    all[name] = value;
  }
  co_return page::escapeHex(bytesOfUuid(fingerprint(queryText(all))));
}

kj::Promise<Errno> setText(S3Call& call, InodeId ino, const char* name, const std::string& text,
                           Vfs::Replace replace = Vfs::Replace::EITHER) {
  return call.tree.vfs().setxattr(ino, name, copyOf(text), replace, call.tree.caller());
}

Task<void> dropMetadata(S3Call& call, InodeId ino) {
  auto err = co_await call.tree.vfs().removexattr(ino, kMetadataAttribute, call.tree.caller());
  if (err != Errno::NO_DATA) must(err);
}

Task<bool> pruneOne(S3Call& call, Names names) {
  constexpr uint32_t kFewEntries = 4;
  auto& vfs = call.tree.vfs();
  auto spot = co_await must(call.tree.locate(pathOf(names), LastLink::KEEP));
  if (!spot.inode) co_return true;
  if (!spot.inode->isDirectory() || !(*spot.inode)->xattrs) co_return false;
  DirectoryReader reader(call.tree, *spot.inode);
  auto entries = co_await must(reader.nextNames(kFewEntries));
  if (!entries.empty()) co_return false;
  auto turn = co_await call.turn({subjectOf(spot)});
  spot = co_await call.again(spot);
  if (!spot.inode) co_return true;
  auto mark = co_await markOf(vfs, **spot.inode);
  auto now = co_await fingerprintOf(vfs, **spot.inode);
  if (!spot.inode->isDirectory() || mark != now) co_return false;
  bool isKept = co_await hasSettings(vfs, **spot.inode);
  if (isKept) co_return false;
  co_await checkDavLocks(call, names, Change::NAME);
  auto err = co_await call.tree.remove(spot);
  co_return err == Errno::OK;
}

Task<void> makeImplied(S3Call& call, Names names) {
  auto spot = co_await call.place(names, LastLink::KEEP);
  if (!spot.inode) co_await checkDavLocks(call, names, Change::NAME);
  auto made = co_await call.tree.makeDirectory(spot);
  if (made.err() == Errno::EXIST) co_return;
  auto directory = must(kj::mv(made));
  auto mark = co_await fingerprintOf(call.tree.vfs(), *directory);
  auto err = co_await setText(call, directory->ino, kFolderAttribute, mark, Vfs::Replace::CREATE);
  if (err != Errno::EXIST) must(err);
}

}  // namespace

void refuseKeyConflict() {
  refuse(409, "KeyConflict",
         "keys are paths of files here, so one cannot be both an object and the folder of others, "
         "like a and a/b");
}

Task<FolderKind> folderKind(Vfs& vfs, Attr directory) {
  auto mark = co_await markOf(vfs, directory);
  if (mark.empty()) co_return FolderKind::PLAIN;
  co_return mark == kObjectMark ? FolderKind::OBJECT : FolderKind::IMPLIED;
}

Task<bool> hasSettings(Vfs& vfs, Attr directory) {
  auto own = co_await must(vfs.snapshots().settingsOf(directory.ino, directory.btime, vfs.root()));
  auto rule = co_await must(vfs.past().keeping(directory.ino));
  co_return !own.limit.isZero() || !own.eachLimit.isZero() || !own.schedules.empty() ||
      own.policy || !rule.inherited;
}

Task<Parents> parentsOf(S3Call& call, Names names) {
  auto directory = co_await must(call.tree.find("/"));
  Parents parents;
  for (; parents.count + 1 < names.size(); ++parents.count) {
    auto found = co_await call.tree.spotIn(directory, names[parents.count]);
    bool wasPruned = found.err() == Errno::NO_ENT || found.err() == Errno::STALE;
    if (wasPruned && parents.count > 0) co_return Parents{parents.count - 1};
    auto spot = must(kj::mv(found));
    if (spot.inode && spot.inode->isSymlink()) {
      refuse(409, "KeyConflict",
             "a folder of this key is a symbolic link; change the object by its real key");
    }
    parents.isBlocked = spot.inode && !spot.inode->isDirectory();
    if (!spot.inode || parents.isBlocked) break;
    directory = *spot.inode;
  }
  co_return parents;
}

Task<Names> firstMissing(S3Call& call, Names names) {
  auto parents = co_await parentsOf(call, names);
  if (parents.isBlocked) refuseKeyConflict();
  co_return firstNames(names, parents.count + 1);
}

Task<void> makeParents(S3Call& call, Names names) {
  auto missing = co_await firstMissing(call, names);
  for (auto count = missing.size(); count < names.size(); ++count)
    co_await makeImplied(call, firstNames(names, count));
}

Task<void> pruneParents(S3Call& call, Names names) {
  for (names.pop_back(); !names.empty(); names.pop_back()) {
    auto pruned = co_await attempt(kj::Promise<bool>(pruneOne(call, names)));
    if (!pruned.value.orDefault(false)) co_return;
  }
}

Task<HeldInode> putFolder(S3Call& call, Names names, Metadata metadata) {
  auto spot = co_await call.place(names, LastLink::KEEP);
  auto turn = co_await call.turn({subjectOf(spot)});
  spot = co_await call.again(spot);
  if (spot.inode && !spot.inode->isDirectory()) refuseKeyConflict();
  auto kind = FolderKind::IMPLIED;
  if (spot.inode) kind = co_await folderKind(call.tree.vfs(), **spot.inode);
  Spot object{spot.directory, spot.name, kind == FolderKind::IMPLIED ? std::nullopt : spot.inode};
  co_await checkConditions(call, names, object);
  co_await checkDavLocks(call, names, spot.inode ? Change::CONTENTS : Change::NAME);
  if (!spot.inode) spot.inode = co_await must(call.tree.makeDirectory(spot));
  auto directory = *spot.inode;
  co_await must(call.tree.may(*directory, kToWrite));
  auto annotation = annotationOf(kj::mv(metadata));
  if (annotation.valueFor) {
    co_await must(
        setText(call, directory->ino, kMetadataAttribute, annotation.valueFor(*directory)));
  } else if (directory->xattrs) {
    co_await dropMetadata(call, directory->ino);
  }
  co_await must(setText(call, directory->ino, kFolderAttribute, kObjectMark));
  co_await must(call.tree.sync(directory));
  co_return directory;
}

Task<void> removeFolder(S3Call& call, Spot spot) {
  auto err = co_await call.tree.remove(spot);
  if (err != Errno::NOT_EMPTY || !spot.inode) co_return must(err);
  auto directory = **spot.inode;
  auto kind = co_await folderKind(call.tree.vfs(), directory);
  if (kind != FolderKind::OBJECT) co_return;
  co_await must(call.tree.may(directory, kToWrite));
  co_await dropMetadata(call, directory.ino);
  auto mark = co_await fingerprintOf(call.tree.vfs(), directory);
  co_await must(setText(call, directory.ino, kFolderAttribute, mark));
}

}  // namespace dfs::gateway::s3
