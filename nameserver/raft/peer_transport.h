#pragma once
// How the name servers of a group talk (L3): whole messages, in order for each pair. A message may
// be lost, never overtaken: libraft starves a follower otherwise.
//
// Thread: the loop's. Owner: whoever owns the replicator, to which it hands what arrives.

#include "common/base/ids.h"
#include "nameserver/raft/configuration.h"
#include "nameserver/raft/raft_core.h"

#include <kj/array.h>
#include <kj/async.h>

#include <map>

namespace dfs {

struct PeerEntry {
  uint64_t term;
  uint32_t type;
  kj::Array<kj::byte> body;
};

struct PeerMessage {
  RaftCoreMessage fields;  // `entries` in it means nothing here; `peer`: to whom, or from whom
  std::vector<PeerEntry> entries;
  uint64_t senderLastIndex;
};

struct Ping {
  // From the leader, beside the log. It is answered at once and touches no disk.
  uint64_t term = 0;
  Time time = {};  // the cluster's clock
  uint64_t commit = 0;
  uint64_t keepFrom = 0;                   // some member still needs the entries above this one
  std::map<MemberId, uint64_t> logs = {};  // how much of the committed log each has acknowledged
};

struct Pong {
  uint64_t term = 0;
  uint64_t quietMs = 0;      // since it last confirmed the leader of an earlier term, or started
  bool heardLeader = false;  // it was such a leader, not the start
  Time wallTime = {};        // of its own machine
  uint64_t applied = 0;
  uint64_t durable = 0;
  uint64_t logBytes = 0;
  bool diskTrouble = false;  // full, or it does not answer
  uint32_t format = 0;       // the highest that it can read
  std::string version = {};
  bool diskFull = false;
  bool diverged = false;  // it has committed entries that this leader lacks, and takes none of its own

  bool works() const { return !diskTrouble && !diverged; }
};

class PeerTransport {
 public:
  virtual ~PeerTransport() noexcept(false) {}
  virtual void configure(MemberId self, const Configuration& configuration) = 0;
  // Before the first message, and after each change.
  virtual void send(PeerMessage message) = 0;
  // Drops it if the peer is unreachable or too much is under way.
  virtual kj::Promise<Pong> ping(MemberId to, const Ping& ping) = 0;
  // Throws within seconds if there is no answer.
};

}  // namespace dfs
