#pragma once
// What members say to each other, to and from rpc-schema/group.capnp.
//
// Thread: any.

#include "nameserver/raft/peer_transport.h"

#include <rpc-schema/group.capnp.h>

namespace dfs {

void toWire(const PeerMessage& message, schema::RaftMessage::Builder b);
PeerMessage fromWire(schema::RaftMessage::Reader r, MemberId from);
// Throws for a message or an entry of a type or size that libraft and the log would not take.
void toWire(const Ping& ping, schema::RaftPing::Builder b);
Ping fromWire(schema::RaftPing::Reader r);
void toWire(const Pong& pong, schema::RaftPong::Builder b);
Pong fromWire(schema::RaftPong::Reader r);

}  // namespace dfs
