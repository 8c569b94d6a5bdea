#include "nameserver/cluster/stripes/conversion_budget.h"

namespace dfs {
namespace {

constexpr uint64_t kLoanShare =
    64;  // of a store; less than lies between background work and expiry

}  // namespace

ConversionBudget::Picture::Picture(const View& view, const StoreRegistry& registry,
                                   SpaceBudget::BytesComing coming)
    : version(view.version),
      takenMs(registry.nowMs()),
      spread(view),
      budget(view, registry.summaries(view), kj::mv(coming)) {}

ConversionBudget::Picture& ConversionBudget::picture() {
  if (picture_ && picture_->version == view_.version &&
      registry_.nowMs() < picture_->takenMs + kBeatMs)
    return *picture_;
  updateDebts();
  return picture_.emplace(view_, registry_, [this](NodeId store) { return pendingOn(store); });
}

void ConversionBudget::updateDebts() {
  for (const auto& [id, node] : view_.nodes) {
    const auto* store = registry_.find(id);
    if (store == nullptr || store->counting) continue;
    if (store->space.usable() >= store->space.total / kBackgroundShare) {
      debts_.erase(id);
      continue;
    }
    Debt now{0, store->held.total(), store->fragmentBytes};
    auto& debt = debts_.try_emplace(id, now).first->second;
    // What users write is not the conversions' doing.
    now.bytes = debt.bytes + static_cast<int64_t>(now.fragmentBytes - debt.fragmentBytes) -
                static_cast<int64_t>(debt.heldBytes - std::min(debt.heldBytes, now.heldBytes));
    debt = now;
  }
}

int64_t ConversionBudget::pendingOn(NodeId store) const {
  auto found = pending_.find(store);
  return found == pending_.end() ? 0 : found->second;
}

std::string ConversionBudget::redundancyObstacle(const ChainInfo& chain,
                                                 const BlockConversion& conversion) {
  if (!conversion.to) return "";
  const auto* stripe = chain.stripe(conversion.to);
  auto& now = picture();
  if (stripe == nullptr || !now.spread.hasZones()) return "";
  auto& layout =
      now.layouts.try_emplace(conversion.to, view_, now.spread, conversion.to).first->second;
  if (keepsZonePromise(now.spread, layout, *stripe)) return "";
  return "some stripes lack stores in enough zones: start or add a store in another zone";
}

bool ConversionBudget::fits(NodeId store, uint64_t bytes, bool growsClass) {
  if (picture().budget.admits({store, bytes, SpaceClaim::BACKGROUND, !growsClass})) return true;
  if (growsClass) return false;
  auto space = registry_.find(store)->space;
  auto spare = space.usable() - std::min(space.usable(), space.total / kBackgroundShare);
  auto loan = std::max<uint64_t>(space.total / kLoanShare, 2 * uint64_t{kBlockBytes});
  auto debt = debts_.contains(store) ? debts_.at(store).bytes : 0;
  auto wanted = pendingOn(store) + static_cast<int64_t>(bytes);
  return debt + wanted <= static_cast<int64_t>(spare + loan);
}

ConversionVerdict ConversionBudget::admit(const BlockConversion& conversion) {
  const auto* chain = view_.chain(conversion.chain);
  if (chain == nullptr) return {};
  if (auto obstacle = redundancyObstacle(*chain, conversion); !obstacle.empty())
    return {false, obstacle};
  ConversionEffect effect(view_, *chain, conversion.from, conversion.to, conversion.length);
  for (auto [store, bytes] : effect.byStore()) {
    if (bytes <= 0 || fits(store, bytes, effect.growsClassOf(store))) continue;
    if (pendingOn(store) != 0) return {};  // its turn may come
    if (chain->pool.storageClass == StorageClass::ANY)
      return {false, "some stores are full: free some space, or add a store"};
    auto storageClass =
        view_.nodes.at(store).isIn(StorageClass::SSD) ? StorageClass::SSD : StorageClass::HDD;
    return {false, std::string("some stores are full: free some space, or add an ") +
                       className(storageClass) + " store"};
  }
  count(conversion, effect, 1);
  return {true};
}

void ConversionBudget::count(const BlockConversion& conversion, const ConversionEffect& effect,
                             int64_t sign) {
  for (auto [store, bytes] : effect.byStore()) {
    if (bytes <= 0) continue;
    auto& admitted = admitted_[conversion.chain][store];
    auto change = std::max(sign * bytes, -admitted);
    admitted += change;
    pending_[store] += change;
    if (change > 0) picture().budget.taken(store, change);
  }
}

void ConversionBudget::refund(const BlockConversion& conversion) {
  const auto* chain = view_.chain(conversion.chain);
  if (chain == nullptr) return;
  count(conversion, {view_, *chain, conversion.from, conversion.to, conversion.length}, -1);
}

void ConversionBudget::forget(ChainId chain) {
  auto node = admitted_.extract(chain);
  if (!node) return;
  for (auto [store, bytes] : node.mapped()) pending_[store] -= bytes;
}

}  // namespace dfs
