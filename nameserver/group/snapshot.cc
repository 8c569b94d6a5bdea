#include "nameserver/group/snapshot.h"

#include "common/async/retry.h"
#include "nameserver/raft/synced_mark.h"

#include <rpc-schema/cluster.capnp.h>

namespace dfs {
namespace {

constexpr kj::StringPtr kDownloadName = "snapshot.part"_kj;
constexpr kj::StringPtr kAcceptedName = "snapshot"_kj;
constexpr kj::StringPtr kAcceptedDatabaseName = "snapshot.database"_kj;
constexpr uint64_t kSnapshotPieceMs = 30'000;

void requireDone(Errno err, kj::StringPtr what) {
  if (err == Errno::OK) return;
  KJ_FAIL_REQUIRE(kj::str("cannot ", what, " the snapshot of the metadata: ",
                          err == Errno::NO_SPACE ? "the disk is full"_kj : nameOf(err)));
}

}  // namespace

class SnapshotSources::Source final : public schema::Group::Snapshot::Server {
 public:
  Source(SnapshotSources& owner, MemberId member)
      : owner_(&owner), member_(member), ofLeader_(owner.replicator_.leading()) {
    auto position = [&replicator = owner.replicator_]() { return replicator.appliedPosition(); };
    writer_ = kj::heap<DumpWriter>(owner.kv_, owner.env_.clock, ChainEpochs(), position);
  }
  ~Source() noexcept(false) { end(); }
  KJ_DISALLOW_COPY(Source);

  void end() {
    writer_ = nullptr;
    if (owner_ != nullptr) std::exchange(owner_, nullptr)->sources_.erase(member_);
  }

 protected:
  kj::Promise<void> next(NextContext context) override {
    if (owner_ == nullptr || (ofLeader_ && !owner_->replicator_.leading())) {
      return KJ_EXCEPTION(DISCONNECTED, "this name server no longer leads");
    }
    auto piece = writer_->next();
    if (piece.size() > 0) {
      if (ofLeader_) owner_->replicator_.snapshotTaken(member_);
      context.getResults().setData(piece);
      return kj::READY_NOW;
    }
    // A group of one may have applied what a power cut would take from its log.
    return owner_->replicator_.settled();
  }

 private:
  SnapshotSources* owner_;
  const MemberId member_;
  const bool ofLeader_;
  kj::Own<DumpWriter> writer_;
};

SnapshotSources::SnapshotSources(Env& env, ScannedKv& kv, RaftReplicator& replicator)
    : env_(env), kv_(kv), replicator_(replicator) {}

SnapshotSources::~SnapshotSources() noexcept(false) {
  while (!sources_.empty()) sources_.begin()->second->end();
}

schema::Group::Snapshot::Client SnapshotSources::open(MemberId member) {
  if (auto earlier = sources_.find(member); earlier != sources_.end()) earlier->second->end();
  if (sources_.size() >= kGroupMembersMax) {
    kj::throwFatalException(KJ_EXCEPTION(OVERLOADED, "too many snapshots are being sent"));
  }
  auto source = kj::heap<Source>(*this, member);
  sources_[member] = source.get();
  return kj::mv(source);
}

Task<Download> downloadSnapshot(Env& env, capnp::Capability::Client door, MemberInfo self,
                                uint32_t format) {
  auto request = door.castAs<schema::NameDoor>().groupRequest().send().getGroup().snapshotRequest();
  toWire(self, request.initMember());
  request.setFormat(format);
  kj::Promise<capnp::Response<schema::Group::SnapshotResults>> sent = request.send();
  auto answer = co_await withTimeout(env, kSnapshotPieceMs, kj::mv(sent));
  if (answer.getErr() != Errno::OK) co_return Download{{answer.getErr(), answer.getText()}};

  co_await discardSnapshot(env);
  auto opened = co_await env.disk.open(kDownloadName, OpenMode::CREATE_NEW);
  requireDone(opened.err(), "store");
  auto& file = **opened;
  auto snapshot = answer.getSnapshot();
  for (uint64_t offset = 0;;) {
    kj::Promise<capnp::Response<schema::Group::Snapshot::NextResults>> asked =
        snapshot.nextRequest().send();
    auto piece = co_await withTimeout(env, kSnapshotPieceMs, kj::mv(asked));
    auto data = piece.getData();
    if (data.size() == 0) break;
    auto written = co_await file.write(offset, data);
    requireDone(written, "store");
    offset += data.size();
  }
  auto synced = co_await file.sync();
  requireDone(synced, "store");
  auto position = co_await readSnapshot(file, nullptr);
  co_return Download{{}, kj::mv(position)};
}

Task<void> discardSnapshot(Env& env) {
  auto err = co_await env.disk.remove(kDownloadName);
  if (err != Errno::NO_ENT) requireDone(err, "remove");
}

Task<void> acceptSnapshot(Env& env, Replace what) {
  auto name = what == Replace::DATABASE ? kAcceptedDatabaseName : kAcceptedName;
  auto err = co_await env.disk.rename(kDownloadName, name);
  if (err == Errno::OK) err = co_await env.disk.syncDirectory("");
  requireDone(err, "accept");
}

Task<void> acceptAsNewMember(Env& env, MemberId id) {
  co_await acceptSnapshot(env);
  VoteFile::Vote vote{id, 1, 0};
  co_await VoteFile::create(env.disk, vote);
}

Task<void> discardAcceptedSnapshot(Env& env) {
  for (auto name : {kAcceptedName, kAcceptedDatabaseName}) {
    auto err = co_await env.disk.remove(name);
    if (err == Errno::OK) err = co_await env.disk.syncDirectory("");
    if (err != Errno::NO_ENT) requireDone(err, "remove");
  }
}

Task<void> installSnapshot(Env& env, ReplicatorOptions options) {
  auto opened = co_await env.disk.open(kAcceptedName, OpenMode::MUST_EXIST);
  bool keepsLog = opened.err() == Errno::NO_ENT;
  if (keepsLog) opened = co_await env.disk.open(kAcceptedDatabaseName, OpenMode::MUST_EXIST);
  if (opened.err() == Errno::NO_ENT) co_return;
  requireDone(opened.err(), "open");
  auto err = co_await env.disk.syncDirectory("");  // whoever has accepted it may have failed to
  requireDone(err, "accept");
  err = co_await env.disk.removeKv("store");
  requireDone(err, "make room for");
  auto kv = co_await env.disk.openKv("store");
  auto position = co_await readSnapshot(**opened, kv.get());
  KJ_LOG(INFO, "a snapshot of the metadata is loaded", position.index);

  if (!keepsLog) {
    auto found = co_await VoteFile::open(env.disk);
    auto& votes = *KJ_ASSERT_NONNULL(found);
    co_await votes.settle();
    if (votes.vote().term < position.term) co_await votes.write(position.term, 0);
    co_await removeSyncedMark(env.disk);
    co_await RaftLog::createAfter(env, options.log, kj::mv(position));
  }
  co_await discardAcceptedSnapshot(env);
}

}  // namespace dfs
