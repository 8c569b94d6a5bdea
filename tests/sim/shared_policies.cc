// New files in directories whose policies change at any time, and renames between these.

#include "tests/sim/policy_admin.h"
#include "tests/sim/shared_workload.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr size_t kAreas = 4, kAreaFilesMax = 60;

StoragePolicy policyOfArea(const PolicyMap& policies, const std::vector<InodeId>& areas, size_t i) {
  for (;; i /= 2) {
    if (auto own = policies.find(areas[i]); own != policies.end()) return own->second;
    if (i == 0) return {};
  }
}

}  // namespace

Task<void> SharedWorkload::prepareAreas() {
  areas_ = {kRootInode};
  for (size_t i = 1; i < kAreas; ++i) {
    auto name = "area" + std::to_string(i);
    auto made = co_await cluster_.client(0).vfs->mkdir(areas_[i / 2], name, 0755, {});
    KJ_REQUIRE(made.ok());
    areas_.push_back(made->ino);
  }
  auto synced = co_await cluster_.client(0).vfs->fsync(kRootInode, false);
  KJ_REQUIRE(synced == Errno::OK);
  for (auto area : areas_) admin_->manage(area);
}

void SharedWorkload::excuseAreaFiles(uint32_t client) {
  // An acknowledged rename is replayed even if it crosses a border by then (Q5).
  for (auto& file : areaFiles_) {
    if (file.client == client) admin_->oracle().excuse(file.ino);
  }
}

Task<void> SharedWorkload::writeAndMove(uint32_t client, uint32_t id) {
  if (areaFiles_.size() >= kAreaFilesMax || lost_[client] > 0) co_return;
  auto& c = cluster_.client(client);
  auto losses = lossesOf_[client];
  AreaFile file{{}, random_.below(kAreas), "f" + std::to_string(++moves_), client};
  auto what = c.machine + " create " + file.name + " in area " + std::to_string(file.area);
  now_[id] = what;
  auto made =
      co_await c.call(c.vfs->create(areas_[file.area], file.name, 0644, O_RDWR | O_CREAT, {}));
  result(client, what, made.err(), false);
  if (!made.ok()) co_return;
  file.ino = made->attr.ino;
  auto number = areaFiles_.size();
  areaFiles_.push_back(file);
  if (losses != lossesOf_[client]) excuseAreaFiles(client);
  // Some pass the size up to which they count as small (J3).
  uint64_t pieceBytes = random_.chance(80) ? 3000 : kSmallFileBytes / 3 + 1;
  auto pieces = random_.between(1, 4);
  bool isWhole = true, isReportedLost = false;
  for (uint64_t i = 0; i < pieces; ++i) {
    now_[id] = what =
        c.machine + " write " + file.name + " (ino " + std::to_string(file.ino.value) + ")";
    auto data = kj::heapArray<kj::byte>(asBytes(std::string(pieceBytes, 'a')));
    auto written = co_await c.call(
        c.vfs->write(made->opened.handle, i * pieceBytes, kj::mv(data), {}, nullptr));
    if (losses == lossesOf_[client]) result(client, what, written.err(), true);
    isWhole = isWhole && written.ok() && *written == pieceBytes;
    if (i == 0 && random_.chance(70))
      isReportedLost = co_await moveAreaFile(client, id, file, losses);
  }
  if (random_.chance(40) || isReportedLost) {
    auto err = co_await c.call(c.vfs->fsync(file.ino, false, made->opened.handle));
    if (losses == lossesOf_[client]) result(client, what + ", and fsync", err, true);
    if (isReportedLost && err != Errno::IO)
      journal_.fail(what + ": its rename answered io, but its fsync reports no loss");
    if (err == Errno::OK && isWhole && losses == lossesOf_[client])
      areaFiles_[number].firmBytes = pieces * pieceBytes;
  }
  co_await c.call(c.vfs->release(made->opened.handle));
  c.vfs->forget(file.ino, 1);
}

Task<void> SharedWorkload::checkAreaFiles() {
  if (admin_ == nullptr) co_return;
  auto& c = cluster_.client(0);
  auto live = admin_->oracle().files();
  for (auto& file : areaFiles_) {
    auto what = now_[0] = c.machine + " read " + file.name;
    if (file.firmBytes == 0 && std::ranges::count(live, file.ino) == 0) continue;
    auto opened = co_await c.call(c.vfs->open(file.ino, O_RDONLY, {}));
    if (!opened.ok())
      co_return journal_.fail(what + ": open answered " + nameOf(opened.err()).cStr());
    auto got = co_await c.call(c.vfs->read(opened->handle, 0, 2 * kSmallFileBytes));
    co_await c.call(c.vfs->release(opened->handle));
    if (!got.ok()) {
      journal_.fail(what + " answered " + nameOf(got.err()).cStr());
    } else if (file.firmBytes != 0 && asString(*got) != std::string(file.firmBytes, 'a')) {
      journal_.fail(what + " has other contents");
    }
  }
}

Task<bool> SharedWorkload::moveAreaFile(uint32_t client, uint32_t id, AreaFile file,
                                        uint64_t losses) {
  auto& c = cluster_.client(client);
  auto to = (file.area + random_.between(1, kAreas - 1)) % kAreas;
  auto what = c.machine + " rename " + file.name + " to area " + std::to_string(to);
  now_[id] = what;
  auto mark = admin_->mark();
  auto err =
      co_await c.call(c.vfs->rename(areas_[file.area], file.name, areas_[to], file.name, 0, {}));
  if (losses != lossesOf_[client]) co_return false;  // the file may have gone with the session
  if (err != Errno::OK && err != Errno::X_DEV) {
    // Unless the client knows that the new name is free, it syncs the file first (O3).
    bool isDataLoss = err == Errno::IO && !mayFail(client, err, false);
    result(client, what, err, isDataLoss);
    co_return isDataLoss;
  }
  journal_.note(what + " = " + nameOf(err).cStr());
  auto explains = [&](const PolicyMap& policies) {
    bool crosses = policyOfArea(policies, areas_, file.area) != policyOfArea(policies, areas_, to);
    return crosses == (err == Errno::X_DEV);
  };
  if (std::ranges::none_of(admin_->statesSince(mark), explains))
    journal_.fail(what + " answered " + nameOf(err).cStr());
  co_return false;
}

}  // namespace dfs
