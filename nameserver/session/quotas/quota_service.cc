#include "nameserver/session/quotas/quota_service.h"

#include "nameserver/meta/context.h"
#include "nameserver/meta/history/history_usage.h"

namespace dfs {
namespace {

constexpr uint64_t kUsageSettleMs = 3'000;

}  // namespace

void QuotaService::describe(InodeId directory, schema::DirectoryUsage::Builder to) {
  auto store = queries_.store();
  to.setDirectory(directory.value);
  toWire(meta::totalsOf(store, directory).usage, to.initUsed());
  if (auto quota = meta::quotaOn(store, directory)) {
    toWire(quota->limit, to.initLimit());
    to.setMetadataBytes(quota->metadataBytes);
    to.setMetadataLimitBytes(quota->metadataLimitBytes);
    to.setIsDefault(quota->isDefault);
  }
  toWire(meta::defaultLimit(store, directory), to.initEachLimit());
  to.setComplete(meta::usageState(store) == meta::UsageState::COMPLETE);
}

Task<Errno> QuotaService::serve(TreeClient, Rpc::UsageParams::Reader params,
                                Rpc::UsageResults::Builder results) {
  InodeId directory(params.getDirectory());
  if (params.getSettle()) {
    // The second round finds the files whose creation was queued.
    auto recalled = barrier_.recallAll(directory).then(
        [this, directory]() { return barrier_.recallAll(directory); });
    auto late = env_.clock.sleep(kUsageSettleMs);
    co_await recalled.exclusiveJoin(kj::mv(late));
  }
  describe(directory, results.initUsage());
  co_return requests_.checkDirectory(directory);
}

Task<Errno> QuotaService::serve(TreeClient client, Rpc::QuotasParams::Reader params,
                                Rpc::QuotasResults::Builder results) {
  InodeId directory(params.getDirectory());
  auto store = queries_.store();
  auto looked =
      meta::directoriesWithLimits(store, InodeId(params.getAfter()), TreeRequests::kListedPerCall);
  if (looked.size() == TreeRequests::kListedPerCall) results.setNext(looked.back().value);
  std::vector<std::pair<InodeId, std::string>> found;
  meta::Caller user{rightsOf(params.getCredentials()), store};
  for (auto one : looked) {
    bool showsDefault = params.getDefaults() && meta::hasDefaultQuota(store, one);
    if (!showsDefault && !meta::quotaOn(store, one)) continue;
    // The usage of a directory is shown to those who can list it.
    if (!user.may(meta::heldInode(store, one), meta::kMayRead | meta::kMaySearch)) continue;
    if (auto path = requests_.pathTo(one, directory, client, params.getCredentials()))
      found.emplace_back(one, *path);
  }
  auto list = results.initQuotas(found.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    describe(found[i].first, list[i]);
    list[i].setPath(meta::bytesOf(found[i].second));
  }
  co_return requests_.checkDirectory(directory);
}

CommandMessage QuotaService::commandFor(schema::SetQuota::Reader wanted, bool each) {
  auto command = stamper_.own();
  auto set = command->getRoot<schema::Command>().getDo().initSetQuota();
  set.setDirectory(wanted.getDirectory());
  toWire(fromWire(wanted.getLimit()), set.initLimit());
  set.setEach(each);
  return command;
}

Task<Errno> QuotaService::serve(TreeClient client, Rpc::SetQuotaParams::Reader params,
                                Rpc::SetQuotaResults::Builder) {
  InodeId directory(params.getSet().getDirectory());
  auto limit = fromWire(params.getSet().getLimit());
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  auto err = requests_.checkDirectory(directory);
  if (err != Errno::OK) co_return err;
  auto command = commandFor(params.getSet(), false);
  if (limit.isZero() || admission_.quotaOf(directory) == directory) {
    err = co_await requests_.propose(kj::mv(command));
    co_await admission_.awaitReservations(InodeId(), directory, {1, 1});  // under the old limit
    co_return err;
  }
  auto applied = co_await barrier_.proposeDrained(directory, kj::mv(command));
  co_return applied.err();
}

Task<Errno> QuotaService::serve(TreeClient client, Rpc::SetDefaultQuotaParams::Reader params,
                                Rpc::SetDefaultQuotaResults::Builder) {
  InodeId directory(params.getSet().getDirectory());
  bool removes = fromWire(params.getSet().getLimit()).isZero();
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  auto err = requests_.checkDirectory(directory);
  if (err != Errno::OK) co_return err;
  auto command = commandFor(params.getSet(), true);
  if (removes) co_return co_await requests_.propose(kj::mv(command));
  auto applied = co_await barrier_.proposeDrained(directory, kj::mv(command));
  auto store = queries_.store();
  kj::Vector<kj::Promise<void>> returned;  // reservations under the old limit
  for (auto one : ledger_.quotasWithReservations()) {
    if (store.inode(one).orDefault({}).parent != directory) continue;
    if (auto quota = meta::quotaOn(store, one); quota && ledger_.reclaim({*quota}, {1, 1}))
      returned.add(admission_.awaitReservations(InodeId(), one, {1, 1}));
  }
  co_await kj::joinPromises(returned.releaseAsArray());
  co_return applied.err();
}

Task<Errno> QuotaService::serve(TreeClient client, Rpc::ReserveParams::Reader params,
                                Rpc::ReserveResults::Builder results) {
  QuotaLedger::Request request{InodeId(params.getQuota()),
                               fromWire(params.getHeld()),
                               {params.getNeededBytes()},
                               fromWire(params.getWanted())};
  auto store = queries_.store();
  auto quotas = meta::quotasOver(store, request.quota);
  co_await admission_.awaitRemovals(client.session, quotas, request.needed);
  auto reply = ledger_.reserve(client.session, request);
  toWire(reply.granted, results.initGranted());
  results.setTight(reply.tight);
  results.setPatienceMs(reply.patienceMs);
  co_return Errno::OK;
}

Task<Errno> QuotaService::serve(TreeClient client, Rpc::HistoryUsageParams::Reader params,
                                Rpc::HistoryUsageResults::Builder results) {
  InodeId directory(params.getDirectory());
  if (auto err = requests_.checkDirectory(directory); err != Errno::OK) co_return err;
  auto store = queries_.store();
  auto piece =
      meta::historyUsage(store, directory, params.getCursor(), meter_.sharedBytesInHistory());
  if (!piece.ok()) co_return piece.err();
  auto user = params.getCredentials();
  if (!requests_.isAdministrator(client, user))
    std::erase_if(piece->owners, [user](auto& one) { return one.first != user.getUid(); });
  auto list = results.initOwners(piece->owners.size());
  for (unsigned i = 0; auto& [uid, usage] : piece->owners) {
    list[i].setUid(uid);
    toWire(usage, list[i++].initUsage());
  }
  results.setNext(meta::bytesOf(piece->next));
  co_return Errno::OK;
}

void QuotaService::narrow(InodeId ino, schema::Statfs::Builder stat) {
  auto store = queries_.store();
  auto quotas = meta::quotasOver(store, ino);
  if (quotas.empty()) return;
  stat.setBytesInQuota(roomIn(quotas).bytes);
  auto size = kUnlimited, room = roomIn(ledger_.withOpenFiles(quotas));
  for (auto& quota : quotas) size = size.atMost(quota.ceiling());
  stat.setQuota(quotas[0].directory.value);
  if (size.bytes != kUnlimited.bytes) stat.setBytes(size.bytes);
  if (size.inodes != kUnlimited.inodes) stat.setInodes(size.inodes);
  stat.setBytesFree(kj::min(stat.getBytesFree(), room.bytes));
  stat.setBytesPast(kj::min(stat.getBytesPast(), room.bytes - stat.getBytesFree()));
  stat.setInodesFree(kj::min(stat.getInodesFree(), room.inodes));
}

Task<bool> QuotaService::countSome() {
  auto store = queries_.store();
  if (!meta::isCounting(store)) co_return survey_.scanSome();
  auto command = stamper_.own();
  command->getRoot<schema::Command>().getDo().setCountUsage();
  auto err = co_await requests_.propose(kj::mv(command));
  co_return err == Errno::OK;
}

}  // namespace dfs
