// Seeded runs of an honest root-squash mount (A22). Client 0 is squashed and client 1 is not. Both
// change one tree as several users, one call at a time. Each round ends with a fault that hits
// client 0 with commands in its queue.
//
// The model is a state machine of its own, which gets each command at once. No lease, prediction,
// batch or replay reaches it, and this file states A17 and A18 for it. The oracle demands:
//   1. Each answer and each lookup is the model's, and no prediction is contradicted.
//   2. After a fault no fsync fails, and the tree is the model's, with the inode numbers that the
//      mounts have shown. The call that the fault interrupted may have happened or not.
// Where the session will end, the queue removes and renames only what it has created (D5).
// Client 1 only looks while client 0 is away. SquashedSeeds.Replays* has it change the same names.

#include "common/posix/command_traits.h"
#include "common/posix/inode_rules.h"
#include "common/posix/restricted_commands.h"
#include "fuse-client/vfs/quotas.h"
#include "nameserver/meta/state_machine.h"
#include "tests/sim/crash_records.h"
#include "tests/sim/random_commands.h"
#include "tests/sim/secure_history.h"
#include "tests/sim/seeds.h"
#include "tests/sim/squashed_run.h"
#include "tests/sim/tree_listing.h"
#include "tests/sim/workload.h"
#include "tests/support/nameserver/test_kv.h"

#include <fcntl.h>

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <vector>

namespace dfs {
namespace {

class SquashModel {
 public:
  static constexpr uint32_t kNobody = 65534;

  SquashModel() {
    capnp::MallocMessageBuilder message;
    auto command = message.initRoot<schema::Command>();
    auto cluster = command.getDo().initCreateCluster();
    toWire(Uuid{1, 2}, cluster.initUuid());
    cluster.setRootMode(0777);
    cluster.setBlockBytes(4096);
    KJ_REQUIRE(apply(command, false) == Errno::OK);
  }

  Errno apply(schema::Command::Reader command, bool isSquashed) {
    if (isSquashed && touchesPrivilege(command.getDo())) return Errno::PERM;
    capnp::MallocMessageBuilder message;
    auto entry = message.initRoot<schema::Entry>();
    entry.initCommands(1).setWithCaveats(0, command);
    auto copy = entry.getCommands()[0];
    auto index = machine_.appliedIndex() + 1;
    copy.initTime().setSec(static_cast<int64_t>(1'000'000 + index));
    if (isSquashed) squash(copy.getCredentials());
    auto err = Errno::IO;
    machine_.apply(index, 1, entry.asReader(),
                   [&err](uint32_t, schema::Outcome::Reader outcome) { err = outcome.getErr(); });
    return err;
  }
  Queries& queries() { return queries_; }

 private:
  static void squash(schema::Credentials::Builder user) {
    if (user.getUid() == 0) user.setUid(kNobody);
    if (user.getGid() == 0) user.setGid(kNobody);
    auto groups = user.getGroups();
    for (unsigned i = 0; i < groups.size(); ++i) {
      if (groups[i] == 0) groups.set(i, kNobody);
    }
    user.setCapabilities(0);
  }
  bool touchesPrivilege(schema::Command::Do::Reader what) {
    // The only privileges in these runs are set-id files.
    auto isSetId = [](schema::Kind kind, uint32_t mode) {
      return kind == schema::Kind::FILE && (mode & kSetIdBits) != 0;
    };
    auto isPrivileged = [&](uint64_t ino) {
      auto attr = *queries_.getattr(InodeId(ino));
      return isSetId(attr.kind, attr.mode);
    };
    if (what.isCreate()) return isSetId(what.getCreate().getKind(), what.getCreate().getMode());
    if (what.isLink()) return isPrivileged(what.getLink().getIno());
    if (what.isSetxattr()) {
      return !asString(what.getSetxattr().getName()).starts_with("user.") &&
             isPrivileged(what.getSetxattr().getIno());
    }
    if (!what.isSetattr()) return false;
    auto r = what.getSetattr();
    if (r.getSet().getMode() && isSetId(queries_.getattr(InodeId(r.getIno()))->kind, r.getMode()))
      return true;
    return (r.getSet().getUid() || r.getSet().getGid()) && isPrivileged(r.getIno());
  }

  TestKv kv_;
  StateMachine machine_{kv_};
  Queries queries_{kv_};
};

class SquashedMountRun {
 public:
  SquashedMountRun(uint64_t seed, uint32_t nameservers)
      : c_(squashedShape(nameservers), seed), random_(seed) {}

  RunResult run() {
    return runWithJournal(c_, journal_, [this]() {
      prepare();
      for (int i = 0; i < kRounds && !journal_.failed(); ++i) round("round" + std::to_string(i));
      if (!journal_.failed()) finalCheck();
    });
  }
  uint64_t answeredWhileCutOff() const { return answeredWhileCutOff_; }

 private:
  enum Fault : uint8_t { FAILOVER, LOST_REPLIES, OUTAGE, EVICTION, CRASH, LATE_SUCCESSOR };
  static constexpr std::array kFaultNames{"a failover",    "lost replies",
                                          "a long outage", "an eviction",
                                          "a crash",       "a crash with a late successor"};
  static constexpr int kRounds = 6;
  static constexpr uint32_t kSquashed = 0, kFull = 1;
  static constexpr uint64_t kPatienceMs = 120'000, kCutOffPatienceMs = 30;
  using Message = kj::Own<capnp::MallocMessageBuilder>;  // a command, with the model's numbers
  struct Interrupted {
    Message message;
    TreeListing before;
  };

  void prepare() {
    openRootToAll(c_, kFull);
    if (random_.chance(40)) {  // never reached, but creates need credit
      auto set = c_.vfs(kFull).quotas().set(kRootInode, {1ULL << 36, 1U << 20}, {});
      KJ_REQUIRE(c_.get(kj::mv(set)) == Errno::OK);
    }
    c_.restartClientAs(kSquashed, Role::CLIENT, {.rootSquash = true});
    records_.beginRecording(c_);
  }

  void round(const std::string& name) {
    makeWorkDirectory(name);
    uint32_t fullPercent = random_.chance(50) ? 0 : 15;
    for (auto count = random_.between(10, 60); count > 0 && !journal_.failed(); --count) {
      auto client = random_.chance(fullPercent) ? kFull : kSquashed;
      if (auto message = choose(client, random_.chance(80) ? "/" + name : "", kPatienceMs))
        perform(client, *message);
      if (random_.chance(10)) c_.pass(random_.below(70));
    }
    auto fault = static_cast<Fault>(random_.below(kFaultNames.size()));
    bool endsSession = fault == EVICTION || fault == LATE_SUCCESSOR, bothWays = random_.chance(50);
    if (endsSession) c_.pass(200);
    cutOff(bothWays);
    auto atCut = listTree(model_.queries());
    auto interrupted = workWhileCutOff("/" + name, [&](InodeId ino) {
      auto isIt = [ino](auto& one) { return one.second.attr.ino == ino; };
      return endsSession && (!bothWays || std::ranges::any_of(atCut, isIt));
    });
    expectNoContradiction(c_, journal_);  // a crash resets the count
    inflict(fault);
    check(kj::mv(interrupted));
  }

  // --- calls ---

  void makeWorkDirectory(const std::string& name) {
    auto message = kj::heap<capnp::MallocMessageBuilder>();
    auto command = message->initRoot<schema::Command>();
    fillRandomCredentials(random_, randomOwnerId(random_), command.initCredentials());
    auto create = command.getDo().initCreate();
    create.setParent(kRootInode.value);
    create.setName(asBytes(name));
    create.setKind(schema::Kind::DIRECTORY);
    create.setMode(0777 | static_cast<uint32_t>(random_.below(4)) << 9);  // sticky, set-gid
    perform(random_.chance(80) ? kSquashed : kFull, message);
    workDirectory_ = numbers_.at(model_.queries().lookup(kRootInode, asBytes(name))->ino);
  }

  std::optional<Message> choose(uint32_t client, const std::string& below, uint64_t patienceMs) {
    // Looks the names up first, as a kernel does. Null: that had to wait.
    std::vector<InodeAttr> directories;
    for (auto& [path, listed] : listTree(model_.queries())) {
      if (listed.isDirectory() && path.starts_with(below)) directories.push_back(listed.attr);
    }
    auto& directory = directories[random_.below(directories.size())];
    auto& other = random_.chance(60) ? directory : directories[random_.below(directories.size())];
    if (patienceMs == kPatienceMs) {
      walkTo(client, directory);
      walkTo(client, other);
    }
    CommandTarget target{
        directory.ino, other.ino, randomEntryName(random_), randomEntryName(random_), {}};
    if (!lookUp(client, target.directory, target.name, patienceMs) ||
        !lookUp(client, target.toDirectory, target.toName, patienceMs))
      return std::nullopt;
    auto owner = directory.uid;
    if (auto entry = model_.queries().lookup(directory.ino, asBytes(target.name)); entry.ok()) {
      bool isItself = directory.ino != kRootInode && random_.chance(15);
      auto subject = isItself ? directory : *model_.queries().getattr(entry->ino);
      target.subject = subject.ino;
      target.isDirectory = subject.kind == schema::Kind::DIRECTORY;
      owner = subject.uid;
    }
    if (owner == SquashModel::kNobody) owner = 0;
    auto message = kj::heap<capnp::MallocMessageBuilder>();
    auto command = message->initRoot<schema::Command>();
    fillRandomCredentials(random_, random_.chance(70) ? owner : randomOwnerId(random_),
                          command.initCredentials());
    fillRandomCommand(random_, target, command.getDo());
    return kj::mv(message);
  }

  void walkTo(uint32_t client, const InodeAttr& directory) {
    // From the root: the directory's creation may still be in the other mount's queue.
    auto tree = listTree(model_.queries());
    auto path = std::ranges::find(tree, directory.ino, [](auto& one) {
                  return one.second.attr.ino;
                })->first;
    for (size_t slash = 0, end = 0; slash < path.size(); slash = end) {
      end = std::min(path.find('/', slash + 1), path.size());
      lookUp(client, tree.at(path.substr(0, slash)).attr.ino,
             path.substr(slash + 1, end - slash - 1), kPatienceMs);
    }
  }

  bool lookUp(uint32_t client, InodeId directory, const std::string& name, uint64_t patienceMs) {
    auto found = c_.promptly(patienceMs, c_.vfs(client).lookup(numbers_.at(directory), name));
    KJ_REQUIRE(found.has_value() || patienceMs < kPatienceMs, "a lookup does not end");
    if (!found) return false;
    auto text = [](auto& attr, InodeId ino) {
      return kj::str("inode ", ino, " mode ", attr.mode, " owner ", attr.uid, ":", attr.gid,
                     " links ", attr.nlink, " xattrs ", attr.xattrs);
    };
    auto is = found->ok() ? text(**found, (*found)->ino) : kj::str(nameOf(found->err()));
    auto shouldBe = kj::str(nameOf(Errno::NO_ENT));
    if (auto entry = model_.queries().lookup(directory, asBytes(name)); entry.ok()) {
      auto attr = *model_.queries().getattr(entry->ino);
      shouldBe = text(attr, numbers_.at(attr.ino));
    }
    if (is != shouldBe)
      journal_.fail(
          kj::str("client ", client, " finds ", directory, "/", name, ": ", is, ", not ", shouldBe)
              .cStr());
    return true;
  }

  static schema::Command::Reader commandOf(Message& message) {
    return message->getRoot<schema::Command>().asReader();
  }

  void perform(uint32_t client, Message& message) {
    auto expected = model_.apply(commandOf(message), client == kSquashed);
    KJ_REQUIRE(call(client, commandOf(message), expected, kPatienceMs), "a call does not end");
  }

  bool call(uint32_t client, schema::Command::Reader command, Errno expected, uint64_t patienceMs) {
    // The model has the command already. False: the call was given up.
    auto err = c_.promptly<Errno>(patienceMs, send(c_.vfs(client), command));
    auto what = kj::str("client ", client, " ", command, " = ", err ? nameOf(*err) : "given up"_kj);
    journal_.note(what.cStr());
    if (err && *err != expected) {
      journal_.fail(kj::str(what, ", not ", nameOf(expected)).cStr());
      KJ_FAIL_REQUIRE("the model and the cluster have parted");
    }
    return err.has_value();
  }

  InodeId real(uint64_t ino) const { return numbers_.at(InodeId(ino)); }

  kj::Promise<Errno> send(Vfs& vfs, schema::Command::Reader command) {
    auto user = command.getCredentials();
    Caller by{user.getUid(), user.getGid(), {}, user.getCapabilities()};
    for (auto group : user.getGroups()) by.groups.push_back(group);
    auto errOf = [](Outcome<Attr>&& outcome) { return outcome.err(); };
    auto what = command.getDo();
    if (what.isCreate()) return create(vfs, what.getCreate(), by);
    if (what.isUnlink()) {
      auto r = what.getUnlink();
      return r.getDirectory() ? vfs.rmdir(real(r.getParent()), asString(r.getName()), by)
                              : vfs.unlink(real(r.getParent()), asString(r.getName()), by);
    }
    if (what.isRename()) {
      auto r = what.getRename();
      return vfs.rename(real(r.getFromParent()), asString(r.getFromName()), real(r.getToParent()),
                        asString(r.getToName()), r.getExchange() ? 2 : r.getNoReplace(), by);
    }
    if (what.isLink()) {
      auto r = what.getLink();
      return vfs.link(real(r.getIno()), real(r.getParent()), asString(r.getName()), by).then(errOf);
    }
    if (what.isSetattr()) {
      auto r = what.getSetattr();
      auto set = r.getSet();
      SetAttr to{.mode = set.getMode(),
                 .uid = set.getUid(),
                 .gid = set.getGid(),
                 .mtime = set.getMtime(),
                 .to = {.mode = r.getMode(),
                        .uid = r.getUid(),
                        .gid = r.getGid(),
                        .mtime = fromWire(r.getMtime())}};
      return vfs.setattr(real(r.getIno()), to, nullptr, by).then(errOf);
    }
    auto r = what.getSetxattr();
    if (r.getRemove()) return vfs.removexattr(real(r.getIno()), asString(r.getName()), by);
    return vfs.setxattr(real(r.getIno()), asString(r.getName()),
                        kj::heapArray<kj::byte>(r.getValue()), Vfs::Replace::EITHER, by);
  }

  Task<Errno> create(Vfs& vfs, schema::Create::Reader r, Caller by) {
    auto parent = real(r.getParent());
    auto name = asString(r.getName());
    by.umask = r.getUmask();
    auto noteNumber = [this, r](InodeId ino) {
      auto entry = model_.queries().lookup(InodeId(r.getParent()), r.getName());
      if (entry.ok()) numbers_.emplace(entry->ino, ino);
    };
    if (r.getKind() == schema::Kind::FILE) {
      auto made = co_await vfs.create(parent, name, r.getMode(), O_RDWR | O_CREAT | O_EXCL, by);
      if (!made.ok()) co_return made.err();
      noteNumber(made->attr.ino);
      co_return co_await vfs.release(made->opened.handle);
    }
    auto making = r.getKind() == schema::Kind::SYMLINK
                      ? vfs.symlink(parent, name, asString(r.getTarget()), by)
                  : r.getKind() == schema::Kind::DIRECTORY
                      ? vfs.mkdir(parent, name, r.getMode(), by)
                      : vfs.mknod(parent, name, r.getKind(), r.getMode(), 0, by);
    auto made = co_await kj::mv(making);
    if (made.ok()) noteNumber(made->ino);
    co_return made.err();
  }

  // --- faults ---

  void cutOff(bool bothWays) {
    journal_.note(bothWays ? "cut off" : "replies are cut off");
    for (auto& server : c_.servers()) {
      c_.world.network.cut(server, c_.clientName(kSquashed));
      if (bothWays) c_.world.network.cut(c_.clientName(kSquashed), server);
    }
  }

  bool takesNameOf(schema::Command::Do::Reader what, const std::function<bool(InodeId)>& selects) {
    if (!what.isUnlink() && !what.isRename()) return false;
    return std::ranges::any_of(traitsOf(what).entries, [&](auto& entry) {
      auto found = model_.queries().lookup(entry.directory, entry.name);
      return found.ok() && selects(found->ino);
    });
  }

  std::optional<Interrupted> workWhileCutOff(const std::string& below,
                                             const std::function<bool(InodeId)>& keepsName) {
    // Until a call has to wait. Most that surely would are left out, so that the queue grows.
    for (int i = 0; i < 30 && !journal_.failed(); ++i) {
      auto message = choose(kSquashed, below, kCutOffPatienceMs);
      if (!message) continue;
      auto command = commandOf(*message);
      if (!restrictedMayQueue(command.getDo()) && random_.chance(90)) continue;
      if (takesNameOf(command.getDo(), keepsName)) continue;
      auto before = listTree(model_.queries());
      if (model_.apply(command, true) != Errno::OK) continue;
      if (!call(kSquashed, command, Errno::OK, kCutOffPatienceMs))
        return Interrupted{kj::mv(*message), kj::mv(before)};
      ++answeredWhileCutOff_;
    }
    return std::nullopt;
  }

  void inflict(Fault fault) {
    journal_.note(kFaultNames[fault]);
    auto whileAway = [this, fault]() {
      if (fault == LOST_REPLIES) c_.pass(random_.between(500, 7'000));
      if (fault == OUTAGE) c_.pass(70'000);  // longer than a command may be backdated
      if (fault == EVICTION || fault == LATE_SUCCESSOR) {
        cutOff(true);
        KJ_REQUIRE(c_.get(c_.vfs(kFull).getattr(workDirectory_), kPatienceMs).ok());
        c_.pass(15'000);
      }
      if (fault == FAILOVER || random_.chance(25)) {
        journal_.note("the leader restarts");
        auto leader = c_.leader().value_or(0);
        c_.killName(leader);
        c_.startName(leader);
      }
      c_.unisolate(c_.clientName(kSquashed));
    };
    if (fault == CRASH || fault == LATE_SUCCESSOR) return records_.crash(c_, whileAway);
    whileAway();
  }

  // --- the verdict ---

  TreeListing syncedTree() {
    for (auto client : {kSquashed, kFull}) {
      auto err = c_.get(c_.vfs(client).fsync(kRootInode, false), kPatienceMs);
      if (err != Errno::OK)
        journal_.fail(kj::str("fsync of client ", client, ": ", nameOf(err)).cStr());
    }
    return listTree(c_.member(c_.leader().value())->queries());
  }

  void check(std::optional<Interrupted> interrupted) {
    c_.pass(20'000);
    KJ_REQUIRE(c_.waitHealthy(kPatienceMs), c_.trouble());
    auto found = syncedTree(), expected = listTree(model_.queries());
    if (interrupted && !firstDifference(found, expected).empty() &&
        firstDifference(found, interrupted->before).empty()) {
      KJ_REQUIRE(call(kSquashed, commandOf(interrupted->message), Errno::OK, kPatienceMs));
      found = syncedTree();
    }
    expectNoContradiction(c_, journal_);
    if (auto difference = firstDifference(found, expected); !difference.empty())
      return journal_.fail(difference);
    for (auto& [path, listed] : expected) {
      auto ino = found.at(path).attr.ino;
      if (numbers_.emplace(listed.attr.ino, ino).first->second != ino)
        journal_.fail(path + " has another inode number");
    }
  }

  void finalCheck() {
    auto tree = listTree(model_.queries());
    for (auto client : {kSquashed, kFull}) {
      for (auto& [path, listed] : tree) {
        if (path.empty()) continue;
        auto slash = path.rfind('/');
        lookUp(client, tree.at(path.substr(0, slash)).attr.ino, path.substr(slash + 1),
               kPatienceMs);
      }
    }
    for (auto& problem : c_.fsck()) journal_.fail("fsck: " + problem);
  }

  CrashRecords records_;
  SecureHistory c_;
  SimRandom random_;
  Journal journal_{c_.world.time};
  SquashModel model_;
  std::map<InodeId, InodeId> numbers_{{kRootInode, kRootInode}};  // the cluster's, by the model's
  InodeId workDirectory_;  // of this round, by the cluster's number
  uint64_t answeredWhileCutOff_ = 0;
};

TEST(SquashedSeeds, A22AMountLosesNothingThatItHasAcknowledged) {
  auto answeredWhileCutOff = runSquashedSeeds(&SquashedMountRun::answeredWhileCutOff);
  RecordProperty("answeredWhileCutOff", static_cast<int>(answeredWhileCutOff));
  EXPECT_GT(answeredWhileCutOff, 0U) << "the test shows little";
}

TEST(SquashedSeeds, ReplaysYieldToLaterWork) {
  runSeeds(runSquashedReplayRaces, 6);
}

}  // namespace
}  // namespace dfs
