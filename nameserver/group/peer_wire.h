#pragma once
// Converts the messages between members to and from rpc-schema/group.capnp.
//
// Thread: any.

#include "nameserver/group/state_digests.h"
#include "nameserver/raft/peer_transport.h"

#include <rpc-schema/group.capnp.h>

#include <rpc-schema/group_check.capnp.h>

namespace dfs {

void toWire(const PeerMessage& message, schema::RaftMessage::Builder b);
PeerMessage fromWire(schema::RaftMessage::Reader r, MemberId from);
// Throws for a message or an entry of a type or size that libraft and the log would not take.
void toWire(const Ping& ping, schema::RaftPing::Builder b);
Ping fromWire(schema::RaftPing::Reader r);
void toWire(const Pong& pong, schema::RaftPong::Builder b);
Pong fromWire(schema::RaftPong::Reader r);
void toWire(const StatePlace& place, schema::StatePlace::Builder b);
StatePlace fromWire(schema::StatePlace::Reader r);

}  // namespace dfs
