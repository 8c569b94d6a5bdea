#include "fuse-client/history/offsite_client.h"

#include "common/posix/touched.h"
#include "fuse-client/history/snapshot_client.h"
#include "fuse-client/meta/ask_pages.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

kj::Promise<Outcome<OffsiteRecords>> OffsiteClient::records(Caller caller) {
  using Results = schema::Session::OffsiteResults;
  auto make = [caller = kj::mv(caller)](schema::Session::Client& session) {
    auto request = session.offsiteRequest();
    toWire(caller, request.initCredentials());
    return request;
  };
  return soft_(askChecked<Results>(metadata_, kj::mv(make)))
      .then([](Outcome<capnp::Response<Results>>&& answer) -> Outcome<OffsiteRecords> {
        if (!answer.ok()) return answer.err();
        OffsiteRecords all{{}, {}, fromWire(answer->getNow())};
        for (auto one : answer->getMirrors()) all.mirrors.push_back(fromWire(one));
        for (auto one : answer->getBackupJobs()) all.backupJobs.push_back(fromWire(one));
        return all;
      });
}

Task<Outcome<std::vector<PathSettings>>> OffsiteClient::askSettings(InodeId directory,
                                                                    Caller caller) {
  std::vector<PathSettings> all;
  auto make = [](schema::Session::Client& session) { return session.settingsRequest(); };
  auto take = [&all](auto& page) {
    for (auto one : page.getDirectories()) {
      all.push_back({fromWire(one.getSettings()), textOf(one.getPath()), std::nullopt});
      if (one.hasKeepRule()) all.back().keepRule = fromWire(one.getKeepRule());
    }
  };
  auto err = co_await askPages<schema::Session::SettingsResults>(metadata_, directory,
                                                                 kj::mv(caller), make, take);
  if (err != Errno::OK) co_return err;
  co_return kj::mv(all);
}

Task<Outcome<Offsite::Evicted>> OffsiteClient::ask(Caller caller, Fill fill, bool force) {
  auto make = [&](schema::Session::Client& session) {
    auto request = session.changeOffsiteRequest();
    toWire(caller, request.initCredentials());
    request.setForce(force);
    fill(request.initChange());
    return request;
  };
  auto answer = co_await soft_(askChecked<schema::Session::ChangeOffsiteResults>(metadata_, make));
  if (!answer.ok()) co_return answer.err();
  Evicted evicted;
  for (auto one : answer->getEvicted()) evicted.emplace_back(one.cStr());
  co_return kj::mv(evicted);
}

Task<Errno> OffsiteClient::change(Caller caller, Fill fill, bool force) {
  auto done = co_await ask(kj::mv(caller), kj::mv(fill), force);
  co_return done.err();
}

kj::Promise<Outcome<Offsite::Evicted>> OffsiteClient::addMirror(MirrorInfo mirror, Caller caller) {
  auto fill = [mirror = kj::mv(mirror)](auto to) { toWire(mirror, to.initAddMirror()); };
  return ask(kj::mv(caller), kj::mv(fill), false);
}

kj::Promise<Errno> OffsiteClient::claimMirror(InodeId directory, bool force, Caller caller) {
  auto fill = [directory](auto to) { to.setClaimMirror(directory.value); };
  return change(kj::mv(caller), kj::mv(fill), force);
}

kj::Promise<Errno> OffsiteClient::putMirror(MirrorInfo mirror, Caller caller) {
  return change(kj::mv(caller),
                [mirror = kj::mv(mirror)](auto to) { toWire(mirror, to.initPutMirror()); });
}

kj::Promise<Errno> OffsiteClient::removeMirror(InodeId directory, Caller caller) {
  return change(kj::mv(caller), [directory](auto to) { to.setRemoveMirror(directory.value); });
}

kj::Promise<Errno> OffsiteClient::putBackupJob(BackupJob job, Caller caller) {
  return change(kj::mv(caller),
                [job = kj::mv(job)](auto to) { toWire(job, to.initPutBackupJob()); });
}

kj::Promise<Errno> OffsiteClient::removeBackupJob(BackupJob job, Caller caller) {
  return change(kj::mv(caller),
                [job = kj::mv(job)](auto to) { toWire(job, to.initRemoveBackupJob()); });
}

}  // namespace dfs
