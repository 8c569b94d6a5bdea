// The durability workload's programs that change a file in place, through several descriptors.

#include "fuse-client/vfs/snapshots.h"
#include "tests/sim/durability_workload.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr uint64_t kCell = FileStates::kCellBytes;
constexpr uint32_t kCellsMax = 280;  // three small blocks
constexpr uint32_t kCellsPerChangeMax = 24;
constexpr size_t kDescriptorsMax = 2;

}  // namespace

Task<void> DurabilityWorkload::useFile(uint32_t id) {
  auto& file = files_[id];
  if (file.handles.empty() || random_.chance(8)) co_return co_await reopen(id);
  auto handle = file.handles[random_.below(file.handles.size())];
  auto kind = random_.below(100);
  if (kind < 9 || file.latest.largest() > kCellsMax) {
    co_await resizeFile(id, handle);
  } else if (kind < 60) {
    co_await writeFile(id, handle, kind < 42);
  } else if (kind < 66) {
    co_await changeSpace(id, handle);
  } else if (kind < 80) {
    auto isSynced = co_await syncFile(id, handle);
    if (!isSynced || random_.chance(85)) co_return;
    co_await closeAll(id);
    file.mount = (file.mount + 1) % kMounts;
  } else if (kind < 97) {
    co_await checkFile(id, kind < 92 ? file.mount : (file.mount + 1) % kMounts, "");
  } else if (id == 0) {
    co_await toggleSnapshot(id);
  }
}

Task<void> DurabilityWorkload::reopen(uint32_t id) {
  auto& file = files_[id];
  if (file.handles.size() == kDescriptorsMax) co_await closeAll(id);
  auto what = describe(id, file.mount, "open file " + std::to_string(id));
  // As a kernel would: the mount forgets reported errors of files that nobody has looked up.
  auto found =
      co_await call(file.mount, vfs(file.mount).lookup(fileDirectory_, std::to_string(id + 1)));
  if (!found.ok()) co_return void(succeeded(what, found.err()));
  auto opened = co_await call(file.mount, vfs(file.mount).open(file.ino, O_RDWR, {}));
  if (succeeded(what, opened.err())) file.handles.push_back(opened->handle);
}

Task<void> DurabilityWorkload::closeAll(uint32_t id) {
  auto& file = files_[id];
  for (auto handle : std::exchange(file.handles, {})) {
    auto what = describe(id, file.mount, "close file " + std::to_string(id));
    auto err = co_await call(file.mount, vfs(file.mount).flush(handle));
    changed(what, err);
    co_await call(file.mount, vfs(file.mount).release(handle));
  }
}

Task<bool> DurabilityWorkload::changeFile(File& file, std::string what, Change change,
                                          kj::Promise<Errno> work) {
  auto after = file.allowed;
  change(after);
  file.allowed.add(after);
  file.allowed.addPartialGrowth();
  // Any part of it may happen if it fails, or if the mount crashes meanwhile.
  after = file.latest;
  change(after);
  file.latest.add(after);
  file.latest.addPartialGrowth();
  auto err = co_await call(file.mount, kj::mv(work));
  bool isDone = changed(what, err);
  if (isDone) file.latest = kj::mv(after);
  co_return isDone;
}

Task<void> DurabilityWorkload::writeFile(uint32_t id, FileHandle handle, bool appends) {
  auto& file = files_[id];
  auto count = static_cast<uint32_t>(random_.between(1, kCellsPerChangeMax));
  auto at = static_cast<uint32_t>(random_.below(file.latest.largest() + kCellsPerChangeMax));
  auto value = file.lastValue = static_cast<uint8_t>(file.lastValue % 255 + 1);
  WriteHow how{.append = appends, .durable = random_.chance(8), .dataOnly = random_.chance(50)};
  auto what = describe(
      id, file.mount,
      kj::str(how.durable ? "synced " : "", "write to file ", id, ": ", count, " cells of ",
              unsigned{value}, " at ", appends ? kj::str("the end") : kj::str(at))
          .cStr());
  auto data = kj::heapArray<kj::byte>(count * kCell);
  memset(data.begin(), value, data.size());
  auto work = vfs(file.mount)
                  .write(handle, at * kCell, kj::mv(data), how, nullptr)
                  .then([count](Outcome<uint32_t>&& done) {
                    return done.ok() && *done < count * kCell ? Errno::IO : done.err();
                  });
  Change change = [=](FileStates& states) {
    appends ? states.append(count, value) : states.write(at, count, value);
  };
  auto isDone = co_await changeFile(file, what, change, kj::mv(work));
  // It promises only its own bytes.
  if (isDone && how.durable && !appends) change(file.allowed);
}

Task<void> DurabilityWorkload::resizeFile(uint32_t id, FileHandle handle) {
  auto& file = files_[id];
  auto size = static_cast<uint32_t>(
      random_.below(random_.chance(70) ? file.latest.largest() + 1 : kCellsMax));
  SetAttr set;
  set.size = true;
  set.to.size = size * kCell;
  auto what = describe(id, file.mount, kj::str("truncate file ", id, " to ", size).cStr());
  auto work = vfs(file.mount).setattr(file.ino, set, handle, {}).then([](Outcome<Attr>&& done) {
    return done.err();
  });
  Change change = [size](FileStates& states) { states.resize(size); };
  co_await changeFile(file, what, change, kj::mv(work));
}

Task<void> DurabilityWorkload::changeSpace(uint32_t id, FileHandle handle) {
  auto& file = files_[id];
  auto how = static_cast<SpaceChange>(random_.below(3));
  auto at = static_cast<uint32_t>(random_.below(file.latest.largest() + 1));
  auto count = static_cast<uint32_t>(random_.between(1, kCellsMax / 2));
  auto what = describe(
      id, file.mount,
      kj::str("fallocate mode ", static_cast<int>(how), " in file ", id, ": ", count, " at ", at)
          .cStr());
  auto work = vfs(file.mount).fallocate(handle, how, at * kCell, count * kCell, false, nullptr);
  Change change = [=](FileStates& states) {
    if (how != SpaceChange::ALLOCATE) states.punch(at, count);
    if (how != SpaceChange::PUNCH) states.extendTo(at + count);
  };
  co_await changeFile(file, what, change, kj::mv(work));
}

Task<bool> DurabilityWorkload::syncFile(uint32_t id, FileHandle handle) {
  auto& file = files_[id];
  bool dataOnly = random_.chance(50);
  auto what =
      describe(id, file.mount, (dataOnly ? "fdatasync file " : "fsync file ") + std::to_string(id));
  auto err = co_await call(file.mount, vfs(file.mount).fsync(file.ino, dataOnly, handle));
  if (!changed(what, err)) {
    co_await acceptLoss(id, what + " has failed");
    co_return false;
  }
  file.allowed = file.latest;
  auto attr = co_await call(file.mount, vfs(file.mount).getattr(file.ino));
  if (!attr.ok()) co_return succeeded(what + ", then stat", attr.err());
  if (!file.allowed.narrowTo(attr->size / kCell))
    journal_.fail(what + " succeeded, and it has " + std::to_string(attr->size) + " bytes");
  file.latest = file.allowed;
  co_return true;
}

Task<Outcome<std::string>> DurabilityWorkload::readFile(uint32_t mount, InodeId ino) {
  auto opened = co_await call(mount, vfs(mount).open(ino, O_RDONLY, {}));
  if (!opened.ok()) co_return opened.err();
  auto data = co_await call(mount, vfs(mount).read(opened->handle, 0, kReadBytesMax));
  co_await call(mount, vfs(mount).release(opened->handle));
  if (!data.ok()) co_return data.err();
  co_return std::string(data->asChars().begin(), data->size());
}

Task<void> DurabilityWorkload::checkFile(uint32_t id, uint32_t mount, std::string when) {
  if (!mounts_[mount].attached) co_return;
  auto what = describe(id, mount, "read file " + std::to_string(id) + when);
  auto bytes = co_await readFile(mount, files_[id].ino);
  // S3: a read fails if its session ends meanwhile, and takes writes to the file along.
  if (bytes.err() == Errno::IO && hasLostClients_) bytes = co_await readFile(mount, files_[id].ino);
  if (!succeeded(what, bytes.err())) co_return;
  if (auto wrong = files_[id].allowed.mismatch(*bytes); !wrong.empty())
    journal_.fail(what + ": neither synced nor written later: " + wrong);
  auto outdated = files_[id].latest.mismatch(*bytes);
  if (!outdated.empty() && (mount == files_[id].mount || !mayFail()))
    co_await acceptLoss(id, what + ": not the last that was written: " + outdated);
}

Task<void> DurabilityWorkload::acceptLoss(uint32_t id, std::string what) {
  auto& file = files_[id];
  file.latest = file.allowed;
  if (hadFullDisk_) co_return;
  auto& mount = vfs(file.mount);
  auto handle = co_await call(file.mount, mount.opendir(fileDirectory_));
  if (!succeeded(what + ": opendir", handle.err())) co_return;
  auto entries = co_await call(file.mount, mount.readdir(fileDirectory_, *handle, 0, 1000, false));
  mount.releasedir(*handle);
  if (!succeeded(what + ": readdir", entries.err())) co_return;
  auto isCopy = [id](auto& entry) {
    return entry.name.starts_with(std::to_string(id + 1) + ".recovered-");
  };
  if (!hasLostClients_ || std::ranges::none_of(*entries, isCopy))
    journal_.fail(what + ", although its mount has survived");
}

Task<void> DurabilityWorkload::toggleSnapshot(uint32_t id) {
  // Under one, writes go to copies of the blocks (G7).
  auto mount = files_[id].mount;
  auto& snapshots = vfs(mount).snapshots();
  auto what = describe(id, mount, snapshot_ ? "remove the snapshot" : "take a snapshot");
  auto err = Errno::OK;
  if (auto old = std::exchange(snapshot_, std::nullopt)) {
    err = co_await call(mount, snapshots.remove(*old, {}));
  } else {
    auto name = "s" + std::to_string(++serial_);
    auto made = co_await call(mount, snapshots.create(fileDirectory_, name, {}));
    if (made.ok()) snapshot_ = made->id;
    err = made.err();
  }
  if (err != Errno::BUSY) changed(what, err);  // BUSY: lease holders wait for stores that are down
}

}  // namespace dfs
