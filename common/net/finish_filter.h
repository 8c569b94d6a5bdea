#pragma once
// Tells which `Finish` messages of the RPC protocol can wait for the connection's next message. Sent alone, each costs a system call here and
// a wake-up of the peer.
//
// A call that has returned results without capabilities holds only its id at the peer. The message that uses the id again follows the
// `Finish` in order. Any other `Finish` cancels a call or releases something, and must go at once.
//
// The successful `Return` of a Raft message can wait too, if its sender has said so.
//
// Thread: the loop's. Owner: one connection, which shows it every message in both directions.

#include <capnp/rpc.capnp.h>

#include <bitset>

namespace dfs {

class FinishFilter {
 public:
  void received(capnp::rpc::Message::Reader message);
  bool mayDefer(capnp::rpc::Message::Reader outgoing);

 private:
  using Questions = std::bitset<1024>;  // by id; the lowest free id is used first

  static bool take(Questions& from, uint32_t question);

  Questions returned_;  // of this side
  Questions patient_;   // of the peer, whose answers may wait
};

}  // namespace dfs
