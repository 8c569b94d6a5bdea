#include "tests/sim/workload.h"

#include "common/base/checksum.h"

namespace dfs {

void Journal::note(const std::string& what) {
  auto line = std::to_string(time_.nowNs() / 1000) + "us " + what;
  Bytes bytes(reinterpret_cast<const kj::byte*>(line.data()), line.size());
  hash_ = checksum(bytes, hash_);
  lines_.push_back(kj::mv(line));
}

void Journal::fail(const std::string& what) {
  note("FAILED: " + what);
  failures_.push_back(lines_.back());
}

void expectNoContradiction(SimCluster& cluster, Journal& journal) {
  for (uint32_t i = 0; i < cluster.clients(); ++i) {
    auto& c = cluster.client(i);
    if (c.vfs.get() == nullptr) continue;
    bool none = c.vfs->describe().find("\"contradicted\":0,") != std::string::npos;
    if (!none) journal.fail(c.machine + " has told what did not become true");
  }
}

}  // namespace dfs
