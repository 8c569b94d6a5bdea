#include "fuse-client/kernel/kernel_cache.h"

namespace dfs {

KernelCache::KernelCache(Clock& clock)
    : clock_(clock),
      directoryTimeouts_(clock, KernelTimeouts::kDirectoryMs),
      fileTimeouts_(clock, KernelTimeouts::kFileMs),
      names_(clock) {}

void KernelCache::connect(KernelCaches& kernel) {
  caches_ = kernel;
  auto end = [this, &kernel](InodeId ino) -> kj::Maybe<kj::Promise<bool>> {
    auto ending = kernel.endTimeout(ino);
    KJ_IF_MAYBE(asks, ending) {
      return asks->then([this, ino](bool known) { return known || !inodes_.inUse(ino); });
    }
    return nullptr;
  };
  directoryTimeouts_.endBy(kj::cp(end));
  fileTimeouts_.endBy(kj::cp(end));
  if (!kernel.endsNames()) return;
  names_.endBy([&kernel](InodeId directory, std::vector<std::string> names) {
    return kernel.endNames(directory, kj::mv(names));
  });
}

void KernelCache::connect(Callers& callers) {
  callers_ = callers;
  names_.seeThreadsBy([&callers](int32_t tid) -> kj::Maybe<uint64_t> {
    auto state = callers.thread(tid);
    KJ_IF_MAYBE(s, state) {
      if (s->runs) return s->ranNs;
    }
    return nullptr;
  });
}

kj::Promise<void> KernelCache::invalidateFile(InodeId ino) {
  fileTimeouts_.end(ino);
  return fileTimeouts_.ended();
}

void KernelCache::invalidateForOthers(InodeId ino) {
  directoryTimeouts_.endWithAcl(ino);
  fileTimeouts_.endWithAcl(ino);
}

void KernelCache::renewed(uint64_t rightEndsMs) {
  directoryTimeouts_.renewed(rightEndsMs);
  fileTimeouts_.renewed(rightEndsMs);
}

void KernelCache::mayHaveAcl(InodeId ino, bool isWatched) {
  auto kind = inodes_.kind(ino);
  if (kind != schema::Kind::NONE) timeouts(kind).mayHaveAcl(ino, isWatched);
}

bool KernelCache::forget(InodeId ino, uint64_t lookups) {
  auto kind = inodes_.kind(ino);
  if (!inodes_.forget(ino, lookups)) return false;
  if (ino != kRootInode) timeouts(kind).forget(ino);
  return true;
}

void KernelCache::invalidateAll() {
  directoryTimeouts_.endAll();
  fileTimeouts_.endAll();
  names_.dropAll();
}

void KernelCache::assumeUnknownTimeouts() {
  unknownUntilMs_ = clock_.bootMs() + std::max(KernelTimeouts::kFileMs, KernelNames::kLongMs) +
                    KernelNames::kOverMs;
}

kj::Promise<void> KernelCache::invalidated() {
  if (auto nowMs = clock_.bootMs(); nowMs < unknownUntilMs_) {
    auto expired = clock_.sleep(unknownUntilMs_ - nowMs);
    return expired.then([this]() { return invalidated(); });
  }
  return directoryTimeouts_.ended().then([this]() { return fileTimeouts_.ended(); }).then([this]() {
    return names_.over();
  });
}

}  // namespace dfs
