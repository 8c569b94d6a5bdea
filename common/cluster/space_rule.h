#pragma once
// How much free space each kind of work must leave, so that background work neither expires history nor makes a write fail (H14).
// The leader admits work by these shares; stores enforce the floor, in case its reports were old.
//
// Thread: any; pure. `room` is what a store can still take: its free space above the reserve.

#include "common/cluster/fragment_size.h"
#include "common/cluster/view.h"

namespace dfs {

// Each leaves one part in so many.
inline constexpr uint64_t kOtherClassShare = 4;  // of an SSD, for data that belongs on hard disks
inline constexpr uint64_t kBackgroundShare = 8;  // which expiry makes free, too
inline constexpr uint64_t kStoreFloorShare = 9;
inline constexpr uint64_t kExpiryShare = 10;  // with less, history expires early (P4)

enum class SpaceClaim : uint8_t {
  URGENT,  // repair within a class, or a forced drain: it outranks history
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
// isRebuild: the position lacks fragments; otherwise they only move.

class ConversionEffect {
  // By how many bytes the stores grow when one block changes its code; none stands for replicas.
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
