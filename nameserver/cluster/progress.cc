#include "nameserver/cluster/progress.h"

#include "common/text/size_text.h"
#include "common/text/time_text.h"

namespace dfs {

void MoveProgress::see(const Work& work, uint64_t nowMs) {
  if (work_.chains == 0 && work_.bytes == 0) sinceMs_ = nowMs;
  if (sinceMs_ == nowMs || stands() || work.bytes > fromBytes_) {
    fromMs_ = nowMs;
    fromBytes_ = work.bytes;
  }
  work_ = work;
  seenMs_ = nowMs;
}

std::optional<uint64_t> MoveProgress::secondsLeft() const {
  if (work_.why != Obstacle::NONE || work_.bytes == fromBytes_) return std::nullopt;
  auto msPerByte =
      static_cast<double>(seenMs_ - fromMs_) / static_cast<double>(fromBytes_ - work_.bytes);
  return static_cast<uint64_t>(msPerByte * static_cast<double>(work_.bytes) / 1000) + 1;
}

std::string MoveProgress::text() const {
  auto text = sizeText(static_cast<double>(work_.bytes)) + " remaining";
  if (auto left = secondsLeft()) text += ", about " + durationText(*left) + " left";
  if (work_.why == Obstacle::NONE) return text;
  return text +
         (stands() ? "; nothing moves: "
                   : "; " + std::to_string(work_.stuck) + " " + unitsOf(work_) + " cannot move: ") +
         wordsOf(work_.why).reason;
}

void Moves::see(const Healing& healing, uint64_t nowMs) {
  std::erase_if(ofStore, [&](auto& entry) { return healing.ofStore.count(entry.first) == 0; });
  for (auto& [node, work] : healing.ofStore) ofStore[node].see(work, nowMs);
  lacking.see(healing.lacking, nowMs);
  evening.see(healing.evening, nowMs);
  rebuilding.see(healing.rebuilding, nowMs);
  if (healing.takesHistory) tookHistoryMs = nowMs;
}

const char* unitsOf(const Work& work) {
  if (work.stripes == 0) return "chains";
  return work.stripes == work.chains ? "stripes" : "chains and stripes";
}

ObstacleWords wordsOf(Obstacle obstacle) {
  constexpr const char* kKeptFree = "the other stores keep their free space for history and writes";
  switch (obstacle) {
    case Obstacle::NO_STORE:
      return {"no other store can take a replica", "add a store"};
    case Obstacle::SPREAD:
      return {"the other stores share a host or zone with another replica",
              "add a store on another host, or in another zone"};
    case Obstacle::APART:
      return {"the other stores cannot reach those that have the data",
              "check the network between the stores"};
    case Obstacle::NO_ROOM:
      return {"the other stores have no free space", "remove files, or add a store"};
    case Obstacle::NO_SPARE_ROOM:
      return {kKeptFree, "add a store, or remove files"};
    case Obstacle::NO_SPARE_SSD:
      return {kKeptFree, "add an ssd store, or remove files"};
    case Obstacle::NO_SPARE_HDD:
      return {kKeptFree, "add an hdd store, or remove files"};
    case Obstacle::NOT_SERVED:
      return {"no store that has the data is in service", "start the stores that are down"};
    case Obstacle::BAD_BLOCKS:
      return {"some blocks have no good replica to copy",
              "start the stores that may have one; if they are gone for good: `dfs node remove`"};
    case Obstacle::OTHERS_AWAY:
      return {"a store that is needed is down", "start it, or wait until it is replaced"};
    case Obstacle::FEW_HOSTS:
      return {
          "no other host can take a fragment",
          "add a store in place of the old one, or on a new host; or choose a narrower `--cold`, "
          "and remove the history and snapshots that keep the old code"};
    case Obstacle::FEW_FRAGMENTS:
      return {"too few fragments are within reach",
              "start the stores that are down; if they are gone for good: `dfs lost ls`"};
    case Obstacle::MAINTENANCE:
      return {"the stores that could take a fragment are in maintenance",
              "end it with `dfs node maintain STORE --end`"};
    default:
      return {"", "wait"};
  }
}

}  // namespace dfs
