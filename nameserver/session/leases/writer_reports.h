#pragma once
// Lets a `stat` learn from a file's writer what its uncommitted writes change, in place of a recall
// (G15).
//
// Thread: the loop's. Owner: Sessions, for one term; it outlives its promises.
// Invariant: a report is never stored or cached, and shows no size but the committed one (Y1),
// unless the writer cannot commit because a chain is down (G17).

#include "nameserver/session/base/stamper.h"
#include "nameserver/session/leases/lease_service.h"

namespace dfs {

class WriterReports {
 public:
  struct Report {
    SessionId writer;
    uint64_t sequence = 0;  // The number of the writer's grant.
    uint64_t size = 0, allocated = 0;
    std::optional<Time> mtime = {};
    bool isStuck = false;
  };

  WriterReports(Clock& clock, Stamper& stamper, SessionTable& sessions, LeaseService& leases)
      : clock_(clock), stamper_(stamper), sessions_(sessions), leases_(leases) {}
  KJ_DISALLOW_COPY(WriterReports);

  kj::Promise<std::optional<Report>> ask(InodeId ino);
  // Returns null if the holder declines, does not know the call, or takes more than a second.
  kj::Promise<void> pause();  // Waits until the writer may be asked again.
  bool apply(const Report& report, InodeAttr& committed);
  // Applies the report to `committed`, and advances the file's data version. Returns false if the
  // report is outdated or implausible.

 private:
  Clock& clock_;
  Stamper& stamper_;
  SessionTable& sessions_;
  LeaseService& leases_;
};

}  // namespace dfs
