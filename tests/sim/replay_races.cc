// One seed of Simulator.Replays*. Client 0 changes two leased directories and is interrupted with
// changes in its queue. Two other clients work on the same names before, during and after its return.
//
// The oracle is two lists: what client 0 was told, and what the others were told. It demands:
//   1. Whatever the others have done stands, since all of it is newer.
//   2. What they have not touched is as client 0 left it, unless an fsync reports a loss.
//   3. If they only look, nothing is lost but removals and renames of what the name server had.
//   4. After a crash with a prompt successor nothing is lost, their first look finds all of it, and
//      client 0 keeps its lock.
//   5. Once its session has ended, every name that the others were shown stays, unless they remove it.
//   6. A link that it has made into a third directory is there, unless an fsync reports a loss.
// With classes, the root's policy changes and all files are converted while its session has ended.
// That counts as looking, and what it then writes again must meet the new policy.

#include "common/cluster/enrollment.h"
#include "tests/sim/cold_admin.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/policy_admin.h"
#include "tests/sim/run.h"

#include <fcntl.h>
#include <nlohmann/json.hpp>

#include <sstream>

namespace dfs {
namespace {

class ReplayRaces {
 public:
  enum Kind : uint8_t { PLAIN, SQUASHED, COLD };

  ReplayRaces(uint64_t seed, uint32_t nameservers, Kind kind)
      : isSquashed_(kind == SQUASHED),
        cluster_(seed, shape(seed, nameservers, kind).withDiskCacheFor(seed)) {
    if (kind == COLD) cold_.emplace(cluster_, journal_, seed);
    if (hasClasses(seed) && !cold_) admin_.emplace(cluster_, journal_, seed);
  }

  RunResult run() {
    auto failure = kj::runCatchingExceptions([this]() {
      prepare();
      queueChanges();
      interrupt();
      check();
    });
    KJ_IF_MAYBE(e, failure) journal_.fail(e->getDescription().cStr());
    auto about = kj::str(kInterruptions[interruption_], onlyLook_ ? ", others only look" : "");
    RunResult result{journal_.failures(), journal_.lines(), about.cStr(), journal_.hash()};
    if (cold_) result.encodings = cold_->encodings();
    return result;
  }

 private:
  enum Interruption : uint8_t { CRASH, LATE_SUCCESSOR, PARTITION };
  static constexpr std::array kInterruptions{"a crash", "a crash with a late successor",
                                             "a partition"};
  static constexpr uint64_t kNames = 8;
  using Place = std::pair<InodeId, std::string>;
  struct Expected {
    std::optional<Place> place = {};  // no directory: removed
    std::optional<uint32_t> mode = {};
    std::optional<int64_t> mtime = {};
    std::optional<std::string> text = {};
  };
  using Expectations = std::map<InodeId, Expected>;

  static SimShape shape(uint64_t seed, uint32_t nameservers, Kind kind) {
    SimShape shape{.stores = 1, .clients = 3, .replicas = 1, .delaysNames = true};
    shape.nameservers = nameservers != 0 ? nameservers : seed % 3 == 0 ? 3 : 1;
    if (kind == SQUASHED) shape.security = SecurityMode::CLOSED;
    if (kind == COLD) {
      shape.stores = 3;
      shape.replicas = 2;
    } else if (hasClasses(seed)) {
      shape.stores = 2;
      shape.classes = {StorageClass::SSD, StorageClass::HDD};
    }
    return shape;
  }

  Vfs& vfs(uint32_t client) { return *cluster_.client(client).vfs; }
  Vfs& other() { return vfs(1 + random_.below(2)); }
  template <typename T> T get(kj::Promise<T> promise) {
    auto result = cluster_.promptly(120'000, kj::mv(promise));
    KJ_REQUIRE(result.has_value(), "a call does not end");
    return kj::mv(*result);
  }
  Place anyPlace() {
    return {directories_[random_.below(2)], "n" + std::to_string(random_.below(kNames))};
  }
  static std::string show(const Place& place) {
    return place.first ? std::to_string(place.first.value) + "/" + place.second : "nowhere";
  }
  static SetAttr chmodTo(uint32_t mode) { return {.mode = true, .to = {.mode = mode}}; }
  static kj::Promise<Outcome<uint32_t>> writing(Vfs& by, FileHandle to, const std::string& text) {
    return by.write(to, 0, kj::heapArray(kj::StringPtr(text.c_str()).asBytes()), {}, nullptr);
  }
  static kj::Promise<Errno> locking(Vfs& by, FileHandle via, LockKind kind) {
    return by.lock(via, {InodeId(), 1, LockSpace::FLOCK, kind, {}}, false, kj::NEVER_DONE);
  }

  // --- client 0 ---

  void prepare() {
    // Some runs are those of an upgrade that is not finalized.
    bool isNewest = isSquashed_ || admin_ || cold_ || !onlyLook_ || random_.chance(50);
    uint32_t format = isNewest ? kNameStoreFormat : kServedFormatMin;
    cluster_.configureName = [format](uint32_t, NameServerOptions& to) { to.format = format; };
    if (cold_) ColdAdmin::unthrottle(cluster_);
    cluster_.create();
    if (isSquashed_) squashClient0();
    if (cold_) cold_->startWithOneRule(1000);
    records_.beginRecording(cluster_);
    auto lock = *get(vfs(0).create(kRootInode, "lock", 0644, O_RDWR | O_CREAT, {}));
    lock_ = lock.opened.handle;
    theirLock_ = get(vfs(1).open(lock.attr.ino, O_RDWR, {}))->handle;
    KJ_REQUIRE(!holdsLock_ || get(locking(vfs(0), lock_, LockKind::WRITE)) == Errno::OK);
    for (auto* name : {"a", "b"})
      directories_.push_back(get(vfs(0).mkdir(kRootInode, name, 0755, {}))->ino);
    linksDirectory_ = get(vfs(0).mkdir(kRootInode, "links", 0755, {}))->ino;
    for (uint64_t i = 0; i < 2 * kNames; ++i) {
      auto place = anyPlace();
      if (mineAt(place)) continue;
      auto made = *get(vfs(0).create(place.first, place.second, 0644, O_RDWR | O_CREAT, {}));
      KJ_REQUIRE(get(writing(vfs(0), made.opened.handle, "old text")).ok());
      mine_[made.attr.ino] = {place, 0644};
      handles_[made.attr.ino] = made.opened.handle;
    }
    cluster_.pass(7'000);  // the files are committed; after an fsync their renames would wait
    cluster_.world.network.setDelayUs(20, random_.chance(50) ? 300 : 3'000);
  }

  void squashClient0() {
    cluster_.pass(3'000);  // until the servers are listed
    KJ_REQUIRE(get(vfs(1).setattr(kRootInode, chmodTo(0777), nullptr, {})).ok());
    auto connection = get<kj::Own<Connection>>(cluster_.dialLeader());
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto request = door.securityRequest().send().getSecurity().inviteRequest();
    request.setRole(Role::CLIENT);
    toWire(Restrictions{.rootSquash = true}, request.initRestrictions());
    request.setCount(1);
    request.setSeconds(3'600);
    auto answer = get<capnp::Response<schema::Security::InviteResults>>(request.send());
    auto invitation = parseInvitation(answer.getInvitation().cStr()).value();
    auto name = cluster_.clientName(0);
    auto process = cluster_.machineOf(name).process("/join");
    auto joined =
        get<Enrollment>(enroll(process->plainEnv(), invitation, newPrivateKey(), name, 20'000));
    KJ_REQUIRE(joined.err == Errno::OK, joined.why);
    cluster_.done(10'000, vfs(0).detach());
    cluster_.killClient(0);
    cluster_.machineOf(name).keys.value().all = {joined.keys};
    cluster_.startClient(0);
    KJ_REQUIRE(cluster_.passUntil([this]() { return cluster_.client(0).attached; }, 30'000));
  }

  InodeId mineAt(const Place& place) {
    auto found = std::ranges::find_if(mine_, [&](auto& one) { return one.second.place == place; });
    return found == mine_.end() ? InodeId() : found->first;
  }

  void queueChanges() {
    // From `cutAt` on the replies are lost, and perhaps the requests too.
    auto count = random_.between(1, 40), cutAt = random_.below(count + 1);
    for (uint64_t i = 0; i < count; ++i) {
      if (i == cutAt) cutOff(random_.chance(50));
      if (!changeOne()) break;
      if (random_.chance(10)) cluster_.pass(random_.below(70));
    }
    if (random_.chance(50)) cluster_.pass(random_.below(70));
  }

  void cutOff(bool bothWays) {
    journal_.note(bothWays ? "cut off" : "replies are cut off");
    sendsNothing_ = bothWays;
    for (auto& server : cluster_.servers()) {
      cluster_.world.network.cut(server, cluster_.clientName(0));
      if (bothWays) cluster_.world.network.cut(cluster_.clientName(0), server);
    }
  }

  bool changeOne() {
    // False: the call waits for a server, so it may or may not happen.
    auto place = anyPlace(), to = anyPlace();
    auto ino = mineAt(place), replaced = mineAt(to);
    auto kind = random_.below(11);
    recent_.push_back(place);
    bool returned = !ino         ? createMine(place)
                    : kind == 10 ? linkMine(ino)
                    : kind < 3   ? unlinkMine(ino, place)
                    : kind < 6 && replaced != ino && !written_.contains(ino)
                        ? renameMine(ino, place, to)
                    : kind < 7 ? overwriteMine(ino)
                    : kind < 8 ? setattrMine(place.first)
                               : setattrMine(ino);
    if (!returned) disturbed_.insert({ino, replaced, place.first});
    return returned;
  }

  template <typename T> std::optional<T> soon(kj::Promise<T> call, const std::string& what) {
    auto result = cluster_.promptly(100, kj::mv(call));
    journal_.note("client 0: " + what + (result ? "" : ": given up"));
    return result;
  }

  bool createMine(const Place& place) {
    auto made = soon(vfs(0).create(place.first, place.second, 0644, O_RDWR | O_CREAT, {}),
                     "create " + show(place));
    if (!made) return false;
    mine_[(*made)->attr.ino] = {place, 0644};
    handles_[(*made)->attr.ino] = (*made)->opened.handle;
    if (sendsNothing_) unsent_.insert((*made)->attr.ino);
    return true;
  }

  bool unlinkMine(InodeId ino, const Place& place) {
    auto err = soon(vfs(0).unlink(place.first, place.second, {}), "unlink " + show(place));
    takesOldName_ |= !unsent_.contains(ino);
    if (err == Errno::OK) mine_[ino] = {Place()};
    return err == Errno::OK;
  }

  bool renameMine(InodeId ino, const Place& from, const Place& to) {
    auto err = soon(vfs(0).rename(from.first, from.second, to.first, to.second, 0, {}),
                    "rename " + show(from) + " " + show(to));
    takesOldName_ |= !unsent_.contains(ino) || (mineAt(to) && !unsent_.contains(mineAt(to)));
    if (err != Errno::OK) return false;
    if (auto replaced = mineAt(to)) mine_[replaced] = {Place()};
    mine_[ino].place = to;
    return true;
  }

  bool linkMine(InodeId ino) {
    auto name = "l" + std::to_string(links_.size());
    auto made = soon(vfs(0).link(ino, linksDirectory_, name, {}), kj::str("link ", ino).cStr());
    if (made) links_[name] = ino;
    return made.has_value();
  }

  bool overwriteMine(InodeId ino) {
    written_.insert(ino);
    return soon(writing(vfs(0), handles_.at(ino), "unsynced"), kj::str("write ", ino).cStr())
        .has_value();
  }

  bool setattrMine(InodeId ino) {
    // The others' modes differ from all of these.
    auto set = chmodTo(0700 | static_cast<uint32_t>(random_.below(8)) << 3);
    if (handles_.contains(ino) && random_.chance(30))
      set = {.mtime = true, .to = {.mtime = {static_cast<int64_t>(random_.below(1000)), 0}}};
    auto what = kj::str("setattr ", ino, " mode ", set.to.mode, " mtime ", set.to.mtime.sec);
    if (!soon(vfs(0).setattr(ino, set, nullptr, {}), what.cStr())) return false;
    if (set.mode) mine_[ino].mode = set.to.mode;
    if (set.mtime) mine_[ino].mtime = set.to.mtime.sec;
    return true;
  }

  // --- the interruption ---

  void interrupt() {
    auto whileAway = [this]() {
      if (interruption_ != CRASH) outlastSession();
      // In the grace period a squashed successor replays, which does not promise 4 (A22).
      if (random_.chance(25) && !(isSquashed_ && interruption_ == CRASH)) restartLeader();
      cluster_.unisolate(cluster_.clientName(0));
    };
    if (interruption_ == PARTITION) {
      whileAway();
    } else {
      records_.crash(cluster_, whileAway);
    }
    if (interruption_ == CRASH) return overlapSuccessor();
    auto calls = callsOfClient0();
    for (int ms = 0; ms < 8'000 && callsOfClient0() == calls; ms += 5) cluster_.pass(5);
    workOnSameNames(random_.below(12));
  }

  uint64_t callsOfClient0() { return nlohmann::json::parse(vfs(0).describe())["name"]["calls"]; }

  void outlastSession() {
    cutOff(true);
    for (auto directory : directories_) KJ_REQUIRE(get(other().getattr(directory)).ok());
    cluster_.pass(15'000);
    hasEnded_ = true;
    list();
    if (admin_) changePolicyAndConvert();
    workOnSameNames(random_.below(4));
  }

  void changePolicyAndConvert() {
    get<PolicyAdmin::Change>(admin_->changePolicy(vfs(1), kRootInode));
    auto keeper = *get(vfs(1).create(kRootInode, "", 0600, O_RDWR | O_TMPFILE, {}));
    for (auto file : admin_->oracle().files()) {
      auto moved = get<Outcome<uint64_t>>(convertFile(vfs(1), file, keeper.opened.handle));
      KJ_REQUIRE(moved.ok(), "a conversion fails", file, nameOf(moved.err()));
    }
  }

  void restartLeader() {
    auto leader = cluster_.leader().value_or(0);
    journal_.note("the leader restarts");
    cluster_.killName(leader);
    cluster_.startName(leader);
  }

  void overlapSuccessor() {
    auto firstLook = other().getattr(directories_[0]).eagerlyEvaluate(nullptr);
    for (auto crashes = random_.below(3); crashes > 0; --crashes) {
      // Mostly while it takes over, which is after the kernel's timeouts.
      cluster_.pass(random_.between(450, 600));
      journal_.note("another crash");
      records_.crash(cluster_, []() {});
    }
    KJ_REQUIRE(get(kj::mv(firstLook)).ok());
    compare(mine_, disturbed_, "at the first look, of client 0's work");
    if (holdsLock_ && get(locking(vfs(1), theirLock_, LockKind::WRITE)) != Errno::AGAIN)
      journal_.fail("the lock has passed on");
    workOnSameNames(random_.below(12));
  }

  // --- the others ---

  void workOnSameNames(uint64_t count) {
    for (uint64_t i = 0; i < count && !onlyLook_; ++i) {
      auto& by = other();
      auto back = 1 + random_.below(std::min<size_t>(recent_.size(), 6));
      auto place = random_.chance(70) ? recent_[recent_.size() - back] : anyPlace();
      auto found = get(by.lookup(place.first, place.second));
      auto kind = random_.below(5);
      if (!found.ok() || kind == 0) {
        writeTheirs(by, place, found.ok() ? found->ino : InodeId());
      } else if (kind <= 2) {
        chmodTheirs(by, kind == 1 ? found->ino : place.first);
      } else {
        removeTheirs(by, found->ino, place, kind == 3 ? Place() : anyPlace());
      }
      if (random_.chance(30)) cluster_.pass(random_.below(10));
    }
  }

  void claim(InodeId ino, const std::string& what) {
    // They have changed it, so from now on it stays where it is.
    journal_.note(kj::str("another client: ", what.c_str(), " ", ino).cStr());
    disturbed_.insert(ino);
    if (std::ranges::count(directories_, ino) == 0) theirs_[ino].place = placeOf(ino);
  }

  void writeTheirs(Vfs& by, const Place& place, InodeId ino) {
    FileHandle handle = 0;
    if (ino) {
      auto opened = get(by.open(ino, O_RDWR, {}));
      if (opened.ok()) handle = opened->handle;
    } else {
      auto made = get(by.create(place.first, place.second, 0644, O_RDWR | O_CREAT | O_EXCL, {}));
      if (made.ok()) std::tie(ino, handle) = std::pair(made->attr.ino, made->opened.handle);
    }
    if (handle == 0) return;
    auto text = "new" + std::to_string(10'000 + ++writes_);
    auto before = get(by.getattr(ino));
    bool isSynced = get(writing(by, handle, text)).ok() && get(by.fsync(ino, false)) == Errno::OK;
    if (isSynced && before.ok() && random_.chance(30))  // as `touch -r` does
      (void)get(by.setattr(ino, {.mtime = true, .to = *before}, nullptr, {}));
    get(by.release(handle));
    if (!isSynced) return;
    claim(ino, "write " + show(place));
    theirs_[ino].text = text;
  }

  void chmodTheirs(Vfs& by, InodeId ino) {
    auto mode = 0601 | static_cast<uint32_t>(random_.below(8)) << 3;
    if (!get(by.setattr(ino, chmodTo(mode), nullptr, {})).ok()) return;
    claim(ino, "chmod " + std::to_string(mode));
    theirs_[ino].mode = mode;
  }

  void removeTheirs(Vfs& by, InodeId ino, const Place& from, const Place& to) {
    // Or renames it. The replay may change both names first, so the effect is looked up afterwards.
    if (from == to) return;
    for (const auto& place : {from, to}) shown_.erase(place);
    auto replaced = to.first ? get(by.lookup(to.first, to.second)) : Errno::NO_ENT;
    auto err = get(to.first ? by.rename(from.first, from.second, to.first, to.second, 0, {})
                            : by.unlink(from.first, from.second, {}));
    if (err != Errno::OK) return;
    removedByOthers_ = true;
    journal_.note("another client: move " + show(from) + " to " + show(to));
    for (auto one : {ino, replaced.ok() ? replaced->ino : InodeId()}) {
      if (one && (theirs_.contains(one) || placeOf(one) == Place())) claim(one, "removed");
    }
    if (to.first) claim(get(by.lookup(to.first, to.second))->ino, "moved");
  }

  // --- the verdict ---

  std::map<InodeId, Place> list() {
    std::map<InodeId, Place> places;
    std::map<Place, InodeId> names;
    auto& by = other();
    for (auto directory : directories_) {
      auto handle = *get(by.opendir(directory));
      for (uint64_t cookie = 0;;) {
        auto entries = get(by.readdir(directory, handle, cookie, 1000, false));
        if (entries->empty()) break;
        for (auto& entry : *entries) {
          names[{directory, entry.name}] = entry.ino;
          if (!places.contains(entry.ino) || !isRecovered(entry.name))
            places[entry.ino] = {directory, entry.name};
        }
        cookie = entries->back().cookie;
      }
      by.releasedir(handle);
    }
    for (auto& [place, ino] : shown_) {
      if (names[place] != ino)
        journal_.fail("the ended session has taken " + show(place) + " away");
    }
    if (hasEnded_) shown_ = kj::mv(names);
    return places;
  }
  static bool isRecovered(const std::string& name) { return name.find(".recovered-") != name.npos; }
  Place placeOf(InodeId ino) { return list()[ino]; }

  std::string textOf(InodeId ino) {
    auto& by = other();
    auto handle = get(by.open(ino, O_RDONLY, {}))->handle;
    auto data = get(by.read(handle, 0, 100));
    get(by.release(handle));
    return data.ok() ? std::string(data->begin(), data->end()) : nameOf(data.err()).cStr();
  }

  void compare(const Expectations& all, const std::set<InodeId>& except, const char* whose) {
    auto places = list();
    for (auto& [ino, expected] : all) {
      auto differs = [&, number = ino](const char* what, const auto& is, const auto& shouldBe) {
        if (is == shouldBe) return;
        std::ostringstream text;
        text << whose << ": " << number.value << " has " << what << is << ", not " << shouldBe;
        journal_.fail(text.str());
      };
      if (except.contains(ino)) continue;
      if (expected.place) differs("the name ", show(places[ino]), show(*expected.place));
      auto attr = get(other().getattr(ino));
      if (!attr.ok() || attr->nlink == 0) continue;
      if (expected.mode) differs("mode ", attr->mode, *expected.mode);
      if (expected.mtime && !written_.contains(ino))
        differs("mtime ", attr->mtime.sec, *expected.mtime);
      if (expected.text) differs("the text ", textOf(ino), *expected.text);
    }
  }

  void checkUnsentFiles() {
    auto places = list();
    for (auto ino : unsent_) {
      auto is = places[ino], wanted = mine_.at(ino).place.value();
      bool isBeside =
          is.first == wanted.first && is.second.starts_with(wanted.second + ".recovered-");
      if (is != wanted && !isBeside && !disturbed_.contains(ino))
        journal_.fail("a new file is " + show(is) + ", not " + show(wanted));
    }
  }

  void checkLinks() {
    for (auto& [name, ino] : links_) {
      auto found = get(other().lookup(linksDirectory_, name));
      if (!found.ok() || found->ino != ino) journal_.fail("the link " + name + " is lost");
    }
  }

  void check() {
    cluster_.pass(20'000);
    bool isReported = false;
    for (auto directory : directories_)
      isReported |= get(vfs(0).fsync(directory, false)) != Errno::OK;
    compare(theirs_, {}, "of the others' work");
    // Of a lock, a restarted name server cannot tell whether it has passed on (S8).
    bool mayLose = interruption_ != CRASH && (!onlyLook_ || holdsLock_ || takesOldName_);
    if (isReported && !mayLose) journal_.fail("client 0 has lost work that nobody overtook");
    if (!isReported && !removedByOthers_) compare(mine_, disturbed_, "of client 0's work");
    if (!isReported) checkLinks();
    if (onlyLook_ && !holdsLock_) checkUnsentFiles();
    if (admin_) admin_->finalCheck();
    if (cold_) cold_->finalCheck();
    for (auto& end : cluster_.unexpectedEnds) journal_.fail(end);
  }

  const bool isSquashed_;  // client 0
  CrashRecords records_;
  SimCluster cluster_;
  SimRandom& random_ = cluster_.world.random;
  Journal journal_{cluster_.world.time};
  std::optional<PolicyAdmin> admin_;
  std::optional<ColdAdmin> cold_;
  const Interruption interruption_ = static_cast<Interruption>(random_.below(3));
  const bool onlyLook_ = random_.chance(25);
  const bool holdsLock_ = random_.chance(interruption_ == CRASH ? 70 : 15);
  std::vector<InodeId> directories_;
  InodeId linksDirectory_;
  std::map<std::string, InodeId> links_;
  FileHandle lock_ = 0, theirLock_ = 0;
  std::map<InodeId, FileHandle> handles_;  // client 0's
  std::vector<Place> recent_;              // where it has worked
  Expectations mine_, theirs_;
  std::set<InodeId> disturbed_;     // by the others, or by a call without an answer
  std::set<InodeId> written_;       // by client 0, without a sync
  std::set<InodeId> unsent_;        // created by client 0 after it was cut off
  std::map<Place, InodeId> shown_;  // to the others, since its session has ended
  bool sendsNothing_ = false, takesOldName_ = false, hasEnded_ = false;
  bool removedByOthers_ = false;
  uint32_t writes_ = 0;
};

}  // namespace

RunResult runReplayRaces(uint64_t seed, uint32_t nameservers) {
  return ReplayRaces(seed, nameservers, ReplayRaces::PLAIN).run();
}

RunResult runColdReplayRaces(uint64_t seed, uint32_t nameservers) {
  return ReplayRaces(seed, nameservers, ReplayRaces::COLD).run();
}

RunResult runSquashedReplayRaces(uint64_t seed, uint32_t nameservers) {
  return ReplayRaces(seed, nameservers, ReplayRaces::SQUASHED).run();
}

}  // namespace dfs
