#include "nameserver/cluster/step_context.h"

#include "common/cluster/versions.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kChainsPerCommand = 1000;  // some 150 bytes each: below kEntryBytesMax
static_assert(kChainsPerCommand * 250 <= kEntryBytesMax);

Task<Errno> proposeForErrno(Proposer& proposer, CommandMessage message) {
  auto outcome = co_await proposer.propose(kj::mv(message));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

}  // namespace

Task<Errno> StepContext::putChains(std::vector<ChainInfo> chains, bool losesData) {
  for (size_t from = 0; from < chains.size(); from += kChainsPerCommand) {
    auto count = std::min(kChainsPerCommand, chains.size() - from);
    auto message = proposer.command();
    auto put = message->getRoot<schema::Command>().getDo().initPutChains();
    put.setLosesData(losesData);
    auto list = put.initChains(static_cast<uint32_t>(count));
    for (uint32_t i = 0; i < count; ++i) toWire(chains[from + i], list[i]);
    auto err = co_await proposeForErrno(proposer, kj::mv(message));
    if (err != Errno::OK) co_return err;
    publisher.refresh();
  }
  co_return Errno::OK;
}

Task<Errno> StepContext::putNode(const NodeInfo& node) {
  auto message = proposer.command();
  toWire(node, message->getRoot<schema::Command>().getDo().initPutNode());
  return proposeForErrno(proposer, kj::mv(message));
}

Task<Errno> StepContext::putPoolSettings(uint8_t replicas, bool useClasses) {
  auto message = proposer.command();
  auto put = message->getRoot<schema::Command>().getDo().initPutChains();
  put.setReplicas(replicas);
  put.setUseClasses(useClasses);
  return proposeForErrno(proposer, kj::mv(message));
}

StorageClass StepContext::classToRecord(StorageClass recorded, StorageClass reported) const {
  bool isFirst = recorded == StorageClass::ANY && reported <= StorageClass::HDD;
  return isFirst && supports(view.format, Feature::STORAGE_CLASSES) ? reported : recorded;
}

}  // namespace dfs
