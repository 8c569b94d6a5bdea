#include "nameserver/session/calls/storage_calls.h"

#include <set>

namespace dfs {
namespace {

constexpr uint32_t kIdsPerAllotMax = 4096;
constexpr uint64_t kViewAnnouncementGapMs = 50;

Outcome<std::vector<std::pair<ChainId, uint32_t>>> spreadOver(capnp::List<uint32_t>::Reader chains,
                                                              uint32_t blocks, const View& view,
                                                              const Pool& pool) {
  // Whether they have room is for their stores to say: a copy that shares its units needs little.
  if (chains.size() > std::min<uint32_t>(blocks, kRowsPerAnswerMax)) return Errno::INVAL;
  std::vector<std::pair<ChainId, uint32_t>> wanted;
  std::set<uint32_t> seen;
  for (auto chain : chains) {
    ChainId id(chain);
    if (view.chain(id) != nullptr && pool.owns(id) && seen.insert(chain).second)
      wanted.emplace_back(id, blocks / chains.size());
  }
  if (wanted.empty()) return Errno::INVAL;
  return wanted;
}

}  // namespace

Task<Errno> StorageCalls::allot(CallOrigin caller, Rpc::AllotParams::Reader params,
                                Rpc::AllotResults::Builder results) {
  // forFile is ignored: all files are in the default pool.
  if (params.getInodes() > kIdsPerAllotMax || params.getBlocks() > kIdsPerAllotMax)
    co_return Errno::INVAL;
  co_await grace_.admit(caller);
  bool isRestricted = sessions_.current(caller).restrictions.has_value();
  std::vector<std::pair<ChainId, uint32_t>> wanted;
  if (params.getBlocks() != 0) {
    auto chains = params.getOnChains();
    auto placed = chains.size() == 0 ? cluster_.place(kDefaultPool, params.getBlocks())
                                     : spreadOver(chains, params.getBlocks(), cluster_.view(),
                                                  cluster_.pool(kDefaultPool));
    if (!placed.ok()) co_return placed.err();
    wanted = kj::mv(*placed);
  }
  auto command = stamper_.own();
  auto allotment = command->getRoot<schema::Command>().getDo().initAllot();
  allotment.setSession(caller.session.value);
  allotment.setInodes(params.getInodes());
  auto list = allotment.initBlocks(static_cast<unsigned>(wanted.size()));
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setChain(static_cast<uint32_t>(wanted[i].first.value));
    list[i].setCount(wanted[i].second);
  }
  auto message = co_await replicator_.propose(kj::mv(command));
  auto outcome = message->getRoot<schema::Outcome>().asReader();
  results.setFirstInode(outcome.getFirstInode());
  // A restricted session must not use up the term's sequences. Its own lie below those of any term.
  if (params.getInodes() != 0)
    results.setFirstGrant(isRestricted ? 1 : leases_.table().reserve(params.getInodes()));
  KJ_IF_MAYBE(cluster, queries_.cluster()) results.setBlockBytes(cluster->blockBytes);
  results.setRanges(outcome.getRanges());
  co_return outcome.getErr();
}

Task<Errno> StorageCalls::view(CallOrigin caller, Rpc::ViewParams::Reader params,
                               Rpc::ViewResults::Builder results) {
  auto known = params.getKnown();
  if (known != 0) co_await cluster_.viewAfter(known);
  cluster_.writeView(params.getAcceptsDelta() ? known : 0, Audience::CLIENT, results.initView());
  co_return Errno::OK;
}

Task<void> StorageCalls::announceViews() {
  for (uint64_t version = queries_.viewVersion();;) {
    co_await cluster_.viewAfter(version);
    version = cluster_.view().version;
    for (auto& [id, session] : sessions_.all()) {
      KJ_IF_MAYBE(callback, session.callback) {
        auto request = callback->viewChangedRequest();
        request.setVersion(version);
        sessions_.sendHint(request.send().ignoreResult());
      }
    }
    co_await clock_.timer().afterDelay(kViewAnnouncementGapMs * kj::MILLISECONDS);
  }
}

Task<Errno> StorageCalls::blockRights(schema::Registry::BlockRightsParams::Reader params,
                                      schema::Registry::BlockRightsResults::Builder results) {
  co_await replicator_.confirm();
  auto session = sessions_.find(SessionId(params.getSession()));
  if (session == nullptr || session->ending || !session->restrictions ||
      session->machine != fromWire(params.getMachine()))
    co_return Errno::NOT_LIVE;
  if (!session->reclaimed->isOpen()) co_return Errno::AGAIN;  // its leases are not known yet
  auto confinement = leases_.confinementOf(session->id).value();
  auto blocks = params.getBlocks();
  auto rights = results.initRights(blocks.size());
  for (unsigned i = 0; i < blocks.size(); ++i) {
    auto right = confinement.blockRight(BlockId(blocks[i]));
    rights[i].setReadableBytes(right.readableBytes);
    rights[i].setWritable(right.writable);
  }
  co_return Errno::OK;
}

}  // namespace dfs
