#pragma once
// How a command becomes durable and is applied. What is behind it, one server or five, is nobody
// else's business.
//
// Thread: the loop's. Owner: Server.
// Invariants:
//   1. propose() resolves only when the command has been applied here, and is on the disks of a majority. With Durable::SOON it may only
//      have been handed to the operating system: then a power cut takes it if it comes within a second or so, with all that came after
//      it, unless a command without that word came later, or settled() was asked for.
//   2. Commands are applied in one order everywhere; each once (StateMachine 3).
//   3. After a failure of the log or of the store nothing is answered any more: failed() resolves
//   and the
//      process ends (L7).

#include "common/base/env.h"
#include "common/base/ids.h"
#include "nameserver/meta/state_machine.h"

#include <rpc-schema/command.capnp.h>

#include <capnp/message.h>

#include <string>

namespace dfs {

struct LogStatus {
  uint64_t term;
  bool leading;
  uint64_t lastIndex;
  uint64_t appliedIndex;
  uint64_t durableAppliedIndex;
  uint64_t logBytes;
  bool full;  // what makes something new is refused, for want of room on the disk
  uint64_t freeBytes;
  size_t members;  // of the group
  bool
      syncsEverything;  // all that it has applied or will apply is on the disks of a majority by then
};

using CommandMessage = kj::Own<capnp::MallocMessageBuilder>;  // root: schema::Command
using OutcomeMessage = kj::Own<capnp::MallocMessageBuilder>;  // root: schema::Outcome

inline CommandMessage newCommand(Time now) {
  // One of the name server's own, still without what it does.
  auto message = kj::heap<capnp::MallocMessageBuilder>();
  toWire(now, message->initRoot<schema::Command>().initTime());
  return message;
}

enum class Durable : uint8_t { NOW, SOON, ANSWERED };
// ANSWERED: soon, and refused for want of room only where nothing at all fits, for somebody has been told that it is done.

class Replicator {
 public:
  virtual ~Replicator() noexcept(false) {}

  virtual kj::Promise<OutcomeMessage> propose(CommandMessage command,
                                              Durable when = Durable::NOW) = 0;
  // Throws OVERLOADED if too many wait, DISCONNECTED if this server does not lead or stopped
  // leading before the outcome was known. Dropping the promise does not take the command back.

  virtual kj::Promise<void> settled() = 0;
  // All that has been applied by now is on the disk.
  virtual uint64_t durableIndex() = 0;
  // Of the last entry that is there: nobody outside may be told of a later one (N6).

  virtual kj::Promise<void> confirm() = 0;
  // Resolves when this server is known to have led at some moment after the call, and to have
  // applied all that was committed before it, an entry of its own term included (ReadIndex, S4).
  // Then reads are linearizable. Throws DISCONNECTED if it does not lead.

  virtual bool leading() = 0;
  virtual uint64_t term() = 0;
  virtual kj::Promise<void> nextTerm() = 0;
  // Resolves when it starts or stops to lead, or the term changes.
  virtual LogStatus status() = 0;
  virtual kj::Promise<void> failed() = 0;
  // Resolves, or throws with the reason, when the process must end.
  virtual kj::Promise<void> stop() = 0;
  // A clean end: what is applied becomes durable, so that the next start replays nothing.
};

}  // namespace dfs
