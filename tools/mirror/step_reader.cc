#include "tools/mirror/step_reader.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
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

void addUnitChanges(uint64_t offset, Bytes data, const std::optional<Bytes>& old,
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
    auto change = compareUnit(data.slice(at, std::min(at + kUnitBytes, data.size())), at, old);
    if (change != run) endRun(at);
    run = change;
  }
  endRun(data.size());
}

}  // namespace

Task<MirrorBatch> readClosing(MirrorDirectory& directory, uint64_t snapshot, DiffName name) {
  MirroredAttributes attributes{name.attr, {}};
  if (name.attr.xattrs) {
    auto inode = co_await findInSnapshot(directory, snapshot, name);
    if (!inode.ok()) failUnreadable(directory, name, inode.err());
    auto xattrs = co_await readXattrs(directory.vfs(), **inode);
    if (!xattrs.ok()) failUnreadable(directory, name, xattrs.err());
    attributes.xattrs = kj::mv(*xattrs);
  }
  MirrorBatch batch(1);
  toWire(attributes, batch[0].initStep().initClose());
  co_return kj::mv(batch);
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
    addUnitChanges(offset, *data, old.ok() ? std::optional<Bytes>(*old) : std::nullopt, batch);
  }
  co_return kj::mv(batch);
}

}  // namespace dfs
