#include "tools/gateway/state/part_records.h"

#include "common/async/waiting.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/state/turn.h"

namespace dfs::gateway {
namespace {

constexpr uint64_t kTurnPatienceMs = 1000;

Task<void> putPartRecord(State& state, std::string name, std::string text) {
  // Not by State::write(), whose lookup of the new name would cost a round trip.
  auto shelf = co_await state.shelf(Shelf::PARTS);
  auto& tree = state.tree();
  co_await must(hold(tree.host(), tree.vfs().symlink(shelf->ino, name, text, tree.caller())));
}

}  // namespace

PartRecords::PartRecords(State& state, uint64_t lifeSec) : state_(state), lifeSec_(lifeSec) {
  state_.tree().host().usePartLog(this);
}

PartRecords::~PartRecords() {
  state_.tree().host().usePartLog(nullptr);
}

kj::Promise<void> PartRecords::add(PartRecord record) {
  auto text = queryText({{"directory", std::to_string(record.directory.value)},
                         {"name", record.target},
                         {"uid", std::to_string(record.uid)},
                         {"since", std::to_string(state_.nowSec())},
                         {"life", std::to_string(lifeSec_)}});
  return putPartRecord(state_, std::to_string(record.mark), text);
}

kj::Promise<void> PartRecords::remove(uint64_t mark) {
  return state_.erase(Shelf::PARTS, std::to_string(mark));
}

Task<void> PartRecords::removeIfAbandoned(PartRecord record) {
  std::vector subjects{subjectOf(record.directory, record.target)};
  auto turn = co_await takeTurn(state_, kj::mv(subjects), kTurnPatienceMs);
  auto err = co_await removeAbandonedPart(state_.tree(), record);
  if (err == Errno::NOT_EMPTY) {
    KJ_LOG(WARNING, "an unfinished copy has entries that its user may not remove; they stay",
           record.directory.value, record.uid);
  } else {
    must(err);
  }
  co_await remove(record.mark);
}

Task<void> PartRecords::removeExpiredParts(uint64_t trustedSec) {
  auto records = co_await state_.readAll(Shelf::PARTS);
  for (auto& [name, values] : records) {
    auto mark = parseNumber(name), directory = parseNumber(values["directory"]);
    auto uid = parseNumber(values["uid"]), since = parseNumber(values["since"]);
    auto lifeSec = parseNumber(values["life"]);
    if (!mark || !directory || !uid || !since || !lifeSec || *lifeSec > trustedSec) continue;
    if (static_cast<uint64_t>(state_.nowSec()) <= *since + *lifeSec) continue;
    PartRecord record{*mark, InodeId(*directory), values["name"], static_cast<uint32_t>(*uid)};
    auto failure = co_await attempt(kj::Promise<void>(removeIfAbandoned(kj::mv(record))));
    KJ_IF_MAYBE(e, failure) KJ_LOG(INFO, "an unfinished file stays for now", e->getDescription());
  }
}

}  // namespace dfs::gateway
