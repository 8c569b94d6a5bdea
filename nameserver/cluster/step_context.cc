#include "nameserver/cluster/step_context.h"

#include "common/cluster/moment.h"
#include "common/cluster/versions.h"
#include "nameserver/cluster/stripe_wire.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kChainWireBytes = 250;  // without its stripes; usually some 150
constexpr size_t kLatecomerWireBytes = 16;
constexpr size_t kChainBytesPerCommand = 1000 * kChainWireBytes;
static_assert(kChainBytesPerCommand <= kEntryBytesMax);

std::vector<const ChainInfo*> chainsOfOneCommand(const std::vector<ChainInfo>& chains,
                                                 size_t from) {
  std::vector<const ChainInfo*> some;
  for (size_t bytes = 0; from < chains.size(); ++from) {
    bytes += kChainWireBytes + stripeWireBytes(chains[from]) +
             chains[from].latecomers.size() * kLatecomerWireBytes;
    if (bytes > kChainBytesPerCommand && !some.empty()) break;
    some.push_back(&chains[from]);
  }
  return some;
}

Task<Errno> proposeForErrno(Proposer& proposer, CommandMessage message) {
  auto outcome = co_await proposer.propose(kj::mv(message));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

}  // namespace

Task<Errno> StepContext::putChains(std::vector<ChainInfo> chains, bool losesData) {
  for (size_t from = 0; from < chains.size();) {
    auto some = chainsOfOneCommand(chains, from);
    from += some.size();
    auto message = proposer.command();
    auto put = message->getRoot<schema::Command>().getDo().initPutChains();
    put.setLosesData(losesData);
    auto list = put.initChains(static_cast<uint32_t>(some.size()));
    for (uint32_t i = 0; i < list.size(); ++i) toWire(*some[i], list[i]);
    setStripes(put, some);
    setLatecomers(put, some);
    auto err = co_await proposeForErrno(proposer, kj::mv(message));
    if (err != Errno::OK) co_return err;
    publisher.refresh();
  }
  co_return Errno::OK;
}

Task<Errno> StepContext::putNode(const NodeInfo& node) {
  auto message = proposer.command();
  auto put = message->getRoot<schema::Command>().getDo().initPutNode();
  toWire(node, put);
  if (const auto& blocks = node.setAside.first; !blocks.empty()) {
    auto list = put.initSetAsideBlocks(blocks.size());
    for (uint32_t i = 0; i < list.size(); ++i) list.set(i, blocks[i].value);
  }
  return proposeForErrno(proposer, kj::mv(message));
}

Task<Errno> StepContext::putPoolSettings(uint8_t replicas, bool useClasses) {
  auto message = proposer.command();
  auto put = message->getRoot<schema::Command>().getDo().initPutChains();
  put.setReplicas(replicas);
  put.setUseClasses(useClasses);
  return proposeForErrno(proposer, kj::mv(message));
}

Task<Errno> StepContext::putProtection(const Protection& protection) {
  auto message = proposer.command();
  auto list = message->getRoot<schema::Command>().getDo().initSetProtection(protection.size());
  uint32_t i = 0;
  for (auto [redundancy, failures] : protection) {
    auto entry = list[i++];
    entry.setReplicas(redundancy.replicas);
    toWire(redundancy.code, entry.initCode());
    entry.setHostFailures(failures.hosts);
    entry.setZoneFailures(failures.zones);
  }
  return proposeForErrno(proposer, kj::mv(message));
}

ChainInfo StepContext::foundChain(ChainId id, NodeId finder) {
  // Its pool is not known, but no file has its blocks.
  auto epoch = firstAfter(leapOf(view.version, kVersionBits), kVersionBits);
  return {id, epoch, publisher.pools().replicas(), {{finder, MemberState::LAST_SERVING, 0}}};
}

StorageClass StepContext::classToRecord(StorageClass recorded, StorageClass reported) const {
  bool isFirst = recorded == StorageClass::ANY && reported <= StorageClass::HDD;
  return isFirst ? reported : recorded;
}

}  // namespace dfs
