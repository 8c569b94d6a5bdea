#pragma once
// Serves a session's RPCs about usage and quotas (see namespace.capnp), and counts the directory
// totals of an upgraded cluster (Q2).
//
// Thread: the loop's. Owner: Sessions, for one term.
// REQUIRES for calls: the session is admitted, and leadership was confirmed (S4).

#include "nameserver/blocks/old_data_meter.h"
#include "nameserver/session/base/tree_requests.h"
#include "nameserver/session/quotas/quota_admission.h"
#include "nameserver/session/quotas/quota_survey.h"

namespace dfs {

class QuotaService {
 public:
  QuotaService(Env& env, Queries& queries, Stamper& stamper, LeaseBarrier& barrier,
               QuotaLedger& ledger, QuotaAdmission& admission, TreeRequests& requests,
               const OldDataMeter& meter)
      : env_(env),
        queries_(queries),
        stamper_(stamper),
        barrier_(barrier),
        ledger_(ledger),
        admission_(admission),
        requests_(requests),
        meter_(meter) {}
  KJ_DISALLOW_COPY(QuotaService);

  using Rpc = schema::Session;
  Task<Errno> serve(TreeClient client, Rpc::UsageParams::Reader params,
                    Rpc::UsageResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::QuotasParams::Reader params,
                    Rpc::QuotasResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::SetQuotaParams::Reader params,
                    Rpc::SetQuotaResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::SetDefaultQuotaParams::Reader params,
                    Rpc::SetDefaultQuotaResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::ReserveParams::Reader params,
                    Rpc::ReserveResults::Builder results);
  Task<Errno> serve(TreeClient client, Rpc::HistoryUsageParams::Reader params,
                    Rpc::HistoryUsageResults::Builder results);
  void narrow(InodeId ino, schema::Statfs::Builder stat);
  // Limits a statfs result to the quotas over the inode.

  Task<bool> countSome();
  // Does one step of counting totals (Q2) or, once that is done, of the survey. Returns true if
  // there is more to do.
  QuotaSurvey& survey() { return survey_; }

 private:
  CommandMessage commandFor(schema::SetQuota::Reader wanted, bool each);
  void describe(InodeId directory, schema::DirectoryUsage::Builder to);

  Env& env_;
  Queries& queries_;
  Stamper& stamper_;
  LeaseBarrier& barrier_;
  QuotaLedger& ledger_;
  QuotaAdmission& admission_;
  TreeRequests& requests_;
  const OldDataMeter& meter_;
  QuotaSurvey survey_{env_.clock, queries_};
};

}  // namespace dfs
