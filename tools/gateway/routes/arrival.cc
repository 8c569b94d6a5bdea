#include "tools/gateway/routes/arrival.h"

#include "fuse-client/paths/new_file.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/routes/guard.h"
#include "tools/gateway/routes/usage.h"

namespace dfs::gateway {
namespace {

constexpr unsigned kCommitTries = 8;

std::optional<Time> mtimeOf(const Call& call) {
  auto text = call.field("x-oc-mtime");
  if (text.empty()) return {};
  bool negative = text.starts_with('-');
  text.remove_prefix(negative ? 1 : 0);
  auto seconds = parseNumber(takeUntil(text, '.'));
  if (!seconds || *seconds > kEndOf9999) refuse(400, "X-OC-Mtime must be seconds since 1970");
  return Time{static_cast<int64_t>(*seconds) * (negative ? -1 : 1), 0};
}

Task<void> checkWrite(Call& call, Names names, Spot spot) {
  auto read = co_await asRead(call, names, spot);
  if (read.inode && !read.inode->isFile())
    refuse(read.inode->isDirectory() ? Errno::IS_DIR : Errno::INVAL);
  co_await checkConditions(call, names, read);
  co_await checkDavLocks(call, names, spot.inode ? Change::CONTENTS : Change::NAME);
}

Task<void> annotate(Call& call, OpenFile& file, const Annotation& annotation) {
  if (!annotation.valueFor) co_return;
  auto& vfs = call.tree.vfs();
  auto attr = co_await must(vfs.getattr(file.inode()->ino));
  co_await must(vfs.setxattr(attr.ino, annotation.name, copyOf(annotation.valueFor(attr)),
                             Vfs::Replace::EITHER, Caller()));
}

}  // namespace

Task<Spot> asRead(Call& call, Names names, Spot spot) {
  if (!spot.inode || !spot.inode->isSymlink()) co_return spot;
  auto found = co_await call.tree.find(pathOf(names));
  if (found.err() == Errno::IO) refuse(Errno::IO);
  spot.inode = found.ok() ? std::optional(*found) : std::nullopt;
  co_return spot;
}

Task<OpenFile> admit(Call& call, Names names, uint64_t bytes) {
  mtimeOf(call);
  auto spot = co_await call.place(names, call.uploadedLink);
  co_await checkWrite(call, kj::mv(names), spot);
  auto file = co_await must(beginFile(call.tree, spot));
  if (bytes > kSmallPieceBytes) {  // a smaller body is not worth the RPC
    auto quota = co_await quotaOver(call, spot.directory->ino);
    Usage needed{bytes, 0};
    if (quota) co_await checkRoom(call, *quota, needed);
  }
  co_return kj::mv(file);
}

Task<OpenFile> admitCopy(Call& call, Names names, OpenFile& file, uint64_t bytes) {
  auto copy = co_await admit(call, kj::mv(names), bytes);
  auto err = co_await copyBytes(call.tree.vfs(), file, 0, bytes, copy, 0);
  if (err == kFileChanged) refuse(410, "this upload was truncated; start it again");
  if (err != Errno::OK) refuse(err);
  co_return kj::mv(copy);
}

Task<Arrived> commit(Call& call, Names names, OpenFile& written, Annotation annotation) {
  co_await call.confirmLogin();
  co_await annotate(call, written, annotation);
  std::optional<OpenFile> copy;
  for (unsigned tries = 0; tries < kCommitTries; ++tries) {
    auto& file = copy ? *copy : written;
    auto spot = co_await call.place(names, call.uploadedLink);
    std::optional<Turn> turn;
    if (spot.inode) {
      // A long sync must not hold the turn; a short one is not worth doing twice.
      bool large = call.request.length.value_or(kFileBytesMax) > kLargePieceBytes;
      if (large) co_await must(file.sync());
      auto taken = co_await call.turn({subjectOf(spot)});
      turn.emplace(kj::mv(taken));
      spot = co_await call.again(spot);
      co_await checkProgramLocks(call, spot);
    }
    co_await checkWrite(call, names, spot);
    spot.expecting = expectedOfTarget(call);
    Finishing how{spot.inode ? IfTaken::OVERWRITE : IfTaken::REFUSE, mtimeOf(call)};
    how.ownAttribute = annotation.name;
    auto named = co_await finishFile(call.tree, file, spot, how);
    if (named.err() == Errno::X_DEV) {  // another storage policy applies there by now
      turn.reset();
      auto attr = co_await must(call.tree.vfs().getattr(file.inode()->ino));
      auto fresh = co_await admitCopy(call, names, file, attr.size);
      copy.emplace(kj::mv(fresh));
      co_await annotate(call, *copy, annotation);
    } else if (named.err() != Errno::EXIST) {
      co_return Arrived{must(kj::mv(named)), spot.inode.has_value()};
    }
  }
  refuse(409, "others keep making and removing this name; try again");
}

}  // namespace dfs::gateway
