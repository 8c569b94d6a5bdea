#pragma once
// Completes commands: the time, and what only the leader may say.
//
// Thread: the loop's. Owner: Sessions.
// Invariants:
//   1. Times that it gives do not go back while this server leads, unless its clock was wrong.
//   2. Inode numbers are left to apply, which takes the next free one: a repeated request keeps the
//      number of its stored answer, and no number is used twice.

#include "common/base/env.h"
#include "common/posix/file_time.h"
#include "nameserver/raft/replicator.h"

namespace dfs {

class Stamper {
 public:
  explicit Stamper(Clock& clock) : clock_(clock) {}

  CommandMessage stamp(schema::Command::Reader command, bool notesHolders) {
    auto message = kj::heap<capnp::MallocMessageBuilder>(
        static_cast<unsigned>(command.totalSize().wordCount + 64));
    message->setRoot(command);
    auto root = message->getRoot<schema::Command>();
    toWire(now(), root.initTime());
    auto what = root.getDo();
    if (what.isCreate() && !what.getCreate().getReplayed()) what.getCreate().setIno(0);
    if (what.isCreate()) what.getCreate().setHeld(notesHolders && !what.getCreate().getReplayed());
    return message;
  }

  CommandMessage asStamped(schema::Command::Reader command) {
    // By a client that has told its outcome (O4), and has the number of a new inode from us.
    auto message = kj::heap<capnp::MallocMessageBuilder>(
        static_cast<unsigned>(command.totalSize().wordCount + 16));
    message->setRoot(command);
    auto time = message->getRoot<schema::Command>().getTime();
    if (farAhead(fromWire(time.asReader()), now())) toWire(now(), time);
    auto what = message->getRoot<schema::Command>().getDo();
    if (what.isCreate()) what.getCreate().setHeld(false);
    message->getRoot<schema::Command>().getCredentials().setAcknowledged(true);
    return message;
  }

  void stampAnew(capnp::MallocMessageBuilder& command) {
    // After a wait: times of commands go up in the order in which they are proposed.
    toWire(now(), command.getRoot<schema::Command>().getTime());
  }

  CommandMessage own() { return newCommand(now()); }

  Time now() {
    // The cluster's clock.
    last_ = steady(last_, clock_.wallTime());
    return last_;
  }

 private:
  Clock& clock_;
  Time last_;
};

}  // namespace dfs
