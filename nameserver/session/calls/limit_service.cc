#include "nameserver/session/calls/limit_service.h"

#include "nameserver/meta/load_limits.h"

namespace dfs {

LimitService::LimitService(Clock& clock, Queries& queries, Stamper& stamper, SessionTable& sessions,
                           TreeRequests& requests)
    : clock_(clock),
      queries_(queries),
      stamper_(stamper),
      sessions_(sessions),
      requests_(requests) {
  sessions_.observe(*this);
}

std::vector<LoadLimit> LimitService::inForce() {
  auto store = queries_.store();
  return meta::loadLimitsAt(store, stamper_.now());
}

Task<Errno> LimitService::serve(TreeClient client, Rpc::LoadLimitsParams::Reader params,
                                Rpc::LoadLimitsResults::Builder results) {
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  std::set<std::string_view> machines;
  for (auto& [id, live] : sessions_.all()) {
    if (live.callback != nullptr) machines.insert(live.machineName);
  }
  auto limits = inForce();
  auto entries = results.initEntries(limits.size());
  for (unsigned i = 0; i < entries.size(); ++i) {
    toWire(limits[i], entries[i].initLimit());
    entries[i].setHasClients(limits[i].machine.empty() || machines.contains(limits[i].machine));
  }
  toWire(stamper_.now(), results.initNow());
  co_return Errno::OK;
}

Task<Errno> LimitService::serve(TreeClient client, Rpc::SetLoadLimitParams::Reader params,
                                Rpc::SetLoadLimitResults::Builder results) {
  if (!requests_.isAdministrator(client, params.getCredentials())) co_return Errno::PERM;
  auto limit = fromWire(params.getLimit());
  if (!limit.isValid()) co_return Errno::INVAL;
  // Rounded up, so that it lasts at least as long as was asked.
  limit.untilSec = params.getForSec() == 0 ? 0 : stamper_.now().sec + 1 + params.getForSec();
  auto command = stamper_.own();
  toWire(limit, command->getRoot<schema::Command>().getDo().initSetLoadLimit());
  co_return co_await requests_.propose(kj::mv(command));
}

void LimitService::attached(SessionId id, schema::NameServer::AttachResults::Builder results) {
  auto limits = inForce();
  auto* session = sessions_.find(id);
  if (limits.empty() || session == nullptr) return;
  toWire(shares_.sharesOf({id, session->machineName}, limits, clock_.bootMs()),
         results.initShares());
}

void LimitService::renewed(const LiveSession& session, Rpc::RenewParams::Reader params,
                           Rpc::RenewResults::Builder results) {
  auto limits = inForce();
  if (limits.empty()) return;
  LimitShares::Client client{session.id, session.machineName};
  if (params.hasSharesUsed())
    shares_.report(client, fromWire(params.getSharesUsed()), limits, clock_.bootMs());
  toWire(shares_.sharesOf(client, limits, clock_.bootMs()), results.initShares());
}

std::vector<status::LimitRates> LimitService::summary() {
  std::vector<status::LimitRates> all;
  for (auto& [uid, machine, perSec, untilSec] : inForce()) {
    all.push_back({machine.empty() ? std::optional(uid) : std::nullopt, machine, perSec.operations,
                   perSec.bytesRead, perSec.bytesWritten});
  }
  return all;
}

}  // namespace dfs
