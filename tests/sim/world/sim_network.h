#pragma once
// A network between named machines: every chunk takes its own time, order holds within a connection
// and not between connections, and a direction between two machines can be cut (bytes wait, as
// TCP's do) and healed.
//
// Thread: the simulator's. Owner: SimWorld. Streams and listeners may outlive their process's Env,
// not the world. Addresses: "MACHINE:PORT" reaches that machine; "unix:/path" stays on the machine
// that dials.

#include "common/base/env.h"
#include "tests/sim/world/sim_cpu.h"
#include "tests/sim/world/sim_random.h"
#include "tests/sim/world/virtual_time.h"

#include <kj/refcount.h>

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>

namespace dfs {

struct PortFault {
  // Of one machine's switch port or firewall.
  size_t packetBytesMax = SIZE_MAX;               // a connection stalls at the first larger write
  bool refusesCalls = false, cannotCall = false;  // such connections stall, also existing ones
  uint64_t bytesPerSec = 0;                       // of each connection; 0: no limit
  uint32_t lossPercent = 0;                       // of packets, each of which costs a timeout
  bool refusesNewCalls = false;
};

class SimNetwork {
 public:
  SimNetwork(VirtualTime& time, SimRandom& random) : time_(time), random_(random) {}
  KJ_DISALLOW_COPY(SimNetwork);

  void cut(const std::string& from, const std::string& to);  // one direction
  void heal(const std::string& from, const std::string& to);
  void healAll();
  void setFault(const std::string& machine, std::optional<PortFault> fault);
  void setCpu(const std::string& machine, SimCpu& cpu) { cpus_[machine] = &cpu; }
  bool isCut(const std::string& from, const std::string& to) const;
  void setDelayUs(uint64_t low, uint64_t high);  // of each chunk; 20..300 at first
  uint64_t writes(const std::string& from, const std::string& to) const;  // on open connections
  uint64_t traceHash() const { return trace_; }

  kj::Own<Network> on(std::string machine);
  // The network as a process on that machine sees it.

 private:
  friend class SimHalf;
  friend class SimStream;
  friend class SimListener;
  friend class SimMachineNetwork;

  PortFault faultOf(const std::string& machine) const;
  uint64_t departureNs(const std::string& machine);  // of a message that it sends now
  bool isFiltered(const std::string& caller, const std::string& called) const;
  uint64_t transferNs(const std::string& machine, size_t bytes);
  uint64_t delayNs() { return random_.between(delayLowUs_, delayHighUs_) * 1000; }
  void note(uint64_t value) { trace_ = (trace_ ^ value) * 0x100000001b3; }

  VirtualTime& time_;
  SimRandom& random_;
  uint64_t delayLowUs_ = 20;
  uint64_t delayHighUs_ = 300;
  uint64_t trace_ = 0xcbf29ce484222325;
  uint16_t nextPort_ = 30000;
  std::set<std::pair<std::string, std::string>> cuts_;
  std::map<std::string, PortFault> faults_;
  std::map<std::string, SimCpu*> cpus_;
  std::map<std::string, class SimListener*> listeners_;  // by "machine|address"
  std::set<std::pair<uint64_t, class SimHalf*>>
      halves_;  // by number of creation: an order for heal()
  uint64_t halfCount_ = 0;
};

}  // namespace dfs
