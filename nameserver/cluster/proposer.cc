#include "nameserver/cluster/proposer.h"

namespace dfs {

CommandMessage Proposer::command() {
  auto message = kj::heap<capnp::MallocMessageBuilder>();
  auto command = message->initRoot<schema::Command>();
  toWire(env_.clock.wallTime(), command.initTime());
  return message;
}

Task<OutcomeMessage> Proposer::propose(CommandMessage message) {
  co_return co_await replicator_.propose(kj::mv(message));
}

}  // namespace dfs
