#include "tools/rescue/untouched_directory.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/storage/lmdb_kv.h"

#include <fcntl.h>
#include <kj/io.h>
#include <kj/vector.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <map>
#include <memory>
#include <utility>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kPageBytes = 4096;
constexpr uint64_t kPretendedBytes = uint64_t(256) << 20;
// Of the disk: the logs that a start prepares are small then.

struct Contents {
  std::string path;         // of the file below; empty: there is none
  uint64_t belowBytes = 0;  // of it that still count
  uint64_t size = 0;
  std::map<uint64_t, std::vector<kj::byte>> pages = {};  // written here, by offset
};

class UntouchedFile final : public DiskFile {
 public:
  explicit UntouchedFile(std::shared_ptr<Contents> contents) : c_(kj::mv(contents)) {}

  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    return readNow(offset, into);
  }

  Outcome<size_t> readNow(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    size_t bytes = std::min<uint64_t>(into.size(), c_->size - std::min(c_->size, offset));
    if (!readBelow(offset, into.slice(0, bytes))) return Outcome<size_t>(Errno::IO);
    for (auto page = c_->pages.lower_bound(offset - offset % kPageBytes);
         page != c_->pages.end() && page->first < offset + bytes; ++page) {
      auto from = std::max(offset, page->first),
           to = std::min(offset + bytes, page->first + kPageBytes);
      memcpy(into.begin() + (from - offset), page->second.data() + (from - page->first), to - from);
    }
    return Outcome<size_t>(bytes);
  }

  kj::Promise<Errno> write(uint64_t offset, Bytes data) override {
    auto end = offset + data.size();
    for (auto at = offset; at < end; at += kPageBytes - at % kPageBytes) {
      auto start = at - at % kPageBytes;
      auto [page, fresh] = c_->pages.try_emplace(start, kPageBytes);
      if (fresh)
        readBelow(start, kj::arrayPtr(page->second.data(),
                                      kPageBytes));  // what cannot be read fails its sum later
      memcpy(page->second.data() + (at - start), data.begin() + (at - offset),
             std::min(end, start + kPageBytes) - at);
    }
    return allocate(offset, data.size());
  }

  kj::Promise<Errno> truncate(uint64_t bytes) override {
    c_->size = bytes;
    c_->belowBytes = std::min(c_->belowBytes, bytes);
    c_->pages.erase(c_->pages.lower_bound(bytes), c_->pages.end());
    auto last = c_->pages.find(bytes - bytes % kPageBytes);
    if (last != c_->pages.end())
      std::fill(last->second.begin() + bytes % kPageBytes, last->second.end(), 0);
    return Errno::OK;
  }

  kj::Promise<Errno> allocate(uint64_t offset, uint64_t bytes) override {
    c_->size = std::max(c_->size, offset + bytes);
    return Errno::OK;
  }
  kj::Promise<Errno> sync() override { return Errno::OK; }
  kj::Promise<Errno> punch(uint64_t, uint64_t) override { return Errno::NOT_SUP; }
  uint64_t size() override { return c_->size; }

 private:
  bool readBelow(uint64_t offset, kj::ArrayPtr<kj::byte> into) {
    // Opened for each read: the segments of all stores are more than a process may keep open.
    size_t bytes =
        std::min<uint64_t>(into.size(), c_->belowBytes - std::min(c_->belowBytes, offset));
    std::fill(into.begin() + bytes, into.end(), 0);
    if (bytes == 0) return true;
    kj::AutoCloseFd file(open(c_->path.c_str(), O_RDONLY | O_CLOEXEC));
    return pread(file, into.begin(), bytes, static_cast<off_t>(offset)) ==
           static_cast<ssize_t>(bytes);
  }

  std::shared_ptr<Contents> c_;
};

class NoMemory final : public SinceCell {
  // As after a power cut: nothing counts that is not found with its sum.
 public:
  uint64_t since() override { return 0; }
  uint64_t sequence() override { return 0; }
  void reset(uint64_t) override {}
  void setSequence(uint64_t) override {}
  Synced synced() override { return {}; }
  void setSynced(Synced) override {}
  void forget() override {}
};

class UntouchedDisk final : public Disk {
 public:
  explicit UntouchedDisk(const std::string& path)
      : root_(path), lock_(::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    if (lock_.get() < 0) failOnPath(path, errno);
    if (flock(lock_, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      failCommand(kExitFailed, "a daemon is running in " + path + ": stop it first");
    }
  }

  kj::Promise<Outcome<kj::Own<DiskFile>>> open(kj::StringPtr name, OpenMode mode) override {
    using Opened = Outcome<kj::Own<DiskFile>>;
    auto& contents = find(name);
    if (contents == nullptr && mode == OpenMode::MUST_EXIST) return Opened(Errno::NO_ENT);
    if (contents != nullptr && mode == OpenMode::CREATE_NEW) return Opened(Errno::EXIST);
    if (contents == nullptr) contents = std::make_shared<Contents>();
    return Opened(kj::Own<DiskFile>(kj::heap<UntouchedFile>(contents)));
  }

  kj::Promise<Outcome<kj::Array<kj::String>>> list(kj::StringPtr directory) override {
    fs::path within = directory.cStr();
    std::error_code error;
    for (fs::directory_iterator at(root_ / within, error), end; !error && at != end;
         at.increment(error))
      find((within / at->path().filename()).c_str());
    if (error && error != std::errc::no_such_file_or_directory)
      return Outcome<kj::Array<kj::String>>(fromHost(error.value()));
    kj::Vector<kj::String> names;
    for (auto& [name, contents] : files_) {
      if (contents != nullptr && name.parent_path() == within)
        names.add(kj::str(name.filename().c_str()));
    }
    return Outcome<kj::Array<kj::String>>(names.releaseAsArray());
  }

  kj::Promise<Errno> remove(kj::StringPtr name) override {
    return std::exchange(find(name), nullptr) ? Errno::OK : Errno::NO_ENT;
  }
  kj::Promise<Errno> rename(kj::StringPtr from, kj::StringPtr to) override {
    if (find(from) == nullptr) return Errno::NO_ENT;
    find(to) = std::exchange(find(from), nullptr);
    return Errno::OK;
  }
  kj::Promise<Errno> makeDirectory(kj::StringPtr) override { return Errno::OK; }
  kj::Promise<Errno> syncDirectory(kj::StringPtr) override { return Errno::OK; }
  Outcome<SpaceInfo> space() override { return SpaceInfo{kPretendedBytes, kPretendedBytes}; }
  kj::Promise<kj::Own<Kv>> openKv(kj::StringPtr directory) override {
    return kj::evalNow([&]() { return readLmdbKv((root_ / directory.cStr()).c_str()); });
  }
  kj::Own<SinceCell> sinceCell(const Uuid&) override { return kj::heap<NoMemory>(); }

 private:
  std::shared_ptr<Contents>& find(kj::StringPtr name) {
    auto [known, fresh] = files_.try_emplace(name.cStr());
    auto path = root_ / name.cStr();
    if (fresh && fs::exists(path)) {
      auto size = fs::is_regular_file(path) ? fs::file_size(path) : 0;
      known->second = std::make_shared<Contents>(Contents{path, size, size});
    }
    return known->second;
  }

  const fs::path root_;
  const kj::AutoCloseFd lock_;
  std::map<fs::path, std::shared_ptr<Contents>> files_;  // that were asked for; null: there is none
};

}  // namespace

UntouchedDirectory::UntouchedDirectory(Env& host, const std::string& path)
    : path_(path),
      disk_(kj::heap<UntouchedDisk>(path)),
      env_{host.clock, host.random, host.network, *disk_} {}

bool UntouchedDirectory::has(const char* name) const {
  return fs::exists(fs::path(path_) / name);
}

}  // namespace dfs
