#include "tools/mirror/states.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <kj/debug.h>

namespace dfs {
namespace {

template <typename Enum> class AnyOf {
 public:
  template <typename... Values> constexpr AnyOf(Values... values) : bits_((bitOf(values) | ...)) {}
  constexpr bool has(Enum value) const { return (bits_ & bitOf(value)) != 0; }

 private:
  static constexpr unsigned bitOf(Enum value) { return 1U << static_cast<unsigned>(value); }
  static constexpr unsigned bitOf(AnyOf others) { return others.bits_; }
  unsigned bits_;
};

struct TransitionRow {
  AnyOf<MirrorState> states;
  AnyOf<MirrorRequest> requests;
  AnyOf<SourceKind> sources;
  MirrorTransition transition;
};

namespace table {

using State = MirrorState;
using Request = MirrorRequest;
using Source = SourceKind;
using Action = MirrorAction;

constexpr AnyOf<State> kPromotable{State::COPY, State::INCOMPLETE, State::DEMOTED};
constexpr AnyOf<State> kSealed{kPromotable, State::EMPTY};
constexpr AnyOf<Request> kUpdates{Request::ADD, Request::SYNC, Request::DEMOTE};
constexpr AnyOf<Request> kPromotions{Request::PROMOTE, Request::PROMOTE_PLANNED};
constexpr AnyOf<Source> kMirrors{Source::EMPTY, Source::MIRROR, Source::UNRELATED};
constexpr AnyOf<Source> kAny{kMirrors,         Source::UNASKED, Source::UNREACHED,
                             Source::WRITABLE, Source::DEMOTED, Source::CONTAINED};

constexpr MirrorTransition refuse(int exitCode, const char* why) {
  return {Action::REFUSE, std::nullopt, exitCode, why};
}
constexpr MirrorTransition unseal(const char* warning = nullptr) {
  return {Action::UNSEAL, State::ORDINARY, kExitOk, warning};
}
constexpr MirrorTransition await(const char* what) {
  return {Action::WAIT, std::nullopt, kExitOk, what};
}

// The first row that matches applies.
// clang-format off
constexpr TransitionRow kRows[] = {
  {State::ORDINARY, Request::ADD,    kAny, {Action::SEAL, State::EMPTY}},
  {State::ORDINARY, Request::DEMOTE, kAny, {Action::SEAL, State::DEMOTED}},
  {State::ORDINARY, {Request::SYNC, kPromotions, Request::REMOVE}, kAny,
   refuse(kExitNotFound, "is not a mirror; `dfs mirror status` lists them")},
  {kSealed,         Request::REMOVE, kAny, unseal()},
  {State::EMPTY,    kPromotions,     kAny,
   refuse(kExitUnsafe, "has no complete copy yet; `dfs mirror rm` ends it")},

  {State::DEMOTED, kUpdates, {Source::EMPTY, Source::CONTAINED}, await(nullptr)},
  {State::DEMOTED, kUpdates, Source::DEMOTED,
   await("the source is demoted too, and may have changes that are not here; `dfs mirror promote "
         "--planned` on either side ends that")},
  {State::DEMOTED, kUpdates, Source::UNRELATED,
   await("the source is a mirror too; if it is to stay one, `dfs mirror sync --yes` follows it")},
  {kSealed, kUpdates, Source::UNREACHED,
   refuse(kExitUsage, "has no source yet; name it with `dfs mirror demote DIR SOURCE`")},
  {kSealed, kUpdates, Source::EMPTY,
   refuse(kExitFailed, "cannot follow a mirror that has no complete copy yet")},
  {kSealed, kUpdates, {Source::WRITABLE, Source::DEMOTED, Source::MIRROR},
   {Action::UPDATE, State::COPY}},

  {State::DEMOTED, kPromotions, Source::CONTAINED, unseal()},
  {kPromotable,    kPromotions, Source::DEMOTED,   {Action::UPDATE_AND_UNSEAL, State::ORDINARY}},
  {kPromotable, Request::PROMOTE_PLANNED, Source::UNREACHED,
   refuse(kExitUnsafe, "has no source to compare with; name it with `dfs mirror demote DIR SOURCE`")},
  {kPromotable, Request::PROMOTE_PLANNED, Source::WRITABLE,
   refuse(kExitUnsafe, "has a source that is still writable; run `dfs mirror demote` there first")},
  {kPromotable, Request::PROMOTE_PLANNED, kMirrors,
   refuse(kExitUnsafe, "has a source that is a mirror itself, and not demoted; switch to that one "
                       "first, or do without --planned")},
  {kPromotable, Request::PROMOTE, Source::UNREACHED, unseal()},
  {kPromotable, Request::PROMOTE, {Source::WRITABLE, kMirrors},
   unseal("the source is not demoted: its changes since the last copy are not here")},
};
// clang-format on

}  // namespace table
}  // namespace

MirrorState stateOf(const std::optional<MirrorInfo>& record) {
  if (!record) return MirrorState::ORDINARY;
  if (record->demoted) return MirrorState::DEMOTED;
  if (record->snapshot == 0) return MirrorState::EMPTY;
  return record->updating ? MirrorState::INCOMPLETE : MirrorState::COPY;
}

MirrorTransition transitionOf(MirrorState state, MirrorRequest request, SourceKind source) {
  for (auto& row : table::kRows) {
    if (row.states.has(state) && row.requests.has(request) && row.sources.has(source))
      return row.transition;
  }
  KJ_ASSERT(source == SourceKind::UNASKED, "the table of a mirror's states lacks a row");
  return {};
}

MirrorTransition unlessRefused(MirrorTransition transition, const std::string& path) {
  if (transition.action == MirrorAction::REFUSE)
    failCommand(transition.exitCode, path + " " + transition.remark);
  return transition;
}

}  // namespace dfs
