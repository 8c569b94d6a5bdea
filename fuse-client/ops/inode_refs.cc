#include "fuse-client/ops/inode_refs.h"

namespace dfs {

InodeRefs::InodeRefs(Env& env, Session& session, KernelCache& kernel,
                     DirectoryLeases& directoryLeases, BlockIdCache& blockIds, Accesses& accesses,
                     FileTable& files, kj::TaskSet& tasks)
    : env_(env),
      session_(session),
      kernel_(kernel),
      directoryLeases_(directoryLeases),
      blockIds_(blockIds),
      accesses_(accesses),
      files_(files),
      tasks_(tasks) {}

InodeRefs::Counted::Counted(InodeRefs& refs, const Attr& attr) : refs_(refs), ino_(attr.ino) {
  auto& kernel = refs.kernel_;
  if (!kernel.inodes().inUse(attr.ino))
    kernel.timeouts(attr.kind).hasOnly(attr.ino, attr.mode, attr.uid, attr.gid);
  kernel.inodes().count(attr.ino, attr.kind, attr.blockBytes);
}

void InodeRefs::forget(InodeId ino, uint64_t lookups) {
  KJ_IF_MAYBE(file, files_.findActive(ino)) {
    KJ_IF_MAYBE(name, kernel_.inodes().nameOf(ino)) {
      if (file->dirty()) file->setLastName(*name);
    }
  }
  bool mayLeakHandles = kernel_.inodes().mayBeOvercounted(ino);
  if (kernel_.forget(ino, lookups)) {
    if (mayLeakHandles) files_.closeAll(ino);  // the kernel never heard of them (U6)
    accesses_.forget(ino);
    files_.forgotten(ino);
  }
  if (kernel_.inodes().inUse(ino) || !kernel_.inodes().unpin(ino) || files_.closing()) return;
  unpins_.insert(ino);
  if (unpinning_) return;
  unpinning_ = true;
  tasks_.add(sendUnpins());
}

std::vector<InodeId> InodeRefs::stillUsed(const std::vector<InodeId>& inos) {
  std::vector<InodeId> used;
  std::vector<BlockId> unpublished;
  for (auto ino : inos) {
    bool mine = kernel_.inodes().inUse(ino);
    KJ_IF_MAYBE(file, files_.find(ino)) {
      bool working = file->isOpen() || file->lease().busy() || file->recovering() ||
                     !file->publishing().idle() || !file->io().idle();
      mine = mine || working;
      // Removed, closed and forgotten: the lease alone would keep its space. Nobody can ask for what was not published; the
      // name server takes the lease with this answer.
      if (!mine && file->held()) {
        for (auto block : file->contents().unpublishedBlocks()) unpublished.push_back(block);
        file->lease().giveUp(file->leaseSequence());
        files_.dropLease(*file);
      }
    }
    if (!mine) {
      directoryLeases_.removed(ino);
      continue;
    }
    kernel_.inodes().pin(ino);
    unpins_.erase(ino);
    used.push_back(ino);
    // Another mount has removed it. The kernel would keep it for as long as it has memory, and so its space.
    KJ_IF_MAYBE(kernel, kernel_.caches()) {
      for (const auto& [directory, name] : kernel_.inodes().takeNames(ino))
        tasks_.add(kernel->dropName(directory, name));
    }
  }
  blockIds_.discard(kj::mv(unpublished));
  return used;
}

void InodeRefs::releasePins() {
  for (auto ino : std::set(kernel_.inodes().pinned())) {
    if (kernel_.inodes().mayBeOvercounted(ino)) forgetIfEvicted(ino);
    forget(ino, 0);
  }
}

void InodeRefs::forgetIfEvicted(InodeId ino) {
  // A lookup whose reply died with its process would keep a removed file for ever.
  KJ_IF_MAYBE(kernel, kernel_.caches()) {
    KJ_IF_MAYBE(isKnown, kernel->endTimeout(ino)) {
      tasks_.add(isKnown->then([this, ino](bool known) {
        if (!known) forget(ino, UINT64_MAX);
      }));
    }
  }
}

void InodeRefs::sessionEnded() {
  kernel_.inodes().sessionEnded();
  unpins_.clear();
}

Task<void> InodeRefs::sendUnpins() {
  KJ_DEFER(unpinning_ = false);
  while (!unpins_.empty()) {
    co_await env_.clock.sleep(50);
    std::vector<InodeId> inos;
    for (auto i = unpins_.begin(); i != unpins_.end() && inos.size() < kClaimsPerCallMax;) {
      inos.push_back(*i);  // also if it is in use again: the name server asks before it frees one
      i = unpins_.erase(i);
    }
    if (inos.empty()) continue;
    // An error would mean that the session is over, and its pins with it.
    co_await session_.ask<schema::Session::UnpinResults>([&inos](schema::Session::Client& session) {
      auto request = session.unpinRequest();
      auto list = request.initInos(inos.size());
      for (size_t i = 0; i < inos.size(); ++i) list.set(i, inos[i].value);
      return request;
    });
  }
}

}  // namespace dfs
