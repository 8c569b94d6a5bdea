#pragma once
// Proposes the commands that change stores and chains.
//
// Thread: the loop's. Owner: ChainController, which lends it to the phases of its step; so no two
// writes overlap. Each call throws if leadership is lost, and its outcome is then unknown.

#include "nameserver/cluster/proposer.h"
#include "nameserver/cluster/view_publisher.h"

namespace dfs {

class ViewWriter {
 public:
  ViewWriter(Proposer& proposer, ViewPublisher& publisher)
      : proposer_(proposer), publisher_(publisher) {}

  Task<Errno> putChains(std::vector<ChainInfo> chains);
  // In as many commands as it takes, up to the first that is refused. Each one is published.

  // After these the caller refreshes the view.
  Task<Errno> putNode(NodeInfo node);
  Task<Errno> putReplicas(uint8_t replicas);  // of the default pool

 private:
  Proposer& proposer_;
  ViewPublisher& publisher_;
};

}  // namespace dfs
