#pragma once
// Tells which `Finish` messages of the RPC protocol can wait for the connection's next message.
// Sent alone, each costs a system call here and a wake-up of the peer.
//
// A call that has returned results without capabilities occupies only its id at the peer, and the
// message that reuses the id is sent after the `Finish`. Any other `Finish` cancels a call or
// releases something, and must be sent at once.
//
// The successful `Return` of a Raft message can wait too, if the message's sender has allowed that.
//
// Thread: the loop's. Owner: one connection, which shows the filter every message in both
// directions.

#include <capnp/rpc.capnp.h>

#include <bitset>

namespace dfs {

class FinishFilter {
 public:
  void received(capnp::rpc::Message::Reader message);
  bool mayDefer(capnp::rpc::Message::Reader outgoing);

 private:
  using Questions = std::bitset<1024>;  // Indexed by question id. The lowest free id is used first.

  static bool take(Questions& from, uint32_t question);

  Questions returned_;  // This side's calls that have returned results without capabilities.
  Questions patient_;   // The peer's calls whose answers may wait.
};

}  // namespace dfs
