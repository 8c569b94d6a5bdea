#pragma once
// The states of a mirror's directory, and the table that says what each command does in them (E11).
// docs/mirrors.md has the same table. Pure functions.

#include "common/base/offsite.h"

namespace dfs {

enum class MirrorState {
  ORDINARY,    // The directory is not a mirror.
  EMPTY,       // The mirror has no complete copy yet.
  COPY,        // The tree equals the last copy.
  INCOMPLETE,  // The tree has part of an update.
  DEMOTED,     // The tree is sealed (read-only) with its own contents.
};

enum class MirrorRequest { ADD, SYNC, DEMOTE, PROMOTE, PROMOTE_PLANNED, REMOVE };

enum class SourceKind {
  UNASKED,
  UNREACHED,
  WRITABLE,
  DEMOTED,
  EMPTY,   // A mirror without a complete copy.
  MIRROR,  // Any other mirror.
  // Only a demoted directory tells these apart:
  CONTAINED,  // The source is sealed, and has nothing that the directory lacks.
  UNRELATED,  // A mirror without a common snapshot. It may follow the directory indirectly.
};

enum class MirrorAction { ASK_SOURCE, REFUSE, SEAL, WAIT, UPDATE, UNSEAL, UPDATE_AND_UNSEAL };

struct MirrorTransition {
  MirrorAction action = MirrorAction::ASK_SOURCE;
  std::optional<MirrorState> next = {};
  // The state after a success. If it is not set, the state stays.

  int exitCode = 0;              // The exit code of a refusal.
  const char* remark = nullptr;  // Why the request is refused, or what may be missing.
};

MirrorState stateOf(const std::optional<MirrorInfo>& record);

MirrorTransition transitionOf(MirrorState state, MirrorRequest request,
                              SourceKind source = SourceKind::UNASKED);
// The action is ASK_SOURCE only if `source` is UNASKED.

MirrorTransition unlessRefused(MirrorTransition transition, const std::string& path);
// Returns `transition`, or throws as failCommand() does if it is a refusal.

}  // namespace dfs
