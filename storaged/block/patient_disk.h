#pragma once
// A disk whose calls wait instead of failing when the process has run out of file descriptors,
// because that is no fault of the disk.
//
// Thread: the loop's. Owner: StoreParts.

#include "common/storage/forwarding_disk.h"

#include <kj/debug.h>
#include <kj/function.h>

#include <optional>

namespace dfs::block {

class PatientDisk final : public ForwardingDisk {
 public:
  PatientDisk(Env& host, kj::Function<void()> closeIdleFiles)
      : ForwardingDisk(host.disk), clock_(host.clock), closeIdleFiles_(kj::mv(closeIdleFiles)) {}
  KJ_DISALLOW_COPY(PatientDisk);

  bool wasShortRecently() { return shortAtMs_ && clock_.bootMs() < *shortAtMs_ + kRememberedMs; }

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    return ForwardingDisk::open(name, mode)
        .then([this, name = kj::str(name), mode](Outcome<kj::Own<DiskFile>> file) mutable
              -> kj::Promise<Outcome<kj::Own<DiskFile>>> {
          if (file.err() != Errno::OVERLOADED) return kj::mv(file);
          return relief().then([this, name = kj::mv(name), mode]() { return open(name, mode); });
        });
  }
  kj::Promise<Errno> syncDirectory(kj::StringPtr name) override {
    return ForwardingDisk::syncDirectory(name).then(
        [this, name = kj::str(name)](Errno err) mutable -> kj::Promise<Errno> {
          if (err != Errno::OVERLOADED) return err;
          return relief().then([this, name = kj::mv(name)]() { return syncDirectory(name); });
        });
  }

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
    return clock_.sleep(kRetryMs);
  }

  Clock& clock_;
  kj::Function<void()> closeIdleFiles_;
  std::optional<uint64_t> shortAtMs_;
};

}  // namespace dfs::block
