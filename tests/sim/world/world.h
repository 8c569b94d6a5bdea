#pragma once
// A simulated world: machines with disks, clocks and a network between them, in virtual time and
// under one seed. The same seed gives the same history to the last byte.
//
//   SimWorld world(seed);
//   auto process = world.machine("store1").process("/data");   // what a daemon gets as its Env
//   auto server = kj::heap<StorageServer>(process->env, options);
//   server = nullptr; process = nullptr;                        // kill -9: the page cache stays
//   world.machine("store1").disk.powerCut();                    // and this takes what was not
//   synced
//
// Thread: the only one. Owner: the test. Everything that lives in the world goes before it.

#include "common/async/waiting.h"
#include "common/base/env.h"
#include "common/net/secure_network.h"
#include "tests/sim/world/sim_disk.h"
#include "tests/sim/world/sim_keys.h"
#include "tests/sim/world/sim_network.h"
#include "tests/sim/world/sim_random.h"
#include "tests/sim/world/virtual_time.h"

#include <map>
#include <memory>
#include <optional>
#include <string>

namespace dfs {

class PausableTimer final : public kj::Timer {
  // As after SIGSTOP: what falls due meanwhile happens when the process goes on.
 public:
  explicit PausableTimer(kj::Timer& timer) : timer_(timer) {}
  void setCpu(SimCpu& cpu) { cpu_ = &cpu; }
  void pause(bool on) {
    paused_ = on;
    resumed_.wake();
  }

  kj::TimePoint now() const override { return timer_.now(); }
  kj::Promise<void> atTime(kj::TimePoint time) override {
    return timer_.atTime(time).then([this]() -> kj::Promise<void> {
      if (paused_) return resumed_.next();
      if (cpu_ != nullptr) return cpu_->idle();
      return kj::READY_NOW;
    });
  }
  kj::Promise<void> afterDelay(kj::Duration delay) override { return atTime(now() + delay); }

 private:
  kj::Timer& timer_;
  SimCpu* cpu_ = nullptr;
  bool paused_ = false;
  Signal resumed_;
};

class SimClock final : public Clock {
  // A machine's: offset and rate of its own. Rate in parts per million off.
 public:
  explicit SimClock(VirtualTime& time) : time_(time) {}

  kj::Timer& timer() override { return pausable ? *pausable : static_cast<kj::Timer&>(time_.timer); }
  uint64_t bootMs() override {
    int64_t us = static_cast<int64_t>(time_.nowNs() / 1000);
    return offsetMs + static_cast<uint64_t>(us + us * ratePpm / 1'000'000) / 1000;
  }
  Time wallTime() override {
    uint64_t ns = time_.nowNs();
    int64_t sec = 1'700'000'000 + wallOffsetSec + static_cast<int64_t>(ns / 1'000'000'000);
    return {sec, static_cast<uint32_t>(ns % 1'000'000'000)};
  }

  uint64_t offsetMs = 1'000'000;
  int64_t ratePpm = 0;
  int64_t wallOffsetSec = 0;
  std::optional<PausableTimer> pausable;

 private:
  VirtualTime& time_;
};

class SimProcess {
  // The host as one process sees it. To be dropped after everything that was made with it.
 public:
  SimProcess(SimClock& processClock, uint64_t seed, kj::Own<Network> network, kj::Own<Disk> disk,
             SimKeys* keys = nullptr)
      : random_(seed),
        network_(kj::mv(network)),
        secure_(keys == nullptr ? kj::Own<Network>()
                                : newSecureNetwork(*network_, processClock, keys->open())),
        disk_(kj::mv(disk)),
        env{processClock, random_, keys == nullptr ? *network_ : *secure_, *disk_} {}

  Env plainEnv() { return {env.clock, random_, *network_, *disk_}; }

 private:
  SimRandom random_;
  kj::Own<Network> network_;
  kj::Own<Network> secure_;
  kj::Own<Disk> disk_;

 public:
  Env env;
};

class SimMachine {
 public:
  SimMachine(std::string machineName, VirtualTime& time, SimRandom& random, SimNetwork& network)
      : name(kj::mv(machineName)),
        disk(time, random),
        clock(time),
        cpu(time),
        random_(random),
        network_(network) {}
  KJ_DISALLOW_COPY(SimMachine);

  kj::Own<SimProcess> process(std::string directory) {
    return kj::heap<SimProcess>(clock, random_.next(), network_.on(name),
                                disk.open(kj::mv(directory)), keys ? &*keys : nullptr);
  }

  const std::string name;
  SimDisk disk;
  SimClock clock;
  SimCpu cpu;  // of unlimited speed, until it is given to the network, a timer and a database
  std::optional<SimKeys> keys;  // none: its processes know nothing of TLS

 private:
  SimRandom& random_;
  SimNetwork& network_;
};

class SimWorld {
 public:
  explicit SimWorld(uint64_t seed) : random(seed) {}
  KJ_DISALLOW_COPY(SimWorld);

  SimMachine& machine(const std::string& name) {
    auto& m = machines_[name];
    if (!m) m = std::make_unique<SimMachine>(name, time, random, network);
    return *m;
  }

  template <typename T> T wait(kj::Promise<T> promise) { return promise.wait(scope); }
  void pass(uint64_t ms) { time.timer.afterDelay(ms * kj::MILLISECONDS).wait(scope); }

  VirtualTime time;
  kj::EventLoop loop{time};
  kj::WaitScope scope{loop};
  SimRandom random;
  SimNetwork network{time, random};

 private:
  std::map<std::string, std::unique_ptr<SimMachine>> machines_;
};

}  // namespace dfs
