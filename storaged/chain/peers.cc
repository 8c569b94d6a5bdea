#include "storaged/chain/peers.h"

namespace dfs {

Peers::Peers(Env& env, ViewKeeper& keeper) : env_(env), keeper_(keeper) {
  keeper_.onInstall([this]() {
    for (auto& [id, entry] : entries_) {
      auto info = keeper_.view().node(id);
      if (info == nullptr || entry.addresses == info->addresses) continue;
      entry.addresses = info->addresses;
      entry.peer->setAddresses(textsOf(info->addresses));
    }
  });
}

Task<schema::StoreDoor::Client> Peers::door(NodeId node) {
  auto info = keeper_.view().node(node);
  if (info == nullptr) {
    kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "no such node in the view", node));
  }
  auto& e = entries_[node];  // entries stay, so the reference is good across the wait
  if (e.peer.get() == nullptr) {
    e.addresses = info->addresses;
    e.peer = kj::heap<Peer>(env_, textsOf(info->addresses));
    e.peer->demandStore(info->uuid);
  }
  e.dialing = true;
  auto root = co_await e.peer->connected();
  e.dialing = false;
  co_return root.castAs<schema::StoreDoor>();
}

Peers::Entry& Peers::connectedEntry(NodeId node) {
  auto& e = entries_[node];
  auto number = e.peer->connectionNumber();
  if (std::exchange(e.connection, number) != number) {
    e.replica = nullptr;
    e.fragments = nullptr;
  }
  return e;
}

Task<schema::BlockReplica::Client> Peers::replica(NodeId node) {
  auto opened = co_await door(node);
  auto& e = connectedEntry(node);
  if (e.replica == nullptr) e.replica = opened.replicaRequest().send().getReplica();
  co_return KJ_ASSERT_NONNULL(e.replica);
}

Task<schema::Fragments::Client> Peers::fragments(NodeId node) {
  auto opened = co_await door(node);
  auto& e = connectedEntry(node);
  if (e.fragments == nullptr) e.fragments = opened.fragmentsRequest().send().getFragments();
  co_return KJ_ASSERT_NONNULL(e.fragments);
}

bool Peers::takeFailedDial(NodeId node) {
  auto it = entries_.find(node);
  return it != entries_.end() && std::exchange(it->second.dialing, false);
}

void Peers::silent(NodeId node) {
  auto it = entries_.find(node);
  if (it != entries_.end() && it->second.peer.get() != nullptr) it->second.peer->disconnect();
}

}  // namespace dfs
