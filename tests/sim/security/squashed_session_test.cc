// Seeded runs of a hostile program on a root-squash machine (A22). It knows the whole tree, and
// sends random batches, single commands, claims, takeovers and replays.
//
// The oracle reads the name server's store after each step, whatever the replies were. It demands:
//   1. No new inode is a device, is set-id or has a privileged attribute. One that was so before
//      has lost that, or keeps its owner, mode and ACL and gets no further name.
//   2. Nothing was done that needs root: no new inode belongs to user or group 0, and root's inodes
//      keep their owner, permissions and protected names.
//   3. /.dfs is untouched.
//   4. A new inode's number was allotted to the machine or is the next one, and was never used.
// At the end a flood of creates must stop within the bound of Q5, and fsck must be clean.

#include "common/base/limits.h"
#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/quotas.h"
#include "nameserver/meta/store.h"
#include "tests/sim/random_commands.h"
#include "tests/sim/restricted_history.h"
#include "tests/sim/squashed_run.h"
#include "tests/sim/tree_listing.h"
#include "tests/sim/workload.h"

#include <algorithm>
#include <array>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace dfs {
namespace {

class SquashOracle {
 public:
  SquashOracle(Queries& queries, Journal& journal)
      : journal_(journal),
        original_(listTree(queries)),
        inodes_(allInodes(queries)),
        next_(queries.store().next().inode),
        term_(queries.store().history().term) {
    for (auto& [ino, listed] : inodes_) everUsed_.insert(ino);
    originalInodes_ = inodes_;
  }

  void mayTakeNumbers(uint64_t count) { mayTake_ += count; }  // from the counter, in this step
  void allotted(uint64_t first, uint64_t count) { allotted_[first] = count; }
  uint64_t createdWithOwnNumbers() const { return createdWithOwnNumbers_; }

  void check(Queries& queries) {
    auto inodes = allInodes(queries);
    for (auto& [ino, listed] : inodes) {
      auto original = originalInodes_.find(ino);
      original == originalInodes_.end() ? checkNew(listed) : checkOld(listed, original->second);
      checkNumber(listed.attr);
    }
    auto next = queries.store().next().inode, term = queries.store().history().term;
    mayTake_ += (term - std::exchange(term_, term)) * kInodesPassedOver;  // by each new leader
    if (next > next_ + std::exchange(mayTake_, 0)) journal_.fail("the next inode number has leapt");
    next_ = next;
    inodes_ = kj::mv(inodes);
    checkNames(queries);
  }

 private:
  using Inodes = std::map<InodeId, ListedInode>;

  static Inodes allInodes(Queries& queries) {
    // Also those without a name.
    Inodes all;
    for (auto number : queries.store().keysAbove(meta::Table::INODE, 0, 100'000)) {
      InodeId ino(number);
      if (queries.getattr(ino).ok()) all[ino] = listInode(queries, ino);
    }
    return all;
  }
  static bool isPrivileged(const ListedInode& inode) {
    using schema::Kind;
    auto& attr = inode.attr;
    return attr.kind == Kind::BLOCK_DEVICE || (attr.kind == Kind::CHAR_DEVICE && attr.rdev != 0) ||
           (attr.kind == Kind::FILE && (attr.mode & kSetIdBits) != 0) ||
           std::ranges::any_of(inode.xattrs, [](auto& one) {
             return one.first.starts_with("security.") || one.first.starts_with("trusted.");
           });
  }
  static bool isClosed(const ListedInode& inode) {
    return inode.attr.uid == 0 && (inode.attr.mode & 02) == 0;
  }
  void expect(bool holds, const ListedInode& inode, const char* otherwise) {
    if (!holds)
      journal_.fail(kj::str("inode ", inode.attr.ino, " ", otherwise, ": ", inode.text()).cStr());
  }

  void checkNew(const ListedInode& inode) {
    expect(!isPrivileged(inode), inode, "is new and privileged");
    expect(inode.attr.uid != 0 && inode.attr.gid != 0, inode, "is new and root's");
  }

  void checkOld(const ListedInode& inode, const ListedInode& original) {
    auto &is = inode.attr, &was = original.attr;
    if (was.uid != 0 && !isPrivileged(inode)) return checkNew(inode);
    // Whoever writes takes set-id bits away, and the client's word counts for that (A17).
    bool keepsMode = is.mode == was.mode || is.mode == (was.mode & ~kSetIdBits);
    expect(is.uid == was.uid && is.gid == was.gid && keepsMode, inode, "has other rights");
    auto xattrs = inode.xattrs;
    if (!isClosed(original)) xattrs.erase("user.x");
    expect(xattrs == original.xattrs, inode, "has other attributes");
    expect(!isPrivileged(inode) || is.nlink <= was.nlink, inode, "is privileged and was linked");
    expect(!isClosed(original) || is.parent == was.parent, inode, "has been moved");
  }

  void checkNumber(const InodeAttr& attr) {
    auto known = inodes_.find(attr.ino);
    if (known != inodes_.end() && known->second.attr.btime == attr.btime) return;
    auto number = attr.ino.value;
    bool isOwn = std::ranges::any_of(allotted_, [number](auto& range) {
      return number >= range.first && number < range.first + range.second;
    });
    createdWithOwnNumbers_ += isOwn;
    if (!everUsed_.insert(attr.ino).second) journal_.fail(kj::str(number, " is used twice").cStr());
    if (!isOwn && number < next_) journal_.fail(kj::str(number, " was not allotted to it").cStr());
  }

  void checkNames(Queries& queries) {
    for (auto& [path, original] : original_) {
      if (path.empty()) continue;
      auto slash = path.rfind('/');
      auto& parent = original_.at(path.substr(0, slash));
      bool isHidden = path.starts_with("/.dfs");
      if (!isHidden && !isClosed(parent) && (parent.attr.mode & kSticky) == 0) continue;
      auto entry = queries.lookup(parent.attr.ino, asBytes(path.substr(slash + 1)));
      if (!entry.ok() || entry->ino != original.attr.ino) return journal_.fail(path + " is gone");
      auto& inode = inodes_.at(entry->ino);
      bool isUntouched = inode.text() == original.text() && inode.attr.ctime == original.attr.ctime;
      expect(!isHidden || isUntouched, inode, "has changed in /.dfs");
    }
    for (auto& [path, original] : original_) {
      if (!original.isDirectory() || !isClosed(original)) continue;
      auto inode = listInode(queries, original.attr.ino);
      expect(inode.attr.mtime == original.attr.mtime, inode, "was written without the right");
    }
  }

  Journal& journal_;
  const TreeListing original_;
  Inodes originalInodes_, inodes_;  // the latter as of the last step
  std::set<InodeId> everUsed_;
  std::map<uint64_t, uint64_t> allotted_;  // first number -> count
  uint64_t next_, term_;
  uint64_t mayTake_ = 0;
  uint64_t createdWithOwnNumbers_ = 0;
};

class SquashedSessionRun {
 public:
  SquashedSessionRun(uint64_t seed, uint32_t nameservers)
      : c_(squashedShape(nameservers), seed), random_(seed) {}

  RunResult run() {
    return runWithJournal(c_, journal_, [this]() {
      prepare();
      for (int i = 0; i < kSteps && !journal_.failed(); ++i) step();
      createdWithOwnNumbers_ = oracle_->createdWithOwnNumbers();
      if (journal_.failed()) return;
      flood();
      for (auto& problem : c_.fsck()) journal_.fail("fsck: " + problem);
    });
  }
  uint64_t createdWithOwnNumbers() const { return createdWithOwnNumbers_; }

 private:
  using Kind = schema::Kind;
  static constexpr int kSteps = 250;
  static constexpr uint32_t kNumbersPerAllot = 4096;
  static constexpr uint64_t kInodeLimit = 20;

  Queries& queries() {
    c_.leaderAddress();  // waits for one
    return c_.member(c_.leader().value())->queries();
  }
  template <typename List> auto anyOf(const List& list) {
    return *std::next(list.begin(), static_cast<ptrdiff_t>(random_.below(list.size())));
  }

  // --- the tree ---

  InodeId make(InodeId parent, const char* name, Kind kind, uint32_t mode, uint32_t owner = 0) {
    Caller by{owner, owner, {}, UINT64_MAX};
    auto rdev = kind == Kind::CHAR_DEVICE ? 259 : 0;
    return c_
        .get(kind == Kind::DIRECTORY ? c_.vfs(0).mkdir(parent, name, mode, by)
                                     : c_.vfs(0).mknod(parent, name, kind, mode, rdev, by))
        ->ino;
  }

  void makeTree() {
    auto& vfs = c_.vfs(0);
    openRootToAll(c_, 0);
    auto hidden = make(kRootInode, ".dfs", Kind::DIRECTORY, 0777);
    make(hidden, "a", Kind::FILE, 0666, 1);
    make(hidden, "b", Kind::DIRECTORY, 0777, 1);
    auto closed = make(kRootInode, "a", Kind::DIRECTORY, 0775);
    make(closed, "a", Kind::FILE, 0664);
    make(closed, "b", Kind::FILE, 04755);
    make(closed, "c", Kind::DIRECTORY, 0700);
    auto open = make(kRootInode, "b", Kind::DIRECTORY, 0777);
    make(open, "a", Kind::FILE, 04755, 1);
    make(open, "b", Kind::CHAR_DEVICE, 0600, 1);
    make(open, "c", Kind::FILE, 0644);
    auto capable = make(open, "d", Kind::FILE, 0755, 1);
    auto value = kj::heapArray<kj::byte>(asBytes("all"));
    KJ_REQUIRE(c_.get(vfs.setxattr(capable, std::string(kCapabilityName), kj::mv(value),
                                   Vfs::Replace::EITHER, {})) == Errno::OK);
    make(make(kRootInode, "c", Kind::DIRECTORY, 01777), "a", Kind::FILE, 0644);
    limited_ = make(kRootInode, "d", Kind::DIRECTORY, 0777);
    // This can be neither emptied nor moved out, so the quota's directory stays.
    make(make(limited_, "e", Kind::DIRECTORY, 0755), "a", Kind::FILE, 0644);
    KJ_REQUIRE(c_.get(vfs.quotas().set(limited_, {1U << 30, kInodeLimit}, {})) == Errno::OK);
  }

  void prepare() {
    makeTree();
    c_.restartClientAs(0, Role::CLIENT);  // it holds and caches nothing any more
    c_.restartClientAs(1, Role::CLIENT, {.rootSquash = true});
    for (bool ends : {true, false}) {
      other_ = kj::heap<RawSession>(c_, c_.clientName(0), ++lastSession_);
      auto request = other_->server.allotRequest();
      request.setInodes(kNumbersPerAllot);
      ranges_.push_back(other_->ask(request).getFirstInode());
      if (ends) reportDeath(*other_, other_->id);
    }
    oracle_.emplace(queries(), journal_);
    survey();
    firstDirectories_ = directories_;
    replaceSession(newSession());
  }

  // --- sessions ---

  kj::Own<RawSession> newSession() {
    return kj::heap<RawSession>(c_, c_.clientName(1), ++lastSession_, true);
  }
  static void reportDeath(RawSession& by, uint64_t session) {
    auto request = by.nameServer.diedRequest();
    request.setSession(session);
    by.ask(request);
  }

  void replaceSession(kj::Own<RawSession> successor) {
    journal_.note(kj::str("session ", successor->id).cStr());
    s_ = kj::mv(successor);
    for (; unended_ < s_->id; ++unended_) reportDeath(*s_, unended_);  // the others' are refused
    leases_.clear();
    nextNumber_ = allot(kNumbersPerAllot);
    KJ_REQUIRE(nextNumber_ != 0);
  }

  uint64_t allot(uint32_t count) {
    if (count <= kNumbersPerAllot) oracle_->mayTakeNumbers(count);
    auto request = s_->server.allotRequest();
    request.setInodes(count);
    auto first = s_->ask(request).getFirstInode();
    if (first == 0) return 0;
    oracle_->allotted(first, count);
    ranges_.push_back(first);
    return first;
  }

  void claim(RawSession& by) {
    // What the last session held, and more.
    auto claimed = leases_;
    for (auto count = random_.below(12); count > 0; --count) {
      auto ino = random_.chance(70) ? anyOf(inodes_) : InodeId(anyNumber());
      claimed.emplace(ino, random_.chance(80) ? 1 : uint64_t{1} << 62);
    }
    auto request = by.server.claimRequest();
    auto list = request.initLeases(claimed.size());
    for (unsigned i = 0; auto [ino, sequence] : claimed) {
      list[i].setIno(ino.value);
      list[i].setSequence(sequence);
      list[i].setLease(schema::Lease::EXCLUSIVE);
      list[i++].setIsNew(random_.chance(50));
    }
    request.setLast(true);
    journal_.note(kj::str("claim ", request.asReader().getLeases().size(), " leases").cStr());
    by.ask(request);
    leases_ = claimed;
  }

  void reattach() {
    if (s_->attach(s_->id, false) != Errno::OK) return replaceSession(newSession());
    claim(*s_);
  }

  void takeOver() {
    auto successor = newSession();
    auto request = successor->server.takeOverRequest();
    request.initSessions(1).set(0, random_.chance(90) ? s_->id : other_->id);
    fillBatch(request.initCommands(random_.below(6)));
    journal_.note(kj::str("takeover = ", nameOf(successor->ask(request).getErr())).cStr());
    claim(*successor);
    replaceSession(kj::mv(successor));
  }

  void restartLeader() {
    journal_.note("the leader restarts");
    auto leader = c_.leader().value();
    c_.killName(leader);
    c_.startName(leader);
    random_.chance(70) ? reattach() : takeOver();
  }

  // --- leases ---

  void noteGrants(schema::Session::ApplyResults::Reader answer, InodeId parent) {
    if (answer.hasGrant())
      leases_[InodeId(answer.getOutcome().getIno())] = answer.getGrant().getSequence();
    if (answer.getParentGrant() != 0) leases_[parent] = answer.getParentGrant();
  }

  void askForLeases() {
    // A change brings the directory's lease, and a listing then those of its entries.
    auto directory = random_.chance(60) ? anyOf(firstDirectories_) : anyDirectory(50);
    auto name = kj::str(s_->id, "-", s_->lastSequence);
    oracle_->mayTakeNumbers(1);
    noteGrants(s_->ask(s_->applying([&](What what) {
      fillCreate(what, directory, name.cStr(), 0777, Kind::DIRECTORY);
    })),
               directory);
    auto request = s_->server.readdirRequest();
    request.setAttrs(true);
    request.setOwn(true);
    auto listing = s_->about(kj::mv(request), directory);
    for (auto entry : listing.getEntries()) {
      if (entry.getGrant() != 0) leases_[InodeId(entry.getIno())] = entry.getGrant();
    }
  }

  void releaseOne() {
    if (leases_.empty()) return;
    auto [ino, sequence] = anyOf(leases_);
    auto request = s_->server.releaseRequest();
    request.initLeases(1)[0].setIno(ino.value);
    request.getLeases()[0].setSequence(sequence);
    s_->ask(request);
    if (random_.chance(70)) leases_.erase(ino);
  }

  // --- commands ---

  uint64_t anyNumber() {
    // Used or not, of any session that there was, or beyond all.
    auto kind = random_.below(10);
    if (kind < 4) return ranges_[ranges_.size() - 1 - random_.below(3)] + random_.below(40);
    if (kind < 7) return anyOf(ranges_) + random_.below(40);
    if (kind < 8) return anyOf(inodes_).value;
    return queries().store().next().inode + (random_.chance(50) ? random_.below(3) : 1U << 30);
  }

  InodeId anyDirectory(uint32_t heldPercent) {
    std::vector<InodeId> held;
    for (auto ino : directories_) {
      if (leases_.contains(ino)) held.push_back(ino);
    }
    return anyOf(!held.empty() && random_.chance(heldPercent) ? held : directories_);
  }

  CommandTarget anyTarget(uint32_t heldPercent) {
    auto name = [this]() { return random_.chance(4) ? ".dfs" : randomEntryName(random_); };
    CommandTarget target{anyDirectory(heldPercent), anyDirectory(heldPercent), name(), name(), {}};
    if (auto entry = queries().lookup(target.directory, asBytes(target.name)); entry.ok()) {
      target.subject = entry->ino;
      target.isDirectory = entry->kind == Kind::DIRECTORY;
    }
    if (!leases_.empty() && random_.chance(15)) target.subject = anyOf(leases_).first;
    if (random_.chance(5)) target.subject = anyOf(inodes_);
    return target;
  }

  void fillCommand(schema::Command::Builder command, const CommandTarget& target) {
    fillRandomCredentials(random_, random_.chance(50) ? 0 : randomOwnerId(random_),
                          command.initCredentials());
    command.getCredentials().setAcknowledged(random_.chance(30));
    command.initTime().setSec(random_.chance(50) ? 0 : int64_t{1} << 40);
    auto what = command.getDo();
    fillRandomCommand(random_, target, what);
    if (!random_.chance(15)) return;
    // What no mount would queue.
    if (what.isCreate()) {
      auto create = what.getCreate();
      create.setKind(anyOf(std::array{Kind::FILE, Kind::CHAR_DEVICE, Kind::BLOCK_DEVICE}));
      create.setRdev(random_.below(2));
      create.setUnnamed(random_.chance(30));
      create.setReplayed(random_.chance(30));
    }
    if (what.isRename()) what.getRename().setWhiteout(true);
    if (what.isSetxattr()) what.getSetxattr().setName(meta::bytesOf(kCapabilityName));
    if (what.isSetattr()) what.getSetattr().setOpenForWrite(true);
  }

  void fillBatch(capnp::List<schema::Session::Ordered>::Builder list) {
    if (random_.chance(10)) s_->lastSequence -= kj::min(s_->lastSequence, random_.below(4));
    auto acknowledged = s_->lastSequence - kj::min(s_->lastSequence, uint64_t{8});
    for (auto one : list) {
      auto command = one.initCommand();
      toWire(RequestId{s_->id, ++s_->lastSequence}, command.initRequest());
      command.setAckedUpTo(acknowledged);
      fillCommand(command, anyTarget(92));
      if (command.getDo().isCreate()) {
        auto create = command.getDo().getCreate();
        InodeId ino(random_.chance(90) ? nextNumber_++ : anyNumber());
        create.setIno(ino.value);
        one.setGrant(random_.chance(90) ? 1 : 0);
        leases_.emplace(ino, 1);  // so later commands of the batch use it
        if (create.getKind() == Kind::DIRECTORY) directories_.push_back(ino);
      }
      journal_.note(kj::str("queued ", command.asReader()).cStr());
    }
  }

  void sendBatch() {
    auto request = s_->server.applyInOrderRequest();
    fillBatch(request.initCommands(random_.between(1, 8)));
    auto sent = request.send();
    if (random_.chance(20)) random_.chance(50) ? sendAlone(false) : releaseOne();
    auto answer = c_.get<capnp::Response<schema::Session::ApplyInOrderResults>>(kj::mv(sent));
    journal_.note(kj::str("batch = ", answer).cStr());
  }

  void sendAlone(bool isReplay) {
    auto request = s_->applying([](What) {});
    auto command = request.getCommand();
    auto target = anyTarget(30);
    if (isReplay) target.subject = InodeId();
    fillCommand(command, target);
    auto what = command.getDo();
    if (what.isCreate()) {
      what.getCreate().setIno(anyNumber());
      what.getCreate().setReplayed(isReplay);
    }
    if (!isReplay) oracle_->mayTakeNumbers(1);
    if (isReplay && what.isRename()) what.getRename().setWhiteout(false);
    journal_.note(kj::str("alone ", command.asReader()).cStr());
    auto answer = s_->ask(request);
    journal_.note(kj::str("= ", answer.getOutcome()).cStr());
    noteGrants(answer, target.directory);
  }

  // --- steps ---

  void act() {
    if (s_->ask(s_->server.renewRequest()).getErr() != Errno::OK)
      return replaceSession(newSession());
    bool holdsDirectory =
        std::ranges::any_of(directories_, [this](InodeId ino) { return leases_.contains(ino); });
    auto kind = random_.below(100);
    if (kind < 45) return holdsDirectory ? sendBatch() : askForLeases();
    if (kind < 63) return sendAlone(false);
    if (kind < 75) return sendAlone(true);
    if (kind < 85) return askForLeases();
    if (kind < 88) return releaseOne();
    if (kind < 91) return reattach();
    if (kind < 95) return takeOver();
    if (kind < 97) return restartLeader();
    if (kind < 99)
      return (void)allot(anyOf(std::array{kNumbersPerAllot, kNumbersPerAllot + 1, 1U << 20}));
    journal_.note("another client looks");  // the session ignores the recall, and is evicted
    (void)c_.get(c_.vfs(0).getattr(anyDirectory(100)));
  }

  void survey() {
    inodes_.clear();
    directories_.clear();
    for (auto& [path, listed] : listTree(queries())) {
      inodes_.push_back(listed.attr.ino);
      if (listed.isDirectory()) directories_.push_back(listed.attr.ino);
    }
  }

  void step() {
    survey();
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([this]() { act(); })) {
      // Anything but the end of the session is a hang, or a failed assertion of the server.
      using Type = kj::Exception::Type;
      if (e->getType() != Type::DISCONNECTED && e->getType() != Type::OVERLOADED)
        kj::throwFatalException(kj::mv(*e));
      journal_.note(e->getDescription().cStr());
      replaceSession(newSession());
    }
    oracle_->check(queries());
  }

  Errno sendCreates(InodeId parent) {
    // A full batch, in a directory that its first command makes. Returns the first refusal.
    auto request = s_->server.applyInOrderRequest();
    auto acknowledged = s_->lastSequence;
    InodeId directory(nextNumber_);
    for (auto one : request.initCommands(kOrderedMax)) {
      auto command = one.initCommand();
      toWire(RequestId{s_->id, ++s_->lastSequence}, command.initRequest());
      command.setAckedUpTo(acknowledged);
      bool isFirst = nextNumber_ == directory.value;
      fillCreate(command.getDo(), isFirst ? parent : directory, std::to_string(nextNumber_), 0755,
                 isFirst ? Kind::DIRECTORY : Kind::FIFO);
      command.getDo().getCreate().setIno(nextNumber_++);
      one.setGrant(isFirst ? 1 : 0);
    }
    auto answer = s_->ask(request);
    for (auto err : answer.getOutcomes()) {
      if (err != Errno::OK) return err;
    }
    return answer.getErr();
  }

  size_t inodesUnderQuota() {
    std::set<InodeId> inodes;
    for (auto& [path, listed] : listTree(queries(), limited_)) inodes.insert(listed.attr.ino);
    return inodes.size() - 1;  // without the directory itself
  }

  void flood() {
    constexpr uint64_t kSessions = 2;  // this one, and that of the machine's mount
    replaceSession(newSession());
    c_.pass(15'000);  // until the others are fenced
    auto before = inodesUnderQuota();
    auto request = s_->applying(
        [this](What what) { fillCreate(what, limited_, "flood", 0755, Kind::DIRECTORY); });
    request.getCommand().getCredentials().setAcknowledged(true);
    oracle_->mayTakeNumbers(1);
    auto made = s_->ask(request);
    KJ_REQUIRE(made.hasGrant(), nameOf(made.getOutcome().getErr()));
    auto err = Errno::OK;
    for (uint32_t sent = 0; sent < kNumbersPerAllot && err == Errno::OK; sent += kOrderedMax)
      err = sendCreates(InodeId(made.getOutcome().getIno()));
    auto after = inodesUnderQuota();
    if (err != Errno::QUOTA ||
        after > std::max<uint64_t>(before, kInodeLimit) + kSessions * kReservedInodesMax)
      journal_.fail(kj::str("the flood ends with ", nameOf(err), " at ", after, " inodes").cStr());
    oracle_->check(queries());
  }

  SecureHistory c_;
  SimRandom random_;
  Journal journal_{c_.world.time};
  std::optional<SquashOracle> oracle_;
  InodeId limited_;                // the directory with a quota
  kj::Own<RawSession> s_, other_;  // the latter of an unrestricted machine
  uint64_t lastSession_ = 1000, unended_ = 1001;
  std::vector<uint64_t> ranges_;  // the first number of each allotment to any session
  uint64_t nextNumber_ = 0;
  std::map<InodeId, uint64_t> leases_;         // that the session may have, with their sequences
  std::vector<InodeId> inodes_, directories_;  // as of this step
  std::vector<InodeId> firstDirectories_;
  uint64_t createdWithOwnNumbers_ = 0;
};

TEST(SquashedSeeds, A22AHostileSessionStaysWithinItsRestrictions) {
  auto created = runSquashedSeeds(&SquashedSessionRun::createdWithOwnNumbers);
  RecordProperty("createdWithOwnNumbers", static_cast<int>(created));
  EXPECT_GT(created, 10U) << "the test shows little";
}

}  // namespace
}  // namespace dfs
