#include "tools/gateway/http/errors.h"

#include <cstring>

namespace dfs::gateway {

Refusal refusalOf(Errno err) {
  switch (err) {
    case Errno::NO_ENT:
    case Errno::NOT_DIR:
    case Errno::STALE:
      return {404, "there is no such file or directory"};
    case Errno::ACCESS:
    case Errno::PERM:
      return {403, "permission denied; ask the owner for access"};
    case Errno::RO_FS:
      return {403, "history is read-only; restore it or copy it"};
    case Errno::X_DEV:
      return {403, "a symbolic link on this path is absolute, or leads out of what you may see"};
    case Errno::REFUSED:
      return {403,
              "a symbolic link or another user's directory on this path could redirect the "
              "request; use the real path, or move that away"};
    case Errno::INVAL:
      return {403, "that cannot be done with this kind of file, or in this place"};
    case Errno::IS_DIR:
      return {405, "this is a directory; name a file in it"};
    case Errno::AGAIN:
      return {409, "the file changed while it was read; try again"};
    case Errno::CHANGED:
      return {412, "the file has just changed; fetch it again"};
    case Errno::NAME_TOO_LONG:
      return {414, "a name or a path is too long"};
    case Errno::TOO_LARGE:
      return {413, "the file is too large"};
    case Errno::NO_SPACE:
      return {507, "the cluster is full; remove something, or add a store"};
    case Errno::QUOTA:
      return {507, "this would exceed the directory's quota; delete files, or have it raised"};
    case Errno::NOT_SUP:
      return {501, "the cluster does not support this; see `dfs upgrade status`"};
    case Errno::CORRUPT:
      return {409, "the data of this file is lost, so nothing was replaced by it"};
    case Errno::NO_BLOCK:
      return {503, "the data of this file is on a store that is down; try again later"};
    case Errno::IO:
      return {503,
              "the cluster does not answer, or cannot reach the data; try again. `dfs status` says "
              "what is wrong"};
    default:
      return {409, strerror(toHost(err))};
  }
}

Refusal refusalFor(const kj::Exception& failure) {
  if (auto refusal = refusalIn(failure)) return *refusal;
  KJ_LOG(ERROR, "a request failed", failure);
  if (failure.getType() != kj::Exception::Type::FAILED) return refusalOf(errnoOf(failure));
  return {500, "the gateway has failed; its log says more"};
}

void refuse(Errno err) {
  auto refusal = refusalOf(err);
  refuse(refusal.status, refusal.sentence);
}

}  // namespace dfs::gateway
