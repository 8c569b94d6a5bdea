#include "nameserver/backup/backups.h"

#include "common/async/retry.h"
#include "common/base/limits.h"
#include "common/text/sentence.h"
#include "common/text/time_text.h"
#include "nameserver/cluster/spread.h"
#include "nameserver/meta/store.h"

#include <algorithm>
#include <cstring>

namespace dfs {

class Backups::Place {
 public:
  explicit Place(std::string called) : name(kj::mv(called)) {}
  virtual ~Place() noexcept(false) {}
  struct Listing {
    std::vector<BackupName> whole;
    bool damaged = false;
  };
  virtual Task<Listing> list(uint32_t cluster, bool verify) = 0;
  virtual Task<Errno> put(BackupName backup, uint64_t offset, Bytes data,
                          uint32_t kept) = 0;  // as BackupShelf
  const std::string name;
  uint64_t busyMs = 0;  // with put()
};

namespace {

constexpr size_t kStores = 3;
constexpr uint64_t kLookSec = 60;
constexpr uint64_t kWaiterMsMax = 3'600'000;
constexpr uint64_t kAnswerMs = 20'000;
constexpr uint64_t kMarkMs =
    2'000;  // for each of two steps: a cluster in trouble needs its backup most
constexpr uint64_t kTimePerWork = 4;
// From the start of one piece to that of the next. The loop belongs to clients for the rest.
constexpr size_t kPutBytes = size_t(256) << 10;  // shorter pieces are sent together
constexpr uint64_t kCostlyPercent = 5;

class OnStore final : public Backups::Place {
 public:
  OnStore(Env& env, const std::string& store, schema::NodeControl::Client control)
      : Place(store), env_(env), control_(kj::mv(control)) {}

  Task<Listing> list(uint32_t, bool) override {
    auto answer = co_await ask(control_.backupsRequest().send());
    Listing all{{}, answer.getDamaged()};
    for (auto text : answer.getNames()) {
      if (auto backup = BackupName::parse(text)) all.whole.push_back(*backup);
    }
    co_return kj::mv(all);
  }

  Task<Errno> put(BackupName backup, uint64_t offset, Bytes data, uint32_t kept) override {
    auto request = control_.keepBackupRequest();
    request.setName(backup.text());
    request.setOffset(offset);
    request.setData(data);
    request.setKept(kept);
    auto answer = co_await ask(request.send());
    co_return answer.getErr();
  }

 private:
  template <typename T> kj::Promise<capnp::Response<T>> ask(capnp::RemotePromise<T> answer) {
    return withTimeout<capnp::Response<T>>(env_, kAnswerMs, kj::mv(answer));
  }
  Env& env_;
  schema::NodeControl::Client control_;
};

class InDirectory final : public Backups::Place {
 public:
  explicit InDirectory(const BackupOptions& options)
      : Place(options.directory), options_(options) {}

  Task<Listing> list(uint32_t cluster, bool verify) override {
    co_await open();
    if (verify) co_await shelf_->verify(cluster);
    auto all = co_await shelf_->contents();
    std::erase_if(all.damaged, [cluster](auto& one) { return one.cluster != cluster; });
    co_return Listing{kj::mv(all.whole), !all.damaged.empty()};
  }

  Task<Errno> put(BackupName backup, uint64_t offset, Bytes data, uint32_t kept) override {
    if (offset == 0) co_await open();
    co_return co_await shelf_->put(backup, offset, data, kept);
  }

 private:
  Task<void> open() {
    auto disk = co_await options_.openDirectory();
    auto shelf = kj::heap<BackupShelf>(*disk, "");
    shelf_ = shelf.attach(kj::mv(disk));
  }
  const BackupOptions& options_;
  kj::Own<BackupShelf> shelf_;
};

kj::Promise<std::string> troubleOf(kj::Promise<Errno> put) {
  return put.then(
      [](Errno err) -> std::string { return err == Errno::OK ? "" : strerror(toHost(err)); },
      [](kj::Exception&& e) -> std::string { return sentenceOf(e); });
}

}  // namespace

Backups::Backups(Env& env, ScannedKv& kv, StoreAccess& cluster, Fences& fences,
                 RollbackDetector& rollbacks, BackupOptions options, BackupWaiter waiter)
    : env_(env),
      kv_(kv),
      queries_(kv),
      cluster_(cluster),
      fences_(fences),
      rollbacks_(rollbacks),
      options_(kj::mv(options)),
      waiter_(kj::mv(waiter)),
      running_(kj::Promise<void>(run()).eagerlyEvaluate([this](kj::Exception&& e) {
        KJ_LOG(ERROR, "no more backups are made until the next start", e);
        status_.trouble = sentenceOf(e);
      })) {}

Task<void> Backups::run() {
  co_await cluster_.whenReady();
  co_await fences_.witnessed();  // names that were put back leap first
  bool damaged = co_await look(false);
  auto every = static_cast<int64_t>(options_.everySec);
  auto lookSec = every == 0 ? kLookSec : kj::min(kLookSec, options_.everySec);
  auto firstMs = env_.clock.bootMs() + lookSec * 1000;
  std::optional<BackupName> timed;
  uint64_t staleMs = 0;  // by the boot clock, so that a jump replaces no backup (P8)
  auto waitingSinceMs = env_.clock.bootMs();
  for (;;) {
    bool scrubbed = false;
    for (uint64_t sec = 0; sec < lookSec && !scrubbed; ++sec) {
      co_await env_.clock.timer().afterDelay(kj::SECONDS);
      scrubbed = scrubEnded();
    }
    bool found = co_await look(scrubbed);
    damaged = damaged || found;
    auto& newest = status_.newest;
    if (newest && newest != timed) {
      timed = newest;
      auto ageSec = kj::min(std::abs(env_.clock.wallTime().sec - newest->beganSec), every);
      staleMs = env_.clock.bootMs() + (every - ageSec) * 1000;
    }
    bool fresh =
        newest && newest->leap == queries_.lastLeap().number && env_.clock.bootMs() < staleMs;
    bool due = damaged || (!fresh && env_.clock.bootMs() >= firstMs);
    if (!waiter_.isWaiting()) waitingSinceMs = env_.clock.bootMs();
    due = (due && every != 0) || env_.clock.bootMs() >= waitingSinceMs + kWaiterMsMax;
    if (!due || env_.clock.bootMs() < retryMs_) continue;
    damaged = false;
    auto beganMs = env_.clock.bootMs();
    bool written = co_await backUp();
    if (!written) continue;
    timed = newest;
    staleMs = beganMs + every * 1000;
    waitingSinceMs = beganMs;
  }
}

bool Backups::scrubEnded() {
  bool ended = false;
  for (auto& node : cluster_.nodes()) {
    auto sec = node.scrub.endedSec;
    if (std::exchange(scrubEndedSec_[node.id], sec) != sec) ended = true;
  }
  return ended;
}

Task<bool> Backups::look(bool verify) {
  auto turn = co_await turn_.alone();
  auto ours = BackupName::clusterOf(cluster_.view().cluster);
  std::map<BackupName, std::vector<std::string>> found;
  auto places = placesOn(storesInService());
  std::set<std::string> damaged;
  for (auto& place : places) {
    auto listed = co_await attempt(kj::Promise<Place::Listing>(place->list(ours, verify)));
    KJ_IF_MAYBE(listing, listed.value) {
      if (listing->damaged) damaged.insert(place->name);
      for (auto& name : listing->whole) {
        if (name.cluster == ours) found[name].push_back(place->name);
      }
    }
  }
  status_.newest.reset();
  status_.places.clear();
  if (!found.empty()) std::tie(status_.newest, status_.places) = *found.rbegin();
  bool known = std::includes(damaged_.begin(), damaged_.end(), damaged.begin(), damaged.end());
  damaged_ = kj::mv(damaged);
  co_return !known;
}

std::vector<NodeId> Backups::storesInService() {
  std::vector<NodeId> stores;
  for (auto& [id, node] : cluster_.view().nodes) {
    if (cluster_.control(id) != nullptr) stores.push_back(id);
  }
  return stores;
}

std::vector<NodeId> Backups::chooseStores() {
  // The same ones each time, as far as they are there: only a store that gets a backup deletes its older ones.
  auto left = storesInService();
  auto& view = cluster_.view();
  Spread spread(view);
  std::set<NodeId> full;
  for (auto& node : cluster_.nodes()) {
    if (node.full) full.insert(node.id);
  }
  std::vector<NodeId> chosen;
  auto rank = [&](NodeId id) {
    auto with = chosen;
    with.push_back(id);
    return std::tuple(view.nodes.at(id).role.duty == Duty::DRAINING, full.count(id),
                      spread.lack(with, with.size()), id);
  };
  while (chosen.size() < kStores && !left.empty()) {
    auto best = std::min_element(left.begin(), left.end(),
                                 [&](NodeId a, NodeId b) { return rank(a) < rank(b); });
    chosen.push_back(*best);
    left.erase(best);
  }
  for (auto id : left) {
    if (damaged_.count(view.nodes.at(id).name) != 0) chosen.push_back(id);
  }
  return chosen;
}

Backups::Places Backups::placesOn(const std::vector<NodeId>& stores) {
  Places places;
  for (auto id : stores) {
    auto control = cluster_.control(id);
    KJ_IF_MAYBE(c, control)
      places.push_back(kj::heap<OnStore>(env_, cluster_.view().nodes.at(id).name, *c));
  }
  if (options_.openDirectory) places.push_back(kj::heap<InDirectory>(options_));
  return places;
}

Task<ChainEpochs> Backups::markBeginning() {
  ChainEpochs epochs;
  auto failure = co_await attempt(
      withTimeout(env_, kMarkMs, fences_.advanceEpochs(EpochScope::EXCEPT_RESYNCING)));
  if (failure != nullptr) co_return kj::mv(epochs);
  for (auto& [id, chain] : cluster_.view().chains) epochs[id] = chain.epoch;
  // A store takes writes in the old epoch until it has the new view or its lease ends.
  co_await attempt(withTimeout(env_, kMarkMs, fences_.settled(cluster_.view().version)));
  co_return kj::mv(epochs);
}

Task<bool> Backups::backUp() {
  auto turn = co_await turn_.alone();
  auto moment = rollbacks_.moment();
  auto appliedIndex = queries_.moment().index;
  BackupName name{BackupName::clusterOf(cluster_.view().cluster), moment.leap, moment.index,
                  env_.clock.wallTime().sec};
  auto places = placesOn(chooseStores());
  BackupStatus made{name, {}, places.empty() ? "no store is in service" : ""};
  auto beganMs = env_.clock.bootMs();
  auto failure = co_await attempt(kj::Promise<void>(write(name, places, made)));
  KJ_IF_MAYBE(e, failure) {
    made.trouble = sentenceOf(*e);
    places.clear();
  }
  made.tookMs = env_.clock.bootMs() - beganMs;
  if (!made.trouble.empty())
    KJ_LOG(WARNING, "a metadata backup could not be written", made.trouble);
  status_.trouble = made.trouble;
  if (places.empty()) {
    retryMs_ = env_.clock.bootMs() + 10 * made.tookMs;
    co_return false;
  }
  for (auto& place : places) {
    made.places.push_back(place->name);
    made.writeMs = kj::max(made.writeMs, place->busyMs);
    damaged_.erase(place->name);
  }
  KJ_LOG(INFO, "the metadata is backed up", name.text(), made.bytes, made.tookMs);
  status_ = kj::mv(made);
  waiter_.backedUp(appliedIndex);
  co_return true;
}

Task<void> Backups::write(BackupName name, Places& places, BackupStatus& made) {
  auto epochs = co_await markBeginning();
  DumpWriter writer(kv_, env_.clock, kj::mv(epochs));
  kj::Vector<kj::byte> unsent;
  for (bool ended = false; !ended && !places.empty();) {
    auto beganMs = env_.clock.bootMs();
    auto piece = writer.next();
    ended = piece.size() == 0;
    auto workMs = env_.clock.bootMs() - beganMs;
    made.workMs += workMs;
    // The timer counts from the start of this step of the loop.
    auto rest = env_.clock.sleep(writer.behind() ? 0 : kTimePerWork * workMs);
    bool isFull = unsent.size() + piece.size() > kPutBytes;
    if (!unsent.empty() && (ended || isFull)) {
      co_await send(name, unsent.asPtr(), places, made);
      unsent.clear();
    }
    unsent.addAll(piece);
    co_await kj::mv(rest);
  }
  co_await send(name, Bytes(), places, made);
}

Task<void> Backups::send(BackupName name, Bytes piece, Places& places, BackupStatus& made) {
  auto beganMs = env_.clock.bootMs();
  auto puts = kj::heapArrayBuilder<kj::Promise<std::string>>(places.size());
  for (auto& place : places) {
    auto put = troubleOf(place->put(name, made.bytes, piece, options_.kept));
    puts.add(put.then([this, beganMs, at = place.get()](std::string trouble) {
                  at->busyMs += env_.clock.bootMs() - beganMs;
                  return trouble;
                })
                 .eagerlyEvaluate(nullptr));
  }
  made.workMs += env_.clock.bootMs() - beganMs;
  auto troubles = co_await kj::joinPromises(puts.finish());
  auto asked = std::exchange(places, {});
  for (size_t i = 0; i < asked.size(); ++i) {
    if (troubles[i].empty()) {
      places.push_back(kj::mv(asked[i]));
    } else {
      made.trouble += (made.trouble.empty() ? "" : "; ") + asked[i]->name + ": " + troubles[i];
    }
  }
  made.bytes += piece.size();
}

void Backups::addCostHealth(std::vector<HealthSentence>& all) const {
  auto everyMs = options_.everySec * 1000;
  auto costMs = kj::max(status_.workMs, status_.writeMs);
  if (everyMs == 0 || costMs * 100 <= everyMs * kCostlyPercent) return;
  auto share = [everyMs](uint64_t ms) {
    return std::to_string(kj::min((ms * 100 + everyMs - 1) / everyMs, uint64_t(100))) + " %";
  };
  auto fittingMinutes = costMs * 100 / kCostlyPercent / 60'000 + 1;
  all.push_back({false, "BACKUP_COSTLY",
                 "metadata backups take " + share(status_.workMs) +
                     " of a core of the name server and " + share(status_.writeMs) +
                     " of a disk that keeps them",
                 "clients may be slower while one is written",
                 "they are still made every " + durationText(options_.everySec),
                 "to stay below " + std::to_string(kCostlyPercent) +
                     " %, start the name servers with --backup-every " +
                     std::to_string(fittingMinutes) + "m or longer",
                 0, true});
}

void Backups::addHealth(std::vector<HealthSentence>& all) const {
  auto& newest = status_.newest;
  addCostHealth(all);
  if (!damaged_.empty()) {
    std::vector<std::string> where(damaged_.begin(), damaged_.end());
    all.push_back(
        {false, "BACKUP_DAMAGED",
         std::string("a metadata backup is damaged on ") + kj::strArray(where, ", ").cStr(),
         newest ? "the newest intact one is from " + isoTime(newest->beganSec)
                : "no intact backup is left",
         options_.everySec == 0 ? "automatic backups are off" : "the next backup replaces it",
         "check the disks there, then: dfs dump --to-stores", 0});
    all.back().hide(options_.directory);
  }
  if (status_.trouble.empty()) return;
  auto& places = status_.places;
  // One store that misses one backup is no trouble, nor is a miss that the next try may make up for.
  bool inDirectory = options_.directory.empty() ||
                     std::find(places.begin(), places.end(), options_.directory) != places.end();
  bool recent = newest && env_.clock.wallTime().sec - newest->beganSec <
                              2 * static_cast<int64_t>(options_.everySec);
  all.push_back({false, "BACKUP_FAILED",
                 "the last metadata backup could not be written: " + status_.trouble,
                 newest ? "the newest existing backup is from " + isoTime(newest->beganSec)
                        : "there is no backup: the metadata exists only on the name server's disk",
                 options_.everySec == 0 ? "automatic backups are off"
                                        : "it is retried when the next one is due",
                 "fix the cause, then: dfs dump --to-stores", 0, inDirectory && recent});
  all.back().hide(status_.trouble);
}

}  // namespace dfs
