#pragma once
// A disk whose calls wait when the process has run out of descriptors, instead of failing: that is no fault of the disk.
//
// Thread: the loop's. Owner: StoreParts.

#include "common/base/env.h"

#include <kj/debug.h>
#include <kj/function.h>

#include <optional>

namespace dfs::block {

class PatientDisk final : public Disk {
 public:
  PatientDisk(Env& host, kj::Function<void()> closeIdleFiles)
      : clock_(host.clock), disk_(host.disk), closeIdleFiles_(kj::mv(closeIdleFiles)) {}
  KJ_DISALLOW_COPY(PatientDisk);

  bool wasShortRecently() { return shortAtMs_ && clock_.bootMs() < *shortAtMs_ + kRememberedMs; }

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    return disk_.open(name, mode)
        .then([this, name = kj::str(name), mode](Outcome<kj::Own<DiskFile>> file) mutable
              -> kj::Promise<Outcome<kj::Own<DiskFile>>> {
          if (file.err() != Errno::OVERLOADED) return kj::mv(file);
          return relief().then([this, name = kj::mv(name), mode]() { return open(name, mode); });
        });
  }
  kj::Promise<Errno> syncDirectory(kj::StringPtr name) override {
    return disk_.syncDirectory(name).then(
        [this, name = kj::str(name)](Errno err) mutable -> kj::Promise<Errno> {
          if (err != Errno::OVERLOADED) return err;
          return relief().then([this, name = kj::mv(name)]() { return syncDirectory(name); });
        });
  }

  size_t openFilesMax() override { return disk_.openFilesMax(); }
  bool freesWholeExtentsOnly() override { return disk_.freesWholeExtentsOnly(); }
  kj::Promise<Errno> makeDirectory(kj::StringPtr name) override {
    return disk_.makeDirectory(name);
  }
  kj::Promise<Outcome<kj::Array<kj::String>>> list(kj::StringPtr directory) override {
    return disk_.list(directory);
  }
  kj::Promise<Errno> remove(kj::StringPtr name) override { return disk_.remove(name); }
  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    return disk_.rename(from, to);
  }
  Outcome<SpaceInfo> space() override { return disk_.space(); }
  Outcome<SpaceInfo> spaceElsewhere(kj::StringPtr directory) override {
    return disk_.spaceElsewhere(directory);
  }
  kj::Promise<kj::Own<Kv>> openKv(kj::StringPtr directory) override {
    return disk_.openKv(directory);
  }
  kj::Promise<Errno> removeKv(kj::StringPtr directory) override {
    return disk_.removeKv(directory);
  }
  kj::Own<SinceCell> sinceCell(const Uuid& store) override { return disk_.sinceCell(store); }

 private:
  static constexpr uint64_t kRememberedMs = 60'000;
  static constexpr uint64_t kRetryMs = 20;

  kj::Promise<void> relief() {
    if (!wasShortRecently())
      KJ_LOG(WARNING,
             "this store is out of file descriptors, and closes idle files: raise its limit "
             "(ulimit -n, LimitNOFILE)");
    shortAtMs_ = clock_.bootMs();
    closeIdleFiles_();
    return clock_.timer().afterDelay(kRetryMs * kj::MILLISECONDS);
  }

  Clock& clock_;
  Disk& disk_;
  kj::Function<void()> closeIdleFiles_;
  std::optional<uint64_t> shortAtMs_;
};

}  // namespace dfs::block
