#include "nameserver/group/peer_wire.h"

#include "common/base/limits.h"

#include <kj/debug.h>

namespace dfs {

void toWire(const PeerMessage& message, schema::RaftMessage::Builder b) {
  auto& fields = message.fields;
  b.setType(fields.type);
  b.setVersion(fields.version);
  b.setTerm(fields.term);
  b.setIndex(fields.index);
  b.setIndexTerm(fields.indexTerm);
  b.setCommit(fields.commit);
  b.setRejected(fields.rejected);
  b.setDisruptLeader(fields.disruptLeader);
  b.setPreVote(fields.preVote);
  b.setGranted(fields.granted);
  b.setFeatures(fields.features);
  b.setCapacity(fields.capacity);
  b.setSenderLastIndex(message.senderLastIndex);
  auto entries = b.initEntries(message.entries.size());
  for (unsigned i = 0; i < entries.size(); ++i) {
    entries[i].setTerm(message.entries[i].term);
    entries[i].setType(message.entries[i].type);
    entries[i].setBody(message.entries[i].body);
  }
}

PeerMessage fromWire(schema::RaftMessage::Reader r, MemberId from) {
  KJ_REQUIRE(r.getType() >= RAFT_CORE_APPEND && r.getType() <= RAFT_CORE_TIMEOUT_NOW,
             "a message of an unknown type", r.getType());
  PeerMessage message{{.type = r.getType(),
                       .peer = from,
                       .version = r.getVersion(),
                       .term = r.getTerm(),
                       .index = r.getIndex(),
                       .indexTerm = r.getIndexTerm(),
                       .commit = r.getCommit(),
                       .rejected = r.getRejected(),
                       .disruptLeader = r.getDisruptLeader(),
                       .preVote = r.getPreVote(),
                       .granted = r.getGranted(),
                       .features = r.getFeatures(),
                       .capacity = r.getCapacity()},
                      {},
                      r.getSenderLastIndex()};
  for (auto entry : r.getEntries()) {
    auto body = entry.getBody();
    KJ_REQUIRE(entry.getType() >= RAFT_CORE_COMMAND && entry.getType() <= RAFT_CORE_CHANGE &&
                   entry.getTerm() != 0 && body.size() <= kEntryBytesMax,
               "a malformed entry");
    message.entries.push_back({entry.getTerm(), entry.getType(), kj::heapArray(body)});
  }
  return message;
}

void toWire(const Ping& ping, schema::RaftPing::Builder b) {
  b.setTerm(ping.term);
  toWire(ping.time, b.initTime());
  b.setCommit(ping.commit);
  b.setKeepFrom(ping.keepFrom);
  auto logs = b.initLogs(ping.logs.size());
  unsigned i = 0;
  for (auto [member, index] : ping.logs) {
    logs[i].setMember(member);
    logs[i++].setIndex(index);
  }
}

Ping fromWire(schema::RaftPing::Reader r) {
  Ping ping{r.getTerm(), fromWire(r.getTime()), r.getCommit(), r.getKeepFrom()};
  for (auto log : r.getLogs()) ping.logs[log.getMember()] = log.getIndex();
  return ping;
}

void toWire(const Pong& pong, schema::RaftPong::Builder b) {
  b.setTerm(pong.term);
  b.setQuietMs(pong.quietMs);
  b.setHeardLeader(pong.heardLeader);
  toWire(pong.wallTime, b.initWallTime());
  b.setApplied(pong.applied);
  b.setDurable(pong.durable);
  b.setLogBytes(pong.logBytes);
  b.setDiskTrouble(pong.diskTrouble);
  b.setDiskFull(pong.diskFull);
  b.setDiverged(pong.diverged);
  b.setFormat(pong.format);
  b.setVersion(pong.version);
}

Pong fromWire(schema::RaftPong::Reader r) {
  return {r.getTerm(),    r.getQuietMs(), r.getHeardLeader(), fromWire(r.getWallTime()),
          r.getApplied(), r.getDurable(), r.getLogBytes(),    r.getDiskTrouble(),
          r.getFormat(),  r.getVersion(), r.getDiskFull(),    r.getDiverged()};
}

void toWire(const StatePlace& place, schema::StatePlace::Builder b) {
  b.setTable(place.table);
  b.setKey(kj::arrayPtr(place.key.data(), place.key.size()).asBytes());
}

StatePlace fromWire(schema::StatePlace::Reader r) {
  KJ_REQUIRE(r.getTable() < kKvTablesMax && r.getKey().size() <= kKvKeyBytesMax, "a malformed key");
  return {r.getTable(), {r.getKey().begin(), r.getKey().end()}};
}

}  // namespace dfs
