// Threads on two mounts change and read one file through their kernels, and run arbitrarily late.
// With classes, its policy changes and its blocks are converted meanwhile.

#include "tests/sim/cold_admin.h"
#include "tests/sim/policy_admin.h"
#include "tests/sim/run.h"

#include <fcntl.h>

namespace dfs {
namespace {

class PageRaces {
 public:
  PageRaces(uint64_t seed, uint32_t nameservers, bool isCold = false)
      : scenario_(static_cast<Scenario>(seed % 4)),
        waitScale_(std::array{1, 0, 10}[seed / 4 % 3]),
        failsOver_(nameservers != 0),
        cluster_(seed, shape(seed, std::max(nameservers, 1U), isCold).withDiskCacheFor(seed)) {
    if (isCold) cold_.emplace(cluster_, adminJournal_, seed);
    if (hasClasses(seed) && !isCold) admin_.emplace(cluster_, adminJournal_, seed);
  }

  RunResult run() {
    if (cold_) ColdAdmin::unthrottle(cluster_);
    cluster_.create();
    if (admin_) {
      admin_->manage(kRootInode);
      admin_->start(failsOver_ ? 2'000 : 1 + pauseUsMax_ / 1000);
    }
    if (cold_) cold_->startWithOneRule(failsOver_ ? 400 : pauseUsMax_ / 2000);
    bool ended = failsOver_ ? raceThroughFailovers() : cluster_.done(3'600'000, race());
    if (!ended) fail("a call hangs");
    if (admin_) checkPolicies();
    if (cold_) {
      cold_->finalCheck();
      result_.encodings = cold_->encodings();
    }
    for (auto& line : adminJournal_.lines()) result_.lines.push_back(line);
    for (auto& failure : adminJournal_.failures()) result_.failures.push_back(failure);
    result_.virtualMs = cluster_.world.time.nowNs() / 1'000'000;
    result_.about = kj::str("scenario ", static_cast<int>(scenario_), ", waits times ", waitScale_,
                            ", ", reads_, " reads, ",
                            cluster_.client(0).kernel->traits().interruptedReads +
                                cluster_.client(1).kernel->traits().interruptedReads,
                            " interrupted")
                        .cStr();
    return kj::mv(result_);
  }

 private:
  enum class Scenario {
    REWRITES,  // any change, one at a time: a read returns bytes of the states that it overlaps
    APPENDS,   // at once: a read returns a prefix of the final file, with all finished appends
    ROTATION,  // the same while the file is emptied: no zeros, and nothing from before that
    SLOTS,     // writes beyond the end, at once: those that have finished are read
  };
  static constexpr uint32_t kChanges = 40, kReadBytes = 1 << 16, kSlotBytes = 700;
  struct Thread {
    InodeModel& inode;
    Descriptor fd;
  };

  SimShape shape(uint64_t seed, uint32_t nameservers, bool isCold) const {
    SimShape shape{.stores = 1, .replicas = 1, .delaysNames = seed % 5 != 0};
    shape.nameservers = nameservers;
    if (isCold) {
      shape.stores = 3;
      shape.replicas = 2;
    } else if (hasClasses(seed)) {
      shape.stores = 2;
      shape.classes = {StorageClass::SSD, StorageClass::HDD};
    }
    shape.readAheadPieceBytes = kUnitBytes;
    shape.directIo = seed % 23 == 0;
    auto& waits = shape.kernelWaits;
    for (auto* ms : {&waits.optionalMs, &waits.unseenLockMs, &waits.blockedWriterMs, &waits.statMs,
                     &waits.evidenceMs})
      *ms *= waitScale_;
    return shape;
  }

  void checkPolicies() {
    admin_->stop();
    if (!cluster_.waitHealthy(120'000)) fail(cluster_.trouble().c_str());
    if (result_.failures.empty() && !adminJournal_.failed()) admin_->finalCheck();
    result_.policyChanges = admin_->changes();
    result_.convertedBytes = admin_->convertedBytes();
  }

  void note(uint32_t mount, kj::StringPtr what) {
    auto us = cluster_.world.time.nowNs() / 1000;
    result_.lines.emplace_back(kj::str(us, " us, mount ", mount, ": ", what).cStr());
  }
  void note(const Thread& thread, kj::StringPtr what) {
    note(&thread.fd.vfs != cluster_.client(0).vfs.get(),
         kj::str("handle ", thread.fd.handle, " ", what));
  }
  void fail(kj::StringPtr what) {
    result_.failures.emplace_back(what.cStr());
    result_.lines.emplace_back(what.cStr());
  }
  bool goesOn() const { return changes_ < kChanges && result_.failures.empty(); }
  kj::Promise<void> pause() {
    auto us = random_.below(1 + (pauseUsMax_ >> random_.below(6)));
    // Long enough for a holder's record to go, so that the file's version is stored (V13).
    if (failsOver_ && random_.chance(5)) us += 6'000'000;
    return cluster_.world.time.timer.afterDelay(us * kj::MICROSECONDS);
  }

  bool raceThroughFailovers() {
    constexpr uint32_t kFailoversMax = 12;
    auto racing = kj::Promise<void>(race()).fork();
    for (uint32_t i = 0; i < kFailoversMax; ++i) {
      if (cluster_.done(random_.between(100, 8'000), racing.addBranch())) return true;
      auto leader = cluster_.leader();
      if (!leader) continue;
      note(0, "the leader stops");
      random_.chance(50) ? cluster_.stopName(*leader) : cluster_.killName(*leader);
      cluster_.pass(random_.below(2'000));
      cluster_.startName(*leader);
    }
    return cluster_.done(3'600'000, racing.addBranch());
  }

  Task<void> race() {
    auto made = co_await cluster_.client(0).vfs->mknod(kRootInode, "f", schema::Kind::FILE, 0644, 0,
                                                       Caller());
    ino_ = made->ino;
    for (uint32_t mount = 0; mount < 2; ++mount) {
      auto& client = cluster_.client(mount);
      client.vfs->setCallers(*client.kernel);
      (void)co_await client.kernel->lookup(*client.vfs, kRootInode, "f");
      auto& traits = client.kernel->traits();
      traits.latePercent = random_.between(2, 30);
      traits.lateMsMax = random_.chance(25) ? 5'000 : 100;
      traits.trace = [this, mount](kj::StringPtr what) { note(mount, what); };
      traits.splitsWrites = true;
    }
    std::vector<kj::Promise<void>> threads;
    threads.reserve(5);
    for (uint32_t i = 0; i < 5; ++i) threads.push_back(reader(i % 2));
    if (scenario_ == Scenario::REWRITES) threads.push_back(rewriter());
    if (scenario_ == Scenario::ROTATION) threads.push_back(rotator(random_.below(2)));
    for (uint32_t i = 0; i < 3 && scenario_ != Scenario::REWRITES; ++i)
      threads.push_back(writer(i % 2));
    for (auto& thread : threads) co_await kj::mv(thread);

    auto last = newThread(0);
    co_await reopen(&last, O_RDONLY);
    auto stored = co_await last.fd.vfs.read(last.fd.handle, 0, kReadBytes);
    if (!std::string(stored->begin(), stored->end()).starts_with(longestPrefix_))
      fail("a read differs from what the file ends up with");
  }

  Thread newThread(uint32_t mount) {
    auto& client = cluster_.client(mount);
    return {client.kernel->inode(ino_), {*client.vfs, 0, false, random_.chance(30) ? 0 : ++tids_}};
  }

  Task<void> close(Thread* thread) {
    if (thread->fd.handle != 0)
      co_await thread->fd.vfs.release(std::exchange(thread->fd.handle, 0));
  }

  Task<void> reopen(Thread* thread, int flags) {
    co_await close(thread);
    auto opened = co_await thread->inode.open(thread->fd, flags);
    thread->fd.handle = opened->handle;
    thread->fd.direct = opened->direct;
  }

  Task<void> write(Thread* thread, uint64_t offset, std::string data, bool append) {
    note(*thread, kj::str(append ? "append" : "write", " at ", offset, ", ", data.size(), " times ",
                          int(data[0]), thread->fd.direct ? ", direct" : ""));
    auto written = co_await thread->inode.write(thread->fd, offset, data, append);
    if (!written.ok() || *written != data.size()) fail("a write has failed");
    note(*thread, "written");
  }

  Task<void> setattr(Thread* thread, std::optional<uint64_t> size) {
    note(*thread, size ? kj::str("truncate to ", *size) : kj::str("chmod"));
    SetAttr set{.mode = !size, .size = size.has_value(), .to = {.size = size.value_or(0)}};
    set.to.mode = 0600 + changes_;
    auto attr = co_await thread->inode.setattr(thread->fd, set);
    if (!attr.ok()) fail("a setattr has failed");
    note(*thread, "set");
  }

  Task<void> rewriter() {
    std::array threads{newThread(0), newThread(1)};
    for (auto localPercent = random_.below(3) * 25; goesOn();) {
      auto* thread = &threads[random_.chance(localPercent) ? 0 : 1];
      auto kind = random_.below(10);
      bool appends = kind >= 8;
      co_await reopen(thread, (random_.chance(50) ? O_RDWR : O_WRONLY) | (appends ? O_APPEND : 0));
      auto& next = states_.emplace_back(states_.back());
      auto offset = random_.chance(50) ? 0 : random_.below(12'000);
      std::string data(random_.between(1, appends ? 4'000 : 9'000), static_cast<char>(++changes_));
      if (kind < 3) {
        next.resize(offset);
        co_await setattr(thread, offset);
      } else if (kind == 3) {
        co_await setattr(thread, std::nullopt);
      } else if (kind == 4) {
        note(*thread, kj::str("fallocate ", data.size()));
        next.resize(std::max(next.size(), data.size()));
        co_await thread->inode.fallocate(thread->fd, SpaceChange::ALLOCATE, 0, data.size(), false);
      } else {
        if (appends) offset = next.size();
        next.resize(std::max(next.size(), offset + data.size()));
        next.replace(offset, data.size(), data);
        co_await write(thread, offset, data, appends);
      }
      ++finished_.state;
      if (random_.chance(50)) co_await close(thread);
      co_await pause();
    }
  }

  Task<void> writer(uint32_t mount) {
    auto thread = newThread(mount);
    bool appends = scenario_ != Scenario::SLOTS;
    co_await reopen(&thread, (random_.chance(50) ? O_RDWR : O_WRONLY) | (appends ? O_APPEND : 0));
    while (goesOn()) {
      auto mark = static_cast<char>(++changes_);
      co_await write(&thread, changes_ * kSlotBytes, std::string(kSlotBytes, mark), appends);
      finished_.written += mark;
      co_await pause();
    }
  }

  Task<void> rotator(uint32_t mount) {
    auto thread = newThread(mount);
    while (goesOn()) {
      for (auto i = random_.between(1, 6); i > 0; --i) co_await pause();
      auto before = finished_.written;
      co_await setattr(&thread, 0);
      finished_.removed = before;
    }
  }

  Task<void> reader(uint32_t mount) {
    auto thread = newThread(mount);
    while (goesOn()) {
      if (thread.fd.handle == 0) co_await reopen(&thread, O_RDONLY);
      if (random_.chance(10)) (void)co_await thread.inode.seekToEnd(thread.fd);
      if (random_.chance(30)) co_await stat(&thread);
      auto before = finished_;
      note(thread, "read");
      auto text = co_await thread.inode.read(thread.fd, 0, kReadBytes);
      note(thread, kj::str("has read ", text.ok() ? text->size() : 0));
      ++reads_;
      if (text.ok()) check(*text, before);
      if (!text.ok()) fail(nameOf(text.err()));
      if (random_.chance(closePercent_)) co_await close(&thread);
      co_await pause();
    }
  }

  Task<void> stat(Thread* thread) {
    auto before = finished_;
    auto byPath = thread->fd;
    byPath.handle = 0;
    auto attr = co_await thread->inode.stat(byPath);
    bool onlyGrows = scenario_ == Scenario::APPENDS || scenario_ == Scenario::SLOTS;
    if (!attr.ok() || (onlyGrows && attr->size < before.written.size() * kSlotBytes))
      fail("a stat misses a finished write");
  }

  struct Finished {
    size_t state = 0;              // index into states_
    std::string written, removed;  // the byte of each such write
  };

  void check(const std::string& text, const Finished& before) {
    size_t wrongAt = std::string::npos, sizeMin = 0;
    if (scenario_ == Scenario::REWRITES) {
      sizeMin = kReadBytes;
      for (auto i = before.state; i < states_.size(); ++i)
        sizeMin = std::min(sizeMin, states_[i].size());
      for (size_t at = text == states_[before.state] ? 0 : text.size(); at-- > 0;) {
        auto has = [&](auto& state) { return at < state.size() && state[at] == text[at]; };
        if (std::none_of(states_.begin() + before.state, states_.end(), has)) wrongAt = at;
      }
    } else if (scenario_ == Scenario::APPENDS) {
      sizeMin = before.written.size() * kSlotBytes;
      if (text.starts_with(longestPrefix_)) longestPrefix_ = text;
      if (!longestPrefix_.starts_with(text))
        wrongAt = std::ranges::mismatch(text, longestPrefix_).in1 - text.begin();
    } else if (scenario_ == Scenario::ROTATION) {
      wrongAt = text.find_first_of(before.removed + '\0');
    } else {
      for (char mark : before.written) {
        size_t end = (mark + 1) * kSlotBytes,
               other = text.find_first_not_of(mark, end - kSlotBytes);
        sizeMin = std::max(sizeMin, end);
        if (other < end) wrongAt = other;
      }
    }
    if (wrongAt < text.size()) fail(kj::str("wrong byte ", int(text[wrongAt]), " at ", wrongAt));
    if (text.size() < sizeMin) fail(kj::str("a read of ", text.size(), " bytes, not ", sizeMin));
  }

  const Scenario scenario_;
  const int waitScale_;
  const bool failsOver_;
  SimCluster cluster_;
  SimRandom& random_ = cluster_.world.random;
  const uint64_t pauseUsMax_ = random_.chance(50) ? 40'000 : 400'000;
  const uint64_t closePercent_ = random_.below(3) * 50;
  Journal adminJournal_{cluster_.world.time};
  std::optional<PolicyAdmin> admin_;
  std::optional<ColdAdmin> cold_;
  RunResult result_;
  InodeId ino_;
  int32_t tids_ = 0;
  uint32_t changes_ = 0, reads_ = 0;
  std::deque<std::string> states_{1};
  Finished finished_;
  std::string longestPrefix_;
};

}  // namespace

RunResult runPageRaces(uint64_t seed, uint32_t) {
  return PageRaces(seed, 0).run();
}

RunResult runColdPageRaces(uint64_t seed, uint32_t nameservers) {
  if (nameservers == 0 && seed % 7 == 0) nameservers = 3;
  return PageRaces(seed, nameservers, true).run();
}

RunResult runPageFailovers(uint64_t seed, uint32_t nameservers) {
  if (nameservers == 0) nameservers = seed % 7 == 0 ? 1 : 3;
  return PageRaces(seed, nameservers).run();
}

}  // namespace dfs
