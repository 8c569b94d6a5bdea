#include "tools/status/store_text.h"

#include "common/text/size_text.h"
#include "common/text/table_text.h"
#include "common/text/time_text.h"

namespace dfs {
namespace {

std::string activityText(const status::Store& store) {
  auto text = store.duty == status::StoreDuty::NORMAL ? "" : store.duty.name();
  if (auto& moving = store.moving) {
    if (moving->percent) text += ", " + std::to_string(*moving->percent) + "%";
    text += ": " + moving->text;
  }
  if (store.maintainedUntil)
    text += (text.empty() ? "" : "; ") + ("in maintenance until " + *store.maintainedUntil);
  return text;
}

std::string scrubRoundText(const status::Store& store) {
  if (store.state != status::StoreState::ONLINE) return store.state.name();
  if (store.scrub.hurried) return "running now";
  return store.scrub.periodSec == 0 ? "off" : "within " + durationText(store.scrub.periodSec);
}

}  // namespace

std::string nodeTable(const std::vector<status::Store>& stores) {
  std::vector<Cells> rows{
      {"NAME", "ID", "HOST", "ZONE", "CLASS", "STATE", "HOLDS", "FREE", "CHAINS", "DOING"}};
  for (auto& store : stores) {
    rows.push_back({store.name, std::to_string(store.id), store.host, store.zone,
                    store.storageClass.value_or(""), store.state.name(), sizeText(store.heldBytes),
                    sizeText(store.freeBytes), std::to_string(store.chains.serving),
                    activityText(store)});
  }
  return tableText(std::move(rows));
}

std::string scrubTable(const std::vector<status::Store>& stores) {
  std::vector<Cells> rows{
      {"NAME", "ROUND", "BLOCKS READ", "LAST ROUND ENDED", "REPAIRED", "STILL BAD"}};
  for (auto& store : stores) {
    auto& scrub = store.scrub;
    rows.push_back({store.name, scrubRoundText(store),
                    std::to_string(scrub.blocksRead) + " of " + std::to_string(scrub.blocks),
                    scrub.lastEnded.value_or("never"), std::to_string(scrub.mended),
                    std::to_string(store.badBlocks)});
  }
  return tableText(std::move(rows));
}

const char* memberStateText(MemberState state) {
  switch (state) {
    case MemberState::SERVING:
      return "serving";
    case MemberState::SYNCING:
      return "resyncing";
    case MemberState::WAITING:
      return "waiting to resync";
    case MemberState::OFFLINE:
      return "down";
    case MemberState::LAST_SERVING:
      return "down, with the only complete replica";
  }
  return "in a state of a newer version";
}

}  // namespace dfs
