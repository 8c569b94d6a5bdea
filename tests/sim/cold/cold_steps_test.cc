// Seeds that aim one fault at a random step of a conversion.

#include "common/base/checksum.h"
#include "storaged/cold/cold_data.h"
#include "tests/sim/stripe_history.h"

namespace dfs {
namespace {

void strike(StripeHistory& c, SimRandom& random, RunResult& result) {
  auto chain = c.chainStores();
  auto victim = random.chance(50) ? chain[random.below(chain.size())]
                                  : static_cast<uint32_t>(random.below(c.stores()));
  auto kind = random.below(7);
  result.about += ", fault " + std::to_string(kind) + " at " + c.storeName(victim);
  if (kind == 0) c.killStore(victim);
  if (kind == 1) c.powerCutStore(victim);
  for (uint32_t i = 0; kind == 2 && i < c.stores(); ++i) c.powerCutStore(i);
  if (kind == 3) c.diskOf(victim).setCapacity(c.diskOf(victim).usedBytes());
  if (kind == 4) c.isolate(c.storeName(victim));  // its messages arrive late
  if (kind == 5) c.world.network.cut(c.storeName(victim), c.storeName(random.below(c.stores())));
  if (kind == 6) c.powerCutNames();
  c.pass(random.below(random.chance(70) ? 4000 : 12'000));
  c.diskOf(victim).setCapacity(c.shape().storeDiskBytes);
  c.world.network.healAll();
  c.startAll();
}

std::string interruptOnce(StripeHistory& c, SimRandom& random, ErasureCode code,
                          RunResult& result) {
  bool isCold = c.oracle().coldBlocks() != 0, writes = random.chance(isCold ? 60 : 25);
  if (!isCold || !writes) convertAtHead(c, c.block(), isCold ? ErasureCode() : code);
  if (!isCold && writes) c.pass(random.below(30));
  kj::Promise<Errno> written = Errno::OK;
  if (writes)
    written = c.overwriting(random.below(StripeHistory::kBlock / kUnitBytes) * kUnitBytes, 100);
  // Old fragments are deleted up to a quarter of a second later.
  auto ms = random.below(random.chance(80) ? 70 : 330);
  result.about += std::string(isCold ? "; restore" : "; encode") + (writes ? " and write" : "") +
                  ", " + std::to_string(ms) + " ms";
  c.pass(ms);
  strike(c, random, result);
  bool hasFailed = c.get(kj::mv(written)) != Errno::OK;
  if (c.leader() && !c.oracle().revivable().empty()) return c.oracle().revivable();
  if (!c.waitHealthy(120'000)) return c.trouble();
  if (hasFailed && c.contents() == c.attempted) c.expected = c.attempted;
  if (!c.isIntact()) return "the file has other contents";
  return c.settles() ? "" : c.oracle().unsettled();
}

RunResult interruptConversions(uint64_t seed, uint32_t) {
  SimRandom random(seed);
  ErasureCode code{2, static_cast<uint8_t>(1 + seed % 2)};
  auto shape = StripeHistory::shapeWith(code.width());
  shape.storeDiskBytes = kHeadroomBytes / 8;
  StripeHistory c(shape, 1, seed);
  c.makeCold(code);
  // No step is shorter than the millisecond at which a fault can be aimed.
  c.world.network.setDelayUs(1000, 1500);
  for (uint32_t i = 0; i < c.stores(); ++i) c.diskOf(i).setDelayUs(1000, 1200, 1000, 3000);
  RunResult result{.failures = {}, .lines = {}, .about = code.text()};
  for (int round = 0; round < 6 && result.failures.empty(); ++round) {
    auto problem = interruptOnce(c, random, code, result);
    if (!problem.empty()) result.failures.push_back(problem);
  }
  return result;
}

TEST(Simulator, ColdStepsHoldUnderFaults) {
  runSeeds(interruptConversions);
}

}  // namespace
}  // namespace dfs
