#pragma once
// The states of a mirror's directory, and the table that says what each command does in them (E11).
// docs/mirrors.md has the same table. Pure functions.

#include "common/base/offsite.h"

namespace dfs {

enum class MirrorState {
  ORDINARY,    // it is no mirror
  EMPTY,       // it has no complete copy yet
  COPY,        // the tree is its last copy
  INCOMPLETE,  // the tree has part of an update
  DEMOTED,     // the tree is sealed with its own contents
};

enum class MirrorRequest { ADD, SYNC, DEMOTE, PROMOTE, PROMOTE_PLANNED, REMOVE };

enum class SourceKind {
  UNASKED,
  UNREACHED,
  WRITABLE,
  DEMOTED,
  EMPTY,   // a mirror without a complete copy
  MIRROR,  // any other
  // Only a demoted directory tells these apart:
  CONTAINED,  // sealed, and with nothing that the directory lacks
  UNRELATED,  // a mirror without a common snapshot, which may follow the directory through another
};

enum class MirrorAction { ASK_SOURCE, REFUSE, SEAL, WAIT, UPDATE, UNSEAL, UPDATE_AND_UNSEAL };

struct MirrorTransition {
  MirrorAction action = MirrorAction::ASK_SOURCE;
  std::optional<MirrorState> next = {};  // after a success; none: the state stays
  int exitCode = 0;                      // of a refusal
  const char* remark = nullptr;          // why it is refused, or what may be missing
};

MirrorState stateOf(const std::optional<MirrorInfo>& record);

MirrorTransition transitionOf(MirrorState state, MirrorRequest request,
                              SourceKind source = SourceKind::UNASKED);
// ASK_SOURCE only if the source is UNASKED.

MirrorTransition unlessRefused(MirrorTransition transition, const std::string& path);
// Throws a refusal as failCommand() does.

}  // namespace dfs
