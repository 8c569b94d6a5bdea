#include "tools/mirror/step_reader.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/inode_forms.h"

#include <fcntl.h>

#include <cstring>

namespace dfs {
namespace {

enum class UnitChange { NONE, WRITE, PUNCH };

[[noreturn]] void failUnreadable(const MirrorDirectory& directory, const DiffName& name,
                                 Errno err) {
  auto path = directory.label() + (name.path.above ? "/.../" : "/") + name.path.tail +
              (name.path.tail.empty() ? "" : "/") + name.name;
  if (err != Errno::IO) failInMirror(path, err);
  failCommand(kExitFailed, path +
                               " cannot be read. If `dfs fsck` finds it damaged, replace or "
                               "remove it, and run `dfs mirror sync --restart`");
}

kj::Promise<Outcome<HeldInode>> findInSnapshot(MirrorDirectory& directory, uint64_t snapshot,
                                               const DiffName& name) {
  auto parent = name.directory ? name.directory : directory.inode()->ino;
  return hold(directory.tree().host(),
              directory.vfs().snapshots().lookupIn(snapshot, parent, name.name));
}

Task<Outcome<OpenFile>> openInSnapshot(MirrorDirectory& directory, uint64_t snapshot,
                                       DiffName name) {
  auto file = co_await findInSnapshot(directory, snapshot, name);
  if (!file.ok()) co_return file.err();
  co_return co_await directory.tree().open(*file, O_RDONLY);
}

UnitChange compareUnit(Bytes unit, size_t at, const std::optional<Bytes>& old) {
  // Beyond the end of the old bytes lie zeros. None: they are unknown.
  if (old) {
    auto rest = old->slice(std::min(at, old->size()), old->size());
    auto common = std::min(unit.size(), rest.size());
    bool isSame = (common == 0 || memcmp(unit.begin(), rest.begin(), common) == 0) &&
                  isAllZeros(unit.slice(common, unit.size()));
    if (isSame) return UnitChange::NONE;
  }
  return isAllZeros(unit) ? UnitChange::PUNCH : UnitChange::WRITE;
}

void addUnitChanges(uint64_t offset, Bytes data,
                    kj::FunctionParam<UnitChange(Bytes unit, size_t at)> changeOf,
                    MirrorBatch& batch) {
  size_t runStart = 0;
  auto run = UnitChange::NONE;
  auto endRun = [&](size_t end) {
    if (run == UnitChange::WRITE) {
      auto write = batch.emplace_back().initStep().initWrite();
      write.setOffset(offset + runStart);
      write.setData(data.slice(runStart, end));
    } else if (run == UnitChange::PUNCH) {
      auto punch = batch.emplace_back().initStep().initPunch();
      punch.setOffset(offset + runStart);
      punch.setBytes(end - runStart);
    }
    runStart = end;
  };
  for (size_t at = 0; at < data.size(); at += kUnitBytes) {
    auto change = changeOf(data.slice(at, std::min(at + kUnitBytes, data.size())), at);
    if (change != run || at - runStart == kWriteBytesMax) endRun(at);
    run = change;
  }
  endRun(data.size());
}

Task<MirroredAttributes> readAttributes(MirrorDirectory& directory, uint64_t snapshot,
                                        DiffName name) {
  MirroredAttributes attributes{name.attr, {}};
  if (name.attr.xattrs) {
    auto inode = co_await findInSnapshot(directory, snapshot, name);
    if (!inode.ok()) failUnreadable(directory, name, inode.err());
    auto xattrs = co_await readXattrs(directory.vfs(), **inode);
    if (!xattrs.ok()) failUnreadable(directory, name, xattrs.err());
    attributes.xattrs = kj::mv(*xattrs);
  }
  co_return kj::mv(attributes);
}

}  // namespace

Task<MirrorBatch> readCreation(MirrorDirectory& directory, uint64_t snapshot, DiffName name,
                               bool withPermissions) {
  MirrorBatch batch(1);
  auto create = batch[0].initStep().initCreate();
  create.setName(dataOf(name.name));
  describeNode(name.attr, name.attr.ino, name.target, create.initNode());
  if (!withPermissions) co_return kj::mv(batch);
  auto attributes = co_await readAttributes(directory, snapshot, name);
  MirroredAttributes permissions{{}, onlyAccessAcl(kj::mv(attributes.xattrs))};
  permissions.attr.mode = name.attr.mode;
  permissions.attr.uid = name.attr.uid;
  permissions.attr.gid = name.attr.gid;
  toWire(permissions, create.initPermissions());
  co_return kj::mv(batch);
}

Task<MirrorBatch> readClosing(MirrorDirectory& directory, uint64_t snapshot, DiffName name) {
  auto attributes = co_await readAttributes(directory, snapshot, kj::mv(name));
  MirrorBatch batch(1);
  toWire(attributes, batch[0].initStep().initClose());
  co_return kj::mv(batch);
}

Task<Integrity> readIntegrity(MirrorDirectory& directory, uint64_t snapshot, DiffName name) {
  auto file = co_await findInSnapshot(directory, snapshot, name);
  if (!file.ok()) failUnreadable(directory, name, file.err());
  LossCheck losses(directory.vfs());
  auto integrity = co_await losses.exact(**file);
  if (!integrity.ok()) failUnreadable(directory, name, integrity.err());
  co_return *integrity;
}

Task<MirrorBatch> readBlockChanges(MirrorDirectory& directory, DiffScope scope,
                                   std::optional<DiffName> from, DiffName to, uint64_t index) {
  auto start = index * to.attr.blockBytes;
  auto end = start + std::min<uint64_t>(to.attr.blockBytes, to.attr.size - start);
  auto file = co_await openInSnapshot(directory, scope.to, to);
  if (!file.ok()) failUnreadable(directory, to, file.err());
  std::optional<OpenFile> oldFile;
  if (from && from->attr.size > start) {
    auto opened = co_await openInSnapshot(directory, scope.from, *from);
    if (!opened.ok()) failUnreadable(directory, *from, opened.err());
    oldFile.emplace(kj::mv(*opened));
  }
  MirrorBatch batch;
  for (auto offset = start; offset < end; offset += kWriteBytesMax) {
    auto bytes = static_cast<uint32_t>(std::min<uint64_t>(kWriteBytesMax, end - offset));
    auto data = co_await file->read(offset, bytes);
    if (!data.ok() || data->size() != bytes)
      failUnreadable(directory, to, data.ok() ? Errno::IO : data.err());
    Outcome<kj::Array<kj::byte>> old = kj::Array<kj::byte>();
    if (oldFile) old = co_await oldFile->read(offset, bytes);
    // An old version that is damaged only costs bandwidth.
    auto known = old.ok() ? std::optional<Bytes>(*old) : std::nullopt;
    auto changeOf = [&known](Bytes unit, size_t at) { return compareUnit(unit, at, known); };
    addUnitChanges(offset, *data, changeOf, batch);
  }
  co_return kj::mv(batch);
}

Task<MirrorBatch> compareBlock(MirrorDirectory& directory, uint64_t snapshot, DiffName name,
                               uint64_t index, MirrorAsker& asker, std::string path) {
  auto start = index * name.attr.blockBytes;
  auto size = std::min<uint64_t>(name.attr.blockBytes, name.attr.size - start);
  auto file = co_await openInSnapshot(directory, snapshot, name);
  if (!file.ok()) failUnreadable(directory, name, file.err());
  std::string block;
  while (block.size() < size) {
    auto bytes = static_cast<uint32_t>(std::min<uint64_t>(kReadBytesMax, size - block.size()));
    auto piece = co_await file->read(start + block.size(), bytes);
    if (!piece.ok() || piece->size() != bytes)
      failUnreadable(directory, name, piece.ok() ? Errno::IO : piece.err());
    block.append(piece->asChars().begin(), bytes);
  }
  Bytes data = dataOf(block);
  std::vector<bool> same;
  if (!isAllZeros(data)) same = co_await asker.sameUnits(path, start, data);
  MirrorBatch batch;
  if (std::find(same.begin(), same.end(), true) != same.end())
    describeRange(path, start, size, batch.emplace_back().initStep().initReuse());
  // Zeros are punched even without that step: an interrupted run may have had it.
  auto changeOf = [&same](Bytes unit, size_t at) {
    if (isAllZeros(unit)) return UnitChange::PUNCH;
    return same[at / kUnitBytes] ? UnitChange::NONE : UnitChange::WRITE;
  };
  addUnitChanges(start, data, changeOf, batch);
  co_return kj::mv(batch);
}

}  // namespace dfs
