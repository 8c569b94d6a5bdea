#include "fuse-client/remote/store_doors.h"

namespace dfs {
namespace {

constexpr uint64_t kPingAnswerMs = 5'000;  // then the daemon is not there at all
constexpr uint64_t kDirectMs = 1'500;      // to be reached directly, before others are asked
constexpr uint64_t kPauseMs = 200;         // between rounds
constexpr uint32_t kAskedAtOnce = 3;       // of the others, in each round

kj::Promise<schema::StoreDoor::Client> doorOf(Peer& peer) {
  return peer.connected().then(
      [](capnp::Capability::Client c) { return c.castAs<schema::StoreDoor>(); });
}

}  // namespace

struct StoreDoors::Entry {
  Entry(Env& env, const std::vector<std::string>& list)
      : addresses(list), bulk(env, textsOf(list)), control(env, textsOf(list)) {}

  Peer& peer(bool ofBulk) { return ofBulk ? bulk : control; }

  struct Opened {
    // What a connection's door has given: good as long as that connection.
    uint64_t connection = 0;
    kj::Maybe<schema::StorageDaemon::Client> storage;
  };
  Opened opened[2];

  std::vector<std::string> addresses;
  Peer bulk;
  Peer control;
  bool seeking = false;  // keepDetour() runs
  kj::Maybe<Door> detour;
  Signal wayChanged;
  uint64_t way = 0;  // grows when there is a detour, or no longer

  void setDetour(kj::Maybe<Door> door) {
    if (detour == nullptr && door == nullptr) return;
    detour = kj::mv(door);
    ++way;
    wayChanged.wake();
  }
};

StoreDoors::StoreDoors(Env& env, Session& session) : env_(env), session_(session) {
  tasks_.add(followView());
}
StoreDoors::~StoreDoors() noexcept(false) {}

Task<void> StoreDoors::followView() {
  // Who waits for a daemon that has come back at another address asks for it only once.
  for (;;) {
    co_await session_.viewAfter(session_.view().version);
    for (auto& known : entries_) (void)entry(known.first);
  }
}

StoreDoors::Entry& StoreDoors::entry(NodeId node) {
  auto info = session_.view().node(node);
  const std::vector<std::string> nowhere;
  auto& addresses = info == nullptr ? nowhere : info->addresses;
  auto& found = entries_[node];
  if (found.get() == nullptr) {
    found = kj::heap<Entry>(env_, addresses);
  } else if (info != nullptr && found->addresses != addresses) {
    found->addresses = addresses;
    found->bulk.setAddresses(textsOf(addresses));
    found->control.setAddresses(textsOf(addresses));
  }
  if (info != nullptr) {
    found->bulk.demandStore(info->uuid);
    found->control.demandStore(info->uuid);
  }
  return *found;
}

kj::Promise<schema::StorageDaemon::Client> StoreDoors::storage(NodeId node, bool bulk) {
  auto connected = connectedStorage(node, bulk);
  KJ_IF_MAYBE(storage, connected) return kj::mv(*storage);
  return open(node, bulk);
}

kj::Maybe<schema::StorageDaemon::Client> StoreDoors::connectedStorage(NodeId node, bool bulk) {
  auto& to = entry(node);
  auto& peer = to.peer(bulk);
  auto& known = to.opened[bulk];
  if (!peer.isConnected() || known.connection != peer.connectionNumber()) return nullptr;
  return known.storage;
}

kj::Promise<schema::StorageDaemon::Client> StoreDoors::open(NodeId node, bool bulk) {
  auto& to = entry(node);
  auto number = to.peer(bulk).isConnected() ? to.peer(bulk).connectionNumber() : 0;  // 0: perhaps another way
  return reach(node, bulk).then([this, &to, bulk, number](Door door) {
    auto asked = door.storageRequest().send();
    auto storage = asked.getStorage();
    // The first calls go with the question; the answer serves the later ones.
    auto answered = asked.then([&to, bulk, number](capnp::Response<schema::StoreDoor::StorageResults>&& answer) {
      if (number != 0) to.opened[bulk] = {number, answer.getStorage()};
    });
    tasks_.add(answered.catch_([](kj::Exception&&) {}));  // who uses it hears of that
    return storage;
  });
}

kj::Promise<StoreDoors::Door> StoreDoors::reach(NodeId node, bool bulk) {
  auto& peer = entry(node).peer(bulk);
  if (!peer.isConnected()) return reachSomehow(node, bulk);
  return doorOf(peer);
}

Task<StoreDoors::Door> StoreDoors::reachSomehow(NodeId node, bool bulk) {
  for (;;) {
    auto& to = entry(node);
    KJ_IF_MAYBE(detour, to.detour) {
      co_return *detour;
    }
    if (!to.seeking) {
      to.seeking = true;
      tasks_.add(keepDetour(node));
    }
    auto direct = doorOf(to.peer(bulk)).then([](Door door) -> kj::Maybe<Door> { return door; });
    auto other = to.wayChanged.next().then([]() -> kj::Maybe<Door> { return nullptr; });
    auto reached = co_await direct.exclusiveJoin(kj::mv(other));
    KJ_IF_MAYBE(door, reached) co_return kj::mv(*door);
  }
}

kj::Promise<bool> StoreDoors::answers(kj::Promise<Door> door, uint64_t ms) {
  auto ping = door.then([](Door d) { return d.storageRequest().send().ignoreResult(); });
  return withTimeout(env_, ms, kj::mv(ping))
      .then([]() { return true; }, [](kj::Exception&&) { return false; });
}

Task<void> StoreDoors::keepDetour(NodeId node) {
  // Until the daemon itself answers.
  auto& to = *entries_[node];
  KJ_DEFER({
    to.setDetour(nullptr);
    to.seeking = false;
  });
  for (uint64_t round = 0;; ++round) {
    auto info = session_.view().node(node);
    if (info == nullptr || !info->online)
      co_return;  // nobody can reach it; who asks again begins anew
    auto number = to.control.connectionNumber();
    auto patience = to.control.isConnected() ? kPingAnswerMs : kDirectMs;
    auto direct = co_await answers(doorOf(to.control), patience);
    if (direct) co_return;
    if (to.control.connectionNumber() == number) to.control.disconnect();
    KJ_IF_MAYBE(detour, to.detour) {
      auto good = co_await answers(Door(*detour), kDirectMs);
      if (good) continue;
      to.setDetour(nullptr);
    }
    co_await findDetour(node, round);
    if (to.detour == nullptr) co_await env_.clock.timer().afterDelay(kPauseMs * kj::MILLISECONDS);
  }
}

Task<void> StoreDoors::findDetour(NodeId node, uint64_t round) {
  if (session_.restrictions().any()) co_return;  // it may not relay (A7)
  auto turn = [&](const std::vector<NodeId>& list, uint32_t i) {
    return list[(round * kAskedAtOnce + i) % list.size()];
  };
  std::vector<NodeId> connected, others;
  for (auto& [id, info] : session_.view().nodes) {
    if (!info.online || id == node) continue;
    (entry(id).control.isConnected() ? connected : others).push_back(id);
  }
  for (uint32_t i = 0; connected.empty() && i < kAskedAtOnce && i < others.size(); ++i) {
    // For a later round: dialing goes on without somebody who waits.
    (void)entry(turn(others, i)).control.connected();
  }
  for (uint32_t i = 0; i < kAskedAtOnce && i < connected.size(); ++i) {
    auto by = turn(connected, i);
    auto door = entry(by).control.connected().then([node](capnp::Capability::Client c) {
      auto request = c.castAs<schema::StoreDoor>().viaRequest();
      request.setNode(static_cast<uint32_t>(node.value));
      return kj::Promise<capnp::Response<schema::StoreDoor::ViaResults>>(request.send());
    });
    auto got = co_await attempt(withTimeout(env_, kDirectMs, kj::mv(door)));
    KJ_IF_MAYBE(response, got.value) {
      auto found = response->getDoor();
      auto good = co_await answers(Door(found), kDirectMs);
      if (!good) continue;
      KJ_LOG(WARNING, "a store is unreachable from here; another store relays the requests", node,
             by);
      entries_[node]->setDetour(kj::mv(found));
      co_return;
    }
  }
}

Task<void> StoreDoors::watchSilence(NodeId node, bool bulk) {
  auto& to = entry(node);
  uint64_t way = to.way;
  for (;;) {
    auto pause = env_.clock.timer().afterDelay(kPingAfterMs * kj::MILLISECONDS);
    if (to.detour != nullptr) pause = pause.exclusiveJoin(to.wayChanged.next());
    co_await kj::mv(pause);
    // What was sent another way than the ping goes may hang there.
    if (to.way != way) {
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "its address has changed", node));
    }
    auto number = entry(node).peer(bulk).connectionNumber();
    auto ping =
        reach(node, bulk).then([](Door d) { return d.storageRequest().send().ignoreResult(); });
    auto failure = co_await attempt(withTimeout(env_, kPingAnswerMs, kj::mv(ping)));
    KJ_IF_MAYBE(e, failure) {
      auto& silent = entry(node).peer(bulk);
      if (silent.connectionNumber() == number) silent.disconnect();
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "a storage daemon is unreachable", node, *e));
    }
  }
}

}  // namespace dfs
