#include "tools/bench/workloads.h"

#include "common/base/aligned_bytes.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/deferred_signals.h"
#include "common/text/size_text.h"

#include <fcntl.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <iostream>
#include <random>

namespace dfs {
namespace {

constexpr size_t kSmallBytes = 4096;
constexpr size_t kLargeBytes = size_t(1) << 20;
constexpr uint64_t kLargeWritesMax = 1024;
constexpr uint64_t kSmallFilesMax = 20'000;
constexpr uint64_t kFreeShare = 4;  // each kind of file takes at most a quarter of what is free
constexpr uint64_t kBenchBytesMin = 64 * kLargeBytes;

void check(bool succeeded, const std::string& path) {
  if (!succeeded) failOnPath(path, errno);
}

class BenchFile {
 public:
  BenchFile(std::string path, int flags)
      : path_(kj::mv(path)), fd_(open(path_.c_str(), flags | O_CLOEXEC, 0600)) {
    check(fd_.get() >= 0, path_);
  }

  void write(kj::ArrayPtr<const kj::byte> data, uint64_t offset) {
    errno = ENOSPC;  // of a short one
    auto written = pwrite(fd_, data.begin(), data.size(), static_cast<off_t>(offset));
    check(written == static_cast<ssize_t>(data.size()), path_);
  }
  void read(kj::ArrayPtr<kj::byte> into, uint64_t offset) {
    errno = EIO;  // of a short one
    auto got = pread(fd_, into.begin(), into.size(), static_cast<off_t>(offset));
    check(got == static_cast<ssize_t>(into.size()), path_);
  }
  void sync() { check(fsync(fd_) == 0, path_); }
  void dropCache() { posix_fadvise(fd_, 0, 0, POSIX_FADV_DONTNEED); }
  void disableReadAhead() { posix_fadvise(fd_, 0, 0, POSIX_FADV_RANDOM); }

 private:
  const std::string path_;
  kj::AutoCloseFd fd_;
};

class BenchRun {
 public:
  using Report = std::function<void(const BenchResult&)>;

  BenchRun(std::string directory, double seconds, uint64_t freeBytes, const Report& report)
      : directory_(kj::mv(directory)),
        limit_(seconds),
        roomBytes_(freeBytes / kFreeShare),
        report_(report) {
    std::ranges::generate(buffer_, [this]() { return static_cast<kj::byte>(random_()); });
  }

  void largeFile() {
    BenchFile file(directory_ + "/large", O_RDWR | O_CREAT | O_EXCL);
    auto sync = [&]() { file.sync(); };
    auto pieces = measure(
        {"write", "write, 1 MiB at a time", 0, "MiB/s"},
        std::min(kLargeWritesMax, roomBytes_ / kLargeBytes),
        [&](uint64_t i) { file.write(buffer_, i * kLargeBytes); }, sync);
    file.dropCache();
    measure({"read", "read, 1 MiB at a time", 0, "MiB/s"}, pieces,
            [&](uint64_t i) { file.read(buffer_, i * kLargeBytes); });

    // No page twice, or the kernel's cache would answer.
    std::vector<uint64_t> offsets(pieces * kLargeBytes / kSmallBytes);
    for (size_t i = 0; i < offsets.size(); ++i) offsets[i] = i * kSmallBytes;
    std::ranges::shuffle(offsets, random_);
    file.dropCache();
    file.disableReadAhead();
    measure({"randomRead", "random read, 4 KiB", 0, "ops/s"}, offsets.size(),
            [&](uint64_t i) { file.read(small(), offsets[i]); });
    measure(
        {"randomWrite", "random write, 4 KiB", 0, "ops/s"}, offsets.size(),
        [&](uint64_t i) { file.write(small(), offsets[i]); }, sync);
  }

  void log() {
    BenchFile file(directory_ + "/log", O_WRONLY | O_CREAT | O_EXCL);
    measure({"syncedAppend", "append 4 KiB and fsync", 0, "ops/s"}, smallCountMax(),
            [&](uint64_t i) {
              file.write(small(), i * kSmallBytes);
              file.sync();
            });
  }

  void smallFiles() {
    auto path = [this](uint64_t i) { return directory_ + "/" + std::to_string(i); };
    auto syncNames = [this]() { BenchFile(directory_, O_RDONLY | O_DIRECTORY).sync(); };
    auto create = [&](uint64_t i) {
      BenchFile(path(i), O_WRONLY | O_CREAT | O_EXCL).write(small(), 0);
    };
    auto files = measure({"create", "create files of 4 KiB", 0, "files/s"}, smallCountMax(), create,
                         syncNames);
    measure({"stat", "stat", 0, "files/s"}, files, [&](uint64_t i) {
      struct stat attributes {};
      check(stat(path(i).c_str(), &attributes) == 0, path(i));
    });
    auto rename = [&](uint64_t i) {
      check(::rename(path(i).c_str(), (path(i) + "r").c_str()) == 0, path(i));
    };
    files = measure({"rename", "rename", 0, "files/s"}, files, rename, syncNames);
    auto remove = [&](uint64_t i) { check(unlink((path(i) + "r").c_str()) == 0, path(i) + "r"); };
    measure({"remove", "remove", 0, "files/s"}, files, remove, syncNames);
  }

 private:
  kj::ArrayPtr<kj::byte> small() { return buffer_.slice(0, kSmallBytes); }
  uint64_t smallCountMax() const { return std::min(kSmallFilesMax, roomBytes_ / kSmallBytes); }

  uint64_t measure(BenchResult result, uint64_t countMax, const std::function<void(uint64_t)>& step,
                   const std::function<void()>& finish = nullptr) {
    // Returns the number of steps. Each is one of the result's unit.
    using Steady = std::chrono::steady_clock;
    auto began = Steady::now();
    uint64_t count = 0;
    do {
      throwIfInterrupted();
      step(count);
    } while (++count < countMax && Steady::now() - began < limit_);
    if (finish) finish();
    result.rate =
        static_cast<double>(count) / std::chrono::duration<double>(Steady::now() - began).count();
    report_(result);
    return count;
  }

  const std::string directory_;
  const std::chrono::duration<double> limit_;
  const uint64_t roomBytes_;
  const Report& report_;
  std::mt19937_64 random_{std::random_device()()};
  kj::Array<kj::byte> buffer_ = alignedBytes(kLargeBytes);
};

void removeBenchDirectory(const std::string& directory) {
  std::error_code error;
  std::filesystem::remove_all(directory, error);
  if (error) std::cerr << "dfs: remove " << directory << " yourself: " << error.message() << "\n";
}

}  // namespace

void runBenchWorkloads(const BenchOptions& options,
                       const std::function<void(const BenchResult&)>& report) {
  struct statvfs space {};
  check(statvfs(options.directory.c_str(), &space) == 0, options.directory);
  uint64_t freeBytes = uint64_t(space.f_bavail) * space.f_frsize;
  if (freeBytes < kBenchBytesMin) {
    failCommand(kExitFailed, options.directory + " has less than " + sizeText(kBenchBytesMin) +
                                 " free; make room first");
  }
  DeferredSignals deferred;
  auto directory = options.directory + "/dfs-bench-XXXXXX";
  check(mkdtemp(directory.data()) != nullptr, options.directory);
  KJ_DEFER(removeBenchDirectory(directory));
  BenchRun run(directory, options.seconds, freeBytes, report);
  run.largeFile();
  run.log();
  run.smallFiles();
}

}  // namespace dfs
