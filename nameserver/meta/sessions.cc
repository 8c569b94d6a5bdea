// The life of sessions: live, ended, fenced, forgotten. An ended one keeps its ranges until it is
// fenced, so that what it may still write is not taken for an orphan (R3), and its name for a while
// longer, so that it never begins again.

#include "common/base/limits.h"
#include "nameserver/meta/access.h"
#include "nameserver/meta/applied_requests.h"
#include "nameserver/meta/features.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/snapshots/offsite_table.h"
#include "nameserver/meta/spare_inodes.h"

namespace dfs::meta {
namespace {

constexpr size_t kHostBytesMax = 1024;
constexpr uint32_t kRangesPerForget = 4096;

void countSessions(Store& store, int64_t change) {
  store.changeCounts([change](CountsRecord& c) { c.sessions += static_cast<uint64_t>(change); });
}

}  // namespace

void eraseAnswers(Store& store, SessionId id, uint64_t first, uint64_t last) {
  std::vector<uint64_t> sequences;  // at most kAnswerWindow
  auto at = store.from(Table::ANSWER, key(id.value, first));
  for (; hasPrefix(*at, key(id.value)) && keyNumber(at->key(), 1) <= last; at->next())
    sequences.push_back(keyNumber(at->key(), 1));
  for (auto sequence : sequences) store.erase(Table::ANSWER, key(id.value, sequence));
}

Errno applyStartSession(Context& c, schema::StartSession::Reader r) {
  if (r.getId() == 0) return Errno::INVAL;
  if (r.getHost().size() > kHostBytesMax || r.getWhat().size() > kHostBytesMax) {
    return Errno::INVAL;
  }
  auto k = key(r.getId());
  auto machine = fromWire(r.getMachine());
  if (machine && AccessTables(c.store).machine(machine).value_or(MachineRecord()).revoked) {
    return Errno::ACCESS;
  }
  if (auto known = c.store.find<SessionRecord>(Table::SESSION, k)) {  // a repeat
    if (machine && !known->machine) {
      known->machine = machine;
      c.store.put(Table::SESSION, k, known->encode());
    }
    return Errno::OK;
  }
  if (c.store.has(Table::ENDED, k)) return Errno::STALE;
  if (c.store.counts().sessions >= kSessionsMax) return Errno::OVERLOADED;

  SessionRecord session{0, 0, textOf(r.getHost().asBytes()), textOf(r.getWhat().asBytes()),
                        machine};
  c.store.put(Table::SESSION, k, session.encode());
  countSessions(c.store, 1);
  c.store.moveView();
  return Errno::OK;
}

Errno applyEndSession(Context& c, schema::EndSession::Reader r) {
  auto k = key(r.getId());
  if (c.store.has(Table::ENDED, k)) return Errno::OK;  // a repeat
  auto session = c.store.find<SessionRecord>(Table::SESSION, k);
  if (!session) return Errno::STALE;

  if (!r.getClean() && c.store.supports(Feature::PRECONDITIONS))
    keepAppliedRequests(c.store, SessionId(r.getId()));
  if (!r.getClean()) keepSpareInodes(c.store, SessionId(r.getId()));
  eraseAnswers(c.store, SessionId(r.getId()), session->acknowledged, UINT64_MAX);
  KJ_ASSERT(c.store.erase(Table::SESSION, k), "a session went away", r.getId());
  c.store.put(Table::ENDED, k, EndedRecord{c.nowMs(), r.getClean()}.encode());
  forgetReceiver(c.store, SessionId(r.getId()));
  countSessions(c.store, -1);
  c.store.moveView();
  return Errno::OK;
}

Errno applyForgetSession(Context& c, SessionId id, Answer& out) {
  if (c.store.has(Table::SESSION, key(id.value))) return Errno::REFUSED;
  auto ended = c.store.find<EndedRecord>(Table::ENDED, key(id.value));
  if (!ended) return Errno::OK;  // forgotten before

  struct Range {
    uint64_t kind;
    uint64_t last;
  };
  std::vector<Range> ranges;
  auto cursor = c.store.from(Table::OWNED, key(id.value, 0, 0));
  bool more = false;
  for (; cursor->valid() && keyNumber(cursor->key(), 0) == id.value; cursor->next()) {
    more = ranges.size() == kRangesPerForget;
    if (more) break;
    ranges.push_back({keyNumber(cursor->key(), 1), keyNumber(cursor->key(), 2)});
  }
  for (auto& range : ranges) {
    bool inodes = range.kind == static_cast<uint64_t>(RangeKind::INODES);
    auto table = inodes ? Table::INODE_RANGE : Table::BLOCK_RANGE;
    KJ_ASSERT(c.store.erase(table, key(range.last)), "a session's range is not there", id);
    c.store.erase(Table::OWNED, key(id.value, range.kind, range.last));  // read above
  }
  if (!more && ended->fenced) {
    c.store.erase(Table::ENDED, key(id.value));  // it was seen above
  } else if (!more) {
    ended->fenced = true;
    c.store.put(Table::ENDED, key(id.value), ended->encode());
  }
  out.count = more ? 1 : 0;
  return Errno::OK;
}

}  // namespace dfs::meta
