#include "fuse-client/paths/loss_check.h"

namespace dfs {
namespace {

bool hasData(const Attr& inode) {
  return inode.kind == schema::Kind::FILE && inode.size != 0;
}

}  // namespace

Task<Outcome<bool>> LossCheck::suspectsLoss() {
  if (suspectsLoss_) co_return *suspectsLoss_;
  auto turn = co_await asking_.alone();
  if (suspectsLoss_) co_return *suspectsLoss_;
  auto answer = co_await checks_.suspectsLoss();
  if (answer.ok()) suspectsLoss_ = *answer;
  co_return kj::mv(answer);
}

Task<Outcome<Integrity>> LossCheck::known(Attr inode) {
  if (!hasData(inode)) co_return Integrity::WHOLE;
  auto suspects = co_await suspectsLoss();
  if (!suspects.ok()) co_return suspects.err();
  bool mayBeRolledBack = history_.generation() != 0 && history_.origin(inode.ino) != inode.ino;
  if (!*suspects && !mayBeRolledBack) co_return Integrity::WHOLE;
  co_return co_await checks_.check(inode.ino, IntegrityChecks::Depth::KNOWN_LOSSES);
}

Task<Outcome<Integrity>> LossCheck::exact(Attr inode) {
  if (!hasData(inode)) co_return Integrity::WHOLE;
  co_return co_await checks_.check(inode.ino, IntegrityChecks::Depth::ASK_STORES);
}

Task<Outcome<CopyVerdict>> LossCheck::mayCopy(Attr source, bool replacesFile) {
  if (source.kind == schema::Kind::SYMLINK && source.uid == 0 &&
      source.size == kPlaceholderTarget.size()) {
    auto target = co_await vfs_.readlink(source.ino);
    if (target.err() == Errno::IO) co_return Errno::IO;
    if (target.ok() && *target == kPlaceholderTarget) co_return CopyVerdict{kDataLost};
  }
  auto asking = replacesFile ? exact(source) : known(source);
  auto integrity = co_await kj::mv(asking);
  if (integrity.err() == Errno::IO) co_return Errno::IO;
  // Any other error is that of opening or reading it too, and is reported then.
  if (!integrity.ok()) co_return CopyVerdict();
  if (*integrity == Integrity::ROLLED_BACK) co_return CopyVerdict{Errno::IO};
  if (*integrity == Integrity::LOST) co_return CopyVerdict{kDataLost};
  bool isRefused = *integrity == Integrity::UNAVAILABLE && replacesFile;
  co_return CopyVerdict{isRefused ? kDataUnavailable : Errno::OK};
}

}  // namespace dfs
