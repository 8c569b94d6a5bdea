// The calls of Admin by which a person looks after the cluster: orders about stores, deletions, backups.

#include "common/base/limits.h"
#include "nameserver/admin/admin.h"
#include "nameserver/cluster/stripe_wire.h"

namespace dfs {
namespace {

constexpr size_t kDumpsMax = 4;  // at once; each may hold KvScan::kChangeBytesMax
constexpr size_t kStripePageBytes = kFrameBytesMax / 8;

}  // namespace

class Admin::Dump final : public schema::Admin::Dump::Server {
  // Its writer belongs to Admin: a connection may outlive the store.
 public:
  Dump(Admin& admin, ChainEpochs epochs) : link_(kj::addRef(*admin.link_)) {
    admin.dumps_[this] = kj::heap<DumpWriter>(admin.kv_, admin.env_.clock, kj::mv(epochs));
  }
  ~Dump() noexcept(false) {
    if (link_->admin != nullptr) link_->admin->dumps_.erase(this);
  }
  KJ_DISALLOW_COPY(Dump);

 protected:
  kj::Promise<void> next(NextContext context) override {
    context.getResults().setData(link_->get().dumps_.at(this)->next());
    return kj::READY_NOW;
  }

 private:
  kj::Own<Link> link_;
};

Task<void> Admin::giveUpDisk(
    Ctx<schema::Admin::GiveUpDiskParams, schema::Admin::GiveUpDiskResults> context) {
  std::string name = context.getParams().getStore().cStr();
  std::vector<NodeId> meant;
  for (auto& [id, node] : cluster_.view().nodes) {
    if (node.name == name || name == toString(node.uuid).cStr()) meant.push_back(id);
  }
  auto err = Errno::NO_ENT;
  for (auto node : meant) {
    // Two may have one name: what is in service is not touched.
    auto answer = co_await cluster_.execute({node, schema::Admin::Order::GIVE_UP_DISK});
    err = answer.err;
    if (err == Errno::OK) break;
  }
  context.getResults().setErr(err);
}

Task<void> Admin::order(Ctx<schema::Admin::OrderParams, schema::Admin::OrderResults> context) {
  auto params = context.getParams();
  AdminCommand command{NodeId(params.getNode()), params.getOrder(),    params.getSeconds(),
                       params.getForce(),        params.getPlanOnly(), params.getReplicas(),
                       params.getStorageClass()};
  auto answer = co_await cluster_.execute(command);
  context.getResults().setErr(answer.err);
  context.getResults().setText(answer.text);
}

Task<void> Admin::discard(
    Ctx<schema::Admin::DiscardParams, schema::Admin::DiscardResults> context) {
  auto listed = context.getParams().getBlocks();
  KJ_REQUIRE(listed.size() <= kBlocksPerReclaimMax, "too many blocks in one call");
  std::vector<BlockId> blocks;
  for (auto block : listed) blocks.emplace_back(block);
  co_await sessions_.whenServing();
  co_await replicator_.confirm();
  if (context.getParams().getKept()) {
    for (auto block : blocks) sessions_.tails().discard(block);
  }
  co_await cluster_.discard(kj::mv(blocks), context.getParams().getKept());
}

Task<void> Admin::stripes(
    Ctx<schema::Admin::StripesParams, schema::Admin::StripesResults> context) {
  co_await replicator_.confirm();
  auto& chains = cluster_.view().chains;
  std::vector<const ChainInfo*> page;
  auto next = chains.upper_bound(ChainId(context.getParams().getAfterChain()));
  for (size_t bytes = 0; next != chains.end() && bytes < kStripePageBytes; ++next) {
    page.push_back(&next->second);
    bytes += stripeWireBytes(next->second);
  }
  setStripes(context.getResults(), page);
}

Task<void> Admin::dump(Ctx<schema::Admin::DumpParams, schema::Admin::DumpResults> context) {
  co_await replicator_.confirm();
  auto epochs = co_await backups_.markBeginning();
  if (dumps_.size() >= kDumpsMax)
    KJ_FAIL_REQUIRE("four dumps are already running; wait for one to finish");
  context.getResults().setDump(kj::heap<Dump>(*this, kj::mv(epochs)));
}

Task<void> Admin::backUp(Ctx<schema::Admin::BackUpParams, schema::Admin::BackUpResults> context) {
  co_await replicator_.confirm();
  bool made = co_await backups_.backUp();
  auto& status = backups_.status();
  std::string text = "no backup was made";
  if (made) text = status.newest->text() + " is on " + kj::strArray(status.places, ", ").cStr();
  if (!status.trouble.empty()) text += "; " + status.trouble;
  context.getResults().setErr(status.trouble.empty() ? Errno::OK : Errno::IO);
  context.getResults().setText(text);
}

}  // namespace dfs
