#include "nameserver/cluster/view_writer.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kChainsPerCommand = 1000;  // some 150 bytes each: below kEntryBytesMax
static_assert(kChainsPerCommand * 250 <= kEntryBytesMax);

}  // namespace

Task<Errno> ViewWriter::putChains(std::vector<ChainInfo> chains) {
  for (size_t from = 0; from < chains.size(); from += kChainsPerCommand) {
    auto count = std::min(kChainsPerCommand, chains.size() - from);
    auto message = proposer_.command();
    auto list = message->getRoot<schema::Command>().getDo().initPutChains().initChains(
        static_cast<uint32_t>(count));
    for (uint32_t i = 0; i < count; ++i) toWire(chains[from + i], list[i]);
    auto outcome = co_await proposer_.propose(kj::mv(message));
    auto err = outcome->getRoot<schema::Outcome>().getErr();
    if (err != Errno::OK) co_return err;
    publisher_.refresh();
  }
  co_return Errno::OK;
}

Task<Errno> ViewWriter::putNode(NodeInfo node) {
  auto message = proposer_.command();
  toWire(node, message->getRoot<schema::Command>().getDo().initPutNode());
  auto outcome = co_await proposer_.propose(kj::mv(message));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

Task<Errno> ViewWriter::putReplicas(uint8_t replicas) {
  auto message = proposer_.command();
  message->getRoot<schema::Command>().getDo().initPutChains().setReplicas(replicas);
  auto outcome = co_await proposer_.propose(kj::mv(message));
  co_return outcome->getRoot<schema::Outcome>().getErr();
}

}  // namespace dfs
