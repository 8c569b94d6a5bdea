#include "nameserver/blocks/cold_choice.h"

namespace dfs {
namespace {

ColdChoice chooseForReplicas(const std::set<ErasureCode>& codes, const ColdDemand& demand,
                             uint32_t length, const ColdFacts& facts) {
  auto code = *codes.rbegin();
  if (!code) return {};
  if (codes.size() > 1 || length <= demand.threshold) return {ColdState::SKIPPED};
  if (facts.nowSec < demand.dueSec) return {ColdState::RECENT};
  if (code.data == 1 && facts.isOnHardDisks) return {ColdState::COLD};
  if (demand.leased) return {ColdState::OPEN};
  if (facts.tail == BlockTail::KEPT) return {ColdState::SKIPPED};
  if (facts.tail == BlockTail::TO_TRIM) return {ColdState::WAITING};  // a trim would undo it
  return {ColdState::WAITING, code};
}

}  // namespace

void ColdDemand::add(const ColdDemand& other) {
  rules.insert(other.rules.begin(), other.rules.end());
  dueSec = std::max(dueSec, other.dueSec);
  threshold = std::max(threshold, other.threshold);
  if (!leased) leased = other.leased;
}

ColdChoice chooseCold(const ColdDemand& demand, const StoredExtent& stored,
                      const ColdFacts& facts) {
  if (demand.rules.empty()) return {};
  std::set<ErasureCode> codes;
  for (auto& [directory, rule] : demand.rules) codes.insert(rule.codeFor(facts.replicas));
  if (!stored.code) return chooseForReplicas(codes, demand, stored.length, facts);
  // It goes straight to the strongest form that its files ask for, whatever their age: on a way
  // through replicas it might survive less than at either end.
  auto parityOf = [&](ErasureCode code) { return code ? code.parity : facts.replicas - 1; };
  auto strongest = std::ranges::max(codes, {}, [&](ErasureCode code) {
    return std::tuple(parityOf(code), code == stored.code, !code);
  });
  if (strongest == stored.code) return {ColdState::COLD};
  if (stored.isLost) return {ColdState::SKIPPED};  // its fragments may yet come back
  if (!strongest || (strongest.data == 1 && facts.isOnHardDisks))
    return {ColdState::RETURNING, ErasureCode()};
  return {ColdState::WAITING, strongest};
}

ColdCounts countCold(ColdState state, const StoredExtent& stored, uint8_t replicas) {
  uint64_t bytes = stored.holes ? stored.holes->allocated(stored.length) : stored.length;
  auto bytesIf = [=](ColdState which) { return state == which ? bytes : 0; };
  int64_t saved = 0;
  if (stored.code) {
    saved = static_cast<int64_t>(bytes * replicas) -
            int64_t{stored.length} * stored.code.width() / stored.code.data;
  }
  return {.coldBytes = bytesIf(ColdState::COLD),
          .savedBytes = saved,
          .waitingBytes = bytesIf(ColdState::WAITING),
          .returningBytes = bytesIf(ColdState::RETURNING),
          .recentBytes = bytesIf(ColdState::RECENT),
          .openBytes = bytesIf(ColdState::OPEN),
          .skippedBytes = bytesIf(ColdState::SKIPPED)};
}

}  // namespace dfs
