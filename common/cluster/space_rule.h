#pragma once
// How much free space each kind of work must leave, so that background work neither expires history
// nor makes a write fail (H14). The leader admits work by these shares. Stores enforce the floor,
// in case the leader has decided on outdated reports.
//
// Thread: any; pure. `room` is what a store can still take: its free space above the reserve.

#include "common/cluster/fragment_size.h"
#include "common/cluster/view.h"

namespace dfs {

// Each constant is a divisor: a share of 8 leaves an eighth of the space free.
inline constexpr uint64_t kOtherClassShare = 4;
// Applies on an SSD, to data that belongs on hard disks.

inline constexpr uint64_t kBackgroundShare = 8;  // Expiry of history also frees up to this share.
inline constexpr uint64_t kStoreFloorShare = 9;
inline constexpr uint64_t kExpiryShare = 10;  // With less free space, history expires early (P4).

enum class SpaceClaim : uint8_t {
  URGENT,  // A repair within a class, or a forced drain. It takes precedence over history.
  BACKGROUND,
  OTHER_CLASS,  // background work that puts data on the class where it does not belong
};

uint64_t roomToLeave(SpaceClaim claim, const NodeInfo& store, uint64_t totalBytes);
constexpr bool keepsStoreFloor(uint64_t room, uint64_t totalBytes, uint64_t bytes) {
  return room >= totalBytes / kStoreFloorShare + bytes;
}

bool isOfOtherClass(const View& view, const ChainInfo& chain, NodeId store);
SpaceClaim claimOfResync(const View& view, const ChainInfo& chain, NodeId target);
SpaceClaim claimOfFragment(const View& view, const ChainInfo& chain, const Stripe& stripe,
                           StripeMember target, bool isRebuild);
// `isRebuild` means that the position lacks fragments. Otherwise the fragments only move.

class ConversionEffect {
  // Computes by how many bytes each store grows when one block changes its code. An empty code
  // stands for replicas.
 public:
  ConversionEffect(const View& view, const ChainInfo& chain, ErasureCode from, ErasureCode to,
                   uint32_t length);

  const std::map<NodeId, int64_t>& byStore() const { return byStore_; }
  bool growsClassOf(NodeId store) const { return growing_.contains(store); }

 private:
  std::map<NodeId, int64_t> byStore_;
  std::set<NodeId> growing_;
};

inline bool trimSavesSpace(ErasureCode code, uint32_t length, uint32_t kept, uint8_t replicas) {
  // A cold block gets replicas when it is trimmed (Z6).
  return !code || kept * replicas < fragmentBytesOf(length, code) * code.width();
}

}  // namespace dfs
