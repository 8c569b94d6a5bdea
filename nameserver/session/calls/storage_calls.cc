#include "nameserver/session/calls/storage_calls.h"

#include "common/async/work_budget.h"
#include "nameserver/meta/policy_records.h"

#include <set>

namespace dfs {
namespace {

constexpr uint32_t kIdsPerAllotMax = 4096;
constexpr uint64_t kViewAnnouncementGapMs = 50;
constexpr size_t kPoliciesPerSlice = 256;

Outcome<Places> spreadOver(capnp::List<uint32_t>::Reader chains, uint32_t blocks,
                           const View& view) {
  // Whether they have room is for their stores to say: a copy that shares its units needs little.
  if (chains.size() > std::min<uint32_t>(blocks, kRowsPerAnswerMax)) return Errno::INVAL;
  Places wanted;
  std::set<uint32_t> seen;
  for (auto chain : chains) {
    ChainId id(chain);
    if (view.chain(id) != nullptr && seen.insert(chain).second)
      wanted.emplace_back(id, blocks / chains.size());
  }
  if (wanted.empty()) return Errno::INVAL;
  return wanted;
}

}  // namespace

Task<bool> StorageCalls::mayUse(CallOrigin caller, std::function<bool(StoragePolicy)> isWanted) {
  if (isWanted({})) co_return true;
  WorkBudget slices(clock_.timer(), kPoliciesPerSlice);
  // The leases come first: they cover files that have been deleted, moved out or linked from outside.
  auto inos = leases_.table().heldBy(caller.session);
  inos.push_back(leases_.confinementOf(sessions_.current(caller).id)->tree().top());
  for (auto ino = inos.rbegin(); ino != inos.rend(); ++ino) {
    if (auto store = queries_.store(); isWanted(meta::policyOf(store, *ino))) co_return true;
    if (slices.exhausts(1)) co_await slices.pause();
  }
  for (InodeId last;;) {
    auto store = queries_.store();
    auto next = meta::directoriesWithPolicies(store, last, 1);
    if (next.empty()) co_return false;
    last = next[0];
    if (isWanted(meta::ownPolicy(store, last).value()) &&
        leases_.confinementOf(sessions_.current(caller).id)->concerns(last))
      co_return true;
    if (slices.exhausts(1)) co_await slices.pause();
  }
}

Task<Outcome<Places>> StorageCalls::place(CallOrigin caller, Rpc::AllotParams::Reader params) {
  bool isRestricted = sessions_.current(caller).restrictions.has_value();
  if (params.getOnChains().size() != 0) {
    auto places = spreadOver(params.getOnChains(), params.getBlocks(), cluster_.view());
    if (!places.ok() || !isRestricted) co_return kj::mv(places);
    std::map<PoolId, bool> allowed;
    Places kept;
    for (auto one : *places) {
      auto pool = cluster_.view().chain(one.first)->pool;
      if (!allowed.contains(pool)) {
        auto accepts = [pool](StoragePolicy policy) { return policy.accepts(pool); };
        bool isAllowed = co_await mayUse(caller, accepts);
        allowed[pool] = isAllowed;
      }
      if (allowed[pool]) kept.push_back(one);
    }
    if (!kept.empty()) co_return kj::mv(kept);
    // Otherwise it gets ordinary ids, as from a name server that ignores the wish.
  }
  auto policy = fromWire(params.getPolicy());
  if (auto store = queries_.store(); !policy.isDefault() && !meta::isInUse(store, policy))
    co_return Errno::INVAL;
  if (isRestricted) {
    auto isSame = [policy](StoragePolicy other) { return other == policy; };
    bool isAllowed = co_await mayUse(caller, isSame);
    if (!isAllowed) co_return Errno::PERM;
  }
  auto size = params.getSmall() ? FileSize::SMALL : FileSize::LARGE;
  co_return cluster_.place(policy, size, params.getBlocks());
}

Task<Errno> StorageCalls::allot(CallOrigin caller, Rpc::AllotParams::Reader params,
                                Rpc::AllotResults::Builder results) {
  // forFile is ignored: ids serve all files of one policy.
  if (params.getInodes() > kIdsPerAllotMax || params.getBlocks() > kIdsPerAllotMax)
    co_return Errno::INVAL;
  co_await grace_.admit(caller);
  bool isRestricted = sessions_.current(caller).restrictions.has_value();
  Places wanted;
  if (params.getBlocks() != 0) {
    auto placed = co_await place(caller, params);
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
    co_await clock_.sleep(kViewAnnouncementGapMs);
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
