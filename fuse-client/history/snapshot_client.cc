#include "fuse-client/history/snapshot_client.h"

#include "fuse-client/vfs/wire_forms.h"

#include <algorithm>

namespace dfs {
namespace {

using SnapshotPage = Outcome<capnp::Response<schema::Session::SnapshotsResults>>;

SnapshotInfo snapshotOf(schema::Snapshot::Reader r) {
  return {r.getId(),           textOf(r.getName()),     InodeId(r.getDirectory()),
          textOf(r.getPath()), r.getDirectoryRemoved(), fromWire(r.getCreated()),
          r.getUid(),          r.getEverySec(),         fromWire(r.getSize()),
          r.getHeldBytes(),    r.getOnHold(),           r.getInUse(),
          r.getIdentity()};
}

std::vector<SnapshotSchedule> schedulesOf(capnp::List<schema::SnapshotSchedule>::Reader list) {
  std::vector<SnapshotSchedule> all;
  for (auto one : list)
    all.push_back({one.getEverySec(), one.getKeep(), one.getUid(), one.getPaused()});
  return all;
}

Task<SnapshotPage> askSnapshotPage(MetadataClient& metadata, InodeId directory,
                                   std::optional<Caller> below, uint64_t after) {
  return askChecked<schema::Session::SnapshotsResults>(
      metadata, [directory, below = kj::mv(below), after](schema::Session::Client& session) {
        auto request = session.snapshotsRequest();
        request.setDirectory(directory.value);
        request.setBelow(below.has_value());
        if (below) toWire(*below, request.initCredentials());
        request.setAfter(after);
        return request;
      });
}

kj::Promise<Errno> errorOfChange(kj::Promise<Outcome<SnapshotInfo>> changed) {
  return changed.then([](Outcome<SnapshotInfo>&& outcome) { return outcome.err(); });
}

}  // namespace

KeepRule fromWire(schema::SetKeeping::Reader from) {
  return {.days = from.getDays(),
          .minAgeSec = from.getMinAge(),
          .enforced = from.getEnforcement() == schema::SetKeeping::Enforcement::ON};
}

DirectorySettings fromWire(schema::DirectorySettings::Reader from) {
  DirectorySettings settings{fromWire(from.getLimit()), schedulesOf(from.getSchedules()),
                             fromWire(from.getEachLimit())};
  if (from.hasEnforcedRule()) settings.enforcedRule = fromWire(from.getEnforcedRule());
  if (from.hasPolicy()) settings.policy = fromWire(from.getPolicy());
  settings.cold = fromWire(from.getCold());
  return settings;
}

Task<Outcome<std::vector<SnapshotInfo>>> askSnapshots(MetadataClient& metadata, InodeId directory,
                                                      std::optional<Caller> below) {
  std::vector<SnapshotInfo> all;
  uint64_t after = 0;
  do {
    auto page = co_await askSnapshotPage(metadata, directory, below, after);
    if (!page.ok()) co_return page.err();
    for (auto one : page->getSnapshots()) all.push_back(snapshotOf(one));
    after = page->getNext();
  } while (after != 0);
  std::reverse(all.begin(), all.end());
  co_return kj::mv(all);
}

Task<SnapshotClient::Changed> SnapshotClient::send(InodeId directory, Caller caller, Fill fill,
                                                   InodeId rollsBack) {
  auto make = [&](schema::Session::Client& session) {
    auto request = session.changeSnapshotsRequest();
    toWire(caller, request.initCredentials());
    request.initChange().setDirectory(directory.value);
    fill(request.getChange());
    request.setRollsBack(rollsBack.value);
    return request;
  };
  co_return co_await soft_(askChecked<schema::Session::ChangeSnapshotsResults>(metadata_, make));
}

Task<Outcome<SnapshotInfo>> SnapshotClient::change(InodeId directory, Caller caller, Fill fill) {
  if (readOnly_ || PastTree::has(directory)) co_return Errno::RO_FS;
  auto answer = co_await send(directory, kj::mv(caller), kj::mv(fill));
  if (!answer.ok()) co_return answer.err();
  auto created = snapshotOf(answer->getCreated());
  created.suspendedFiles = answer->getSuspendedFiles();
  for (auto path : answer->getSuspendedPaths()) created.suspendedPaths.push_back(textOf(path));
  co_return kj::mv(created);
}

kj::Promise<Outcome<SnapshotInfo>> SnapshotClient::create(InodeId directory, std::string name,
                                                          Caller caller, uint64_t identity) {
  if (name.size() > kNameBytesMax) return Outcome<SnapshotInfo>(Errno::INVAL);
  auto fill = [name = kj::mv(name),
               token = identity != 0 ? identity : env_.random.next()](auto to) {
    to.initCreate().setName(dataOf(name));
    to.getCreate().setToken(token);
  };
  return change(directory, kj::mv(caller), kj::mv(fill));
}

kj::Promise<Errno> SnapshotClient::remove(uint64_t id, Caller caller, bool force) {
  return errorOfChange(change(InodeId(), kj::mv(caller), [id, force](auto to) {
    to.setRemove(id);
    to.setForce(force);
  }));
}

kj::Promise<Errno> SnapshotClient::setHold(uint64_t id, bool onHold, Caller caller) {
  auto fill = [id, onHold](auto to) { onHold ? to.setHold(id) : to.setRelease(id); };
  return errorOfChange(change(InodeId(), kj::mv(caller), kj::mv(fill)));
}

kj::Promise<Errno> SnapshotClient::schedule(InodeId directory, SnapshotSchedule schedule,
                                            Caller caller) {
  return errorOfChange(change(directory, kj::mv(caller), [schedule](auto to) {
    to.initSchedule().setEverySec(schedule.everySec);
    to.getSchedule().setKeep(schedule.keep);
  }));
}

kj::Promise<Outcome<std::vector<SnapshotInfo>>> SnapshotClient::visibleIn(InodeId directory) {
  return soft_(askSnapshots(metadata_, directory, std::nullopt));
}

kj::Promise<Outcome<std::vector<SnapshotInfo>>> SnapshotClient::below(InodeId directory,
                                                                      Caller caller) {
  return soft_(askSnapshots(metadata_, directory, kj::mv(caller)));
}

kj::Promise<Outcome<Attr>> SnapshotClient::enter(SnapshotInfo snapshot) {
  return soft_(tree_.topOf(snapshot));
}

kj::Promise<Outcome<std::vector<SnapshotSchedule>>> SnapshotClient::schedules(InodeId directory) {
  return soft_(askSnapshotPage(metadata_, directory, std::nullopt, 0))
      .then([](SnapshotPage&& page) -> Outcome<std::vector<SnapshotSchedule>> {
        if (!page.ok()) return page.err();
        return schedulesOf(page->getSchedules());
      });
}

kj::Promise<Outcome<DirectorySettings>> SnapshotClient::settingsOf(InodeId directory, Time created,
                                                                   InodeId root) {
  auto make = [directory, root](schema::Session::Client& session) {
    auto request = session.snapshotsRequest();
    request.setDirectory(root.value);
    request.setSettingsOf(directory.value);
    return request;
  };
  return soft_(askChecked<schema::Session::SnapshotsResults>(metadata_, make))
      .then([created](SnapshotPage&& page) -> Outcome<DirectorySettings> {
        if (!page.ok()) return page.err();
        auto told = page->getSettings();
        auto unknownUpTo = fromWire(told.getUnknownUpTo());
        if (!page->hasSettings() || (unknownUpTo != Time() && created <= unknownUpTo))
          return Errno::NO_DATA;
        return fromWire(told);
      });
}

Task<Outcome<bool>> SnapshotClient::compareRows(InodeId inSnapshot, InodeId file) {
  // A block that a snapshot has is never written again (F4).
  for (uint64_t offset = 0;;) {
    auto then = co_await tree_.rows(inSnapshot, offset, kFileBytesMax);
    if (!then.ok()) co_return then.err();
    auto make = [file, first = offset / then->map.blockBytes()](schema::Session::Client& session) {
      auto request = session.rowsRequest();
      request.setIno(file.value);
      request.setFirst(first);
      request.setCount(UINT32_MAX);
      return request;
    };
    auto now = co_await askChecked<schema::Session::RowsResults>(metadata_, make);
    if (!now.ok()) co_return now.err();
    std::map<uint64_t, FileRow> rows;
    for (auto row : now->getRows())
      rows[row.getIndex()] = {BlockId(row.getBlock()), row.getEnd(), true};
    auto saved = then->map.rows();
    for (auto& one : saved) one.second.holes = {};  // they may have been corrected since (Q9)
    if (now->getSize() != then->map.size() || rows != saved) co_return false;
    if (then->end == then->map.size()) co_return true;
    offset = then->end;
  }
}

class SnapshotClient::Pin final : public SnapshotPin {
 public:
  Pin(SnapshotClient& client, uint64_t snapshot, InodeId directory, Caller caller,
      InodeId rollsBack)
      : client_(client),
        snapshot_(snapshot),
        token_(client.env_.random.next()),
        directory_(directory),
        caller_(kj::mv(caller)),
        rollsBack_(rollsBack) {}

  kj::Promise<Outcome<Time>> acquire() override {
    kj::Promise<Changed> sent = client_.send(
        directory_, caller_, [this](auto to) { describe(to.initPin()); },
        std::exchange(rollsBack_, {}));
    return sent.then([this](Changed&& answer) -> Outcome<Time> {
      if (!answer.ok()) return answer.err();
      handle_ = answer->getPin();
      return fromWire(answer->getCreated().getCreated());
    });
  }

  kj::Promise<Errno> release() override {
    kj::Promise<Changed> sent =
        client_.send(directory_, caller_, [this](auto to) { describe(to.initUnpin()); });
    return sent.then([](Changed&& answer) { return answer.err(); });
  }

 private:
  void describe(schema::SnapshotChange::Pin::Builder to) const {
    to.setSnapshot(snapshot_);
    to.setToken(token_);
  }

  SnapshotClient& client_;
  const uint64_t snapshot_, token_;
  const InodeId directory_;
  const Caller caller_;
  InodeId rollsBack_;  // until the first request
  schema::PinHandle::Client handle_ = nullptr;
};

kj::Own<SnapshotPin> SnapshotClient::newPin(InodeId inSnapshot, Caller caller, InodeId rollsBack) {
  auto [snapshot, directory] = tree_.snapshotOf(inSnapshot);
  if (snapshot == 0) return {};
  return kj::heap<Pin>(*this, snapshot, directory, kj::mv(caller), rollsBack);
}

}  // namespace dfs
