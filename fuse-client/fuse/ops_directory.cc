#include "fuse-client/fuse/ops.h"
#include "fuse-client/vfs/past.h"

#include <algorithm>
#include <vector>

namespace dfs {
namespace {

constexpr uint32_t kEntryBytesLeast = 32;  // of one in a listing without attributes
constexpr uint32_t kPlusBytesLeast = 160;  // with them

}  // namespace

Task<void> FuseOps::opendir(Request& r, InodeId ino, fuse_file_info fi) {
  if (vfs_.dependsOnCaller(ino)) {
    auto err = co_await vfs_.past().userView().mayList(ino, callerOf(r));
    if (err != Errno::OK) {
      r.error(err);
      co_return;
    }
  }
  auto opened = co_await vfs_.opendir(ino);
  if (!opened.ok()) {
    r.error(opened.err());
    co_return;
  }
  fi.fh = *opened;
  if (!r.opened(fi)) vfs_.releasedir(*opened);
}

Task<void> FuseOps::readdir(Request& r, fuse_ino_t node, DirHandle handle, uint64_t cookie,
                            size_t bytes, bool plus) {
  uint32_t most = static_cast<uint32_t>(bytes / (plus ? kPlusBytesLeast : kEntryBytesLeast)) + 1;
  most = std::min(most, kDirEntriesPerAnswerMax);
  if (plus && cookie != 0) nameListings_.usedAttributes(node);
  bool attrs = plus && !nameListings_.contains(node);
  auto listing = vfs_.dependsOnCaller(inode(node))
                     ? vfs_.past().userView().readdir(inode(node), cookie, most, attrs, callerOf(r))
                     : vfs_.readdir(inode(node), handle, cookie, most, attrs);
  auto listed = co_await kj::mv(listing);
  if (!listed.ok()) {
    r.error(listed.err());
    co_return;
  }
  if (!plus && !listed->empty()) nameListings_.listedNames(node);
  auto buffer = kj::heapArray<char>(bytes);
  size_t used = 0;
  bool full = false;
  std::vector<std::pair<InodeId, fuse_entry_param>> given;  // a lookup of each
  for (auto& entry : *listed) {
    fuse_entry_param e{};
    auto add = [&](char* at, size_t room) {
      auto next = static_cast<off_t>(entry.cookie);
      return plus ? fuse_add_direntry_plus(r.raw(), at, room, entry.name.c_str(), &e, next)
                  : fuse_add_direntry(r.raw(), at, room, entry.name.c_str(), &e.attr, next);
    };
    bool counted = entry.attr != nullptr && entry.name != "." && entry.name != "..";
    // The size comes first: asking for a timeout records that the kernel has been told (V5).
    full = full || add(nullptr, 0) > bytes - used;
    if (full) {
      if (counted) vfs_.forget(entry.ino, 1);
      continue;
    }
    // Without an inode number the kernel takes the entry as a name only.
    e.attr.st_ino = entry.shownIno != 0 ? entry.shownIno : entry.ino.value;
    e.attr.st_mode = typeBits(entry.kind);
    bool directory = counted && entry.kind == schema::Kind::DIRECTORY;
    if (counted) {
      auto& attr = KJ_ASSERT_NONNULL(entry.attr);
      auto child = directory ? places_.nodeAt(entry.ino, {node, entry.name}) : entry.ino.value;
      auto timeout = timeoutSec(child, attr);
      e = toEntry(attr);
      e.ino = child;
      e.attr_timeout = timeout;
      e.entry_timeout = nameTimeoutSec(node, entry.name, entry.ino);
      given.push_back({entry.ino, e});
    }
    used += add(buffer.begin() + used, bytes - used);
    if (vfs_.isSnapName(entry.name)) vfs_.past().userView().listedSnap(inode(node), callerOf(r));
    if (directory) places_.told(e.ino, {node, entry.name});
  }
  auto tid = r.context().pid;
  bool taken = r.listed(buffer.slice(0, used));
  for (auto& [ino, entry] : given) {
    noteTimeouts(tid, entry, ino);
    if (!taken) forget(entry.ino, 1);
  }
}

}  // namespace dfs
