#pragma once
// The calls about load limits, and the shares that sessions get of them (docs/design/load.md).
//
// Thread: the loop's. Owner: Sessions, for one term.
// REQUIRES for serve(): the session is admitted, and leadership was confirmed (S4).

#include "nameserver/session/base/limit_shares.h"
#include "nameserver/session/base/session_table.h"
#include "nameserver/session/base/tree_requests.h"

namespace dfs {

class LimitService final : private SessionObserver {
 public:
  LimitService(Clock& clock, Queries& queries, Stamper& stamper, SessionTable& sessions,
               TreeRequests& requests);
  KJ_DISALLOW_COPY(LimitService);

  using Rpc = schema::Session;
  Task<Errno> serve(TreeClient client, Rpc::LoadLimitsParams::Reader params,
                    Rpc::LoadLimitsResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::SetLoadLimitParams::Reader params,
                    Rpc::SetLoadLimitResults::Builder results);

  // These two add the session's shares to the reply.
  void attached(SessionId id, schema::NameServer::AttachResults::Builder results);
  void renewed(const LiveSession& session, Rpc::RenewParams::Reader params,
               Rpc::RenewResults::Builder results);

  std::vector<status::LimitRates> summary();

 private:
  void sessionEnded(SessionId id, bool clean) override { shares_.forget(id); }
  std::vector<LoadLimit> inForce();

  Clock& clock_;
  Queries& queries_;
  Stamper& stamper_;
  SessionTable& sessions_;
  TreeRequests& requests_;
  LimitShares shares_;
};

}  // namespace dfs
