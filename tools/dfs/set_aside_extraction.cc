// Writes set-aside versions into a local directory: extractSetAside().

#include "common/base/unit_set.h"
#include "common/host/file_write.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/set_aside_versions.h"
#include "tools/transfer/remote.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

class ExtractedFile {
 public:
  explicit ExtractedFile(const std::filesystem::path& path) : path_(path) {
    std::error_code failure;
    std::filesystem::create_directories(path.parent_path(), failure);
    check(failure.value());
    int fd = open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    check(fd < 0 ? errno : 0);
    fd_ = kj::AutoCloseFd(fd);
  }

  void fill(uint64_t offset, Bytes data) { check(writeSparse(fd_, data, offset)); }
  void finish(uint64_t size) {
    check(ftruncate(fd_, static_cast<off_t>(size)) != 0 || fsync(fd_) != 0 ? errno : 0);
    std::cout << shown(path_) << "\n";
  }

 private:
  void check(int hostErrno) const {
    if (hostErrno != 0) failOnPath(path_, hostErrno);
  }

  const std::string path_;
  kj::AutoCloseFd fd_;
};

class Extraction {
 public:
  Extraction(const std::vector<std::string>& nameservers, bool blocksOnly)
      : blocksOnly_(blocksOnly),
        remote_(nameservers, {"", 0}, "dfs set-aside extract"),
        cluster_(nameservers, remote_.io()) {}

  void extract(const StoreVersions& of, const std::filesystem::path& directory) {
    std::map<std::string, Parts> files;
    Versions unplaced;
    for (auto& version : of.versions) {
      if (version.isRolledBack) continue;
      if (version.places.empty() || blocksOnly_) {
        unplaced.insert(&version);
        continue;
      }
      for (auto& place : version.places) {
        // Of two versions of one block, the later one goes into the file.
        auto& part = files[place.path][place.offset];
        if (part.version != nullptr) unplaced.insert(part.version);
        part = {&version, &place};
      }
    }
    for (auto& [path, parts] : files) {
      if (writeFile(of.store, path, parts, directory / "files" / path.substr(1), unplaced))
        continue;
      for (auto& entry : parts) unplaced.insert(entry.second.version);
    }
    for (const auto* version : unplaced) {
      auto name = blockFileName(*version);
      auto bytes = fetch(of.store, *version, name);
      if (!bytes) continue;
      ExtractedFile out(directory / "blocks" / name);
      out.fill(0, {bytes->data(), bytes->size()});
      out.finish(bytes->size());
    }
  }

  bool finish() {
    remote_.run(kj::READY_NOW);
    return isComplete_;
  }

 private:
  struct Part {
    const SetAsideVersion* version = nullptr;
    const VersionPlace* place = nullptr;
  };
  using Parts = std::map<uint64_t, Part>;  // by offset
  using Versions = std::set<const SetAsideVersion*>;

  void warn(const std::string& name, const std::string& what) {
    std::cerr << "dfs: " << shown(name) << ": " << what << "\n";
    isComplete_ = false;
  }

  std::optional<std::vector<kj::byte>> fetch(const NodeInfo& store, const SetAsideVersion& version,
                                             const std::string& name) {
    auto admin = cluster_.store(store).adminRequest().send().getAdmin();
    std::vector<kj::byte> bytes;
    for (;;) {
      auto request = admin.readSetAsideRequest();
      version.toWire(request.initVersion());
      request.setOffset(bytes.size());
      request.setBytes(kReadBytesMax);
      auto piece = cluster_.ask(request.send());
      if (piece.getErr() != Errno::OK) {
        warn(name, "a version on " + shown(store.name) + " is damaged, or was dropped meanwhile");
        return std::nullopt;
      }
      bytes.insert(bytes.end(), piece.getData().begin(), piece.getData().end());
      if (piece.getData().size() == kReadBytesMax && bytes.size() < kBlockBytes) continue;
      if (fromBitmap(piece.getLost()).any())
        warn(name,
             "parts of a version were unreadable on " + shown(store.name) + ", and are zeros");
      return bytes;
    }
  }

  bool writeFile(const NodeInfo& store, const std::string& path, const Parts& parts,
                 const std::filesystem::path& to, Versions& unplaced) {
    // False: the file cannot be opened, or has been replaced. Adds the versions that reach beyond their rows.
    auto& scope = remote_.io().waitScope;
    auto found = remote_.tree().find(path, LastLink::KEEP).wait(scope);
    if (!found.ok() || (*found)->ino != parts.begin()->second.place->ino) return false;
    auto size = (*found)->size;
    auto file = remote_.tree().open(kj::mv(*found), O_RDONLY).wait(scope);
    if (!file.ok()) return false;
    ExtractedFile out(to);
    uint64_t done = 0;
    for (const auto& [offset, part] : parts) {
      auto bytes = fetch(store, *part.version, path);
      if (!bytes) continue;
      auto count =
          std::min<uint64_t>({bytes->size(), part.place->end, size - std::min(size, offset)});
      if (count < bytes->size()) {
        std::cerr << shown(path) << ": its version at offset " << offset
                  << " is longer than the file is there now; all of it is in blocks/"
                  << blockFileName(*part.version) << "\n";
        unplaced.insert(part.version);
      }
      if (count == 0) continue;
      copy(*file, path, done, offset, out);
      out.fill(offset, {bytes->data(), count});
      done = offset + count;
    }
    copy(*file, path, done, size, out);
    out.finish(size);
    return true;
  }

  void copy(OpenFile& file, const std::string& path, uint64_t from, uint64_t to,
            ExtractedFile& out) {
    for (; from < to; from += kReadBytesMax) {
      auto bytes = static_cast<uint32_t>(std::min<uint64_t>(kReadBytesMax, to - from));
      auto got = remote_.answered(file.read(from, bytes)).wait(remote_.io().waitScope);
      if (got.ok()) {
        out.fill(from, *got);
      } else {
        warn(path, std::to_string(bytes) + " bytes from offset " + std::to_string(from) +
                       " are zeros: " + errorText(got.err()));
      }
    }
  }

  const bool blocksOnly_;
  Remote remote_;
  ClusterClient cluster_;
  bool isComplete_ = true;
};

}  // namespace

bool extractSetAside(const std::vector<std::string>& nameservers, const SetAsideSurvey& survey,
                     const std::string& directory, bool blocksOnly) {
  // It gets the data of all users.
  if (mkdir(directory.c_str(), 0700) != 0) {
    if (errno != EEXIST) failOnPath(directory, errno);
    failCommand(kExitFailed, directory + " exists: name a new directory, which only you may read");
  }
  Extraction extraction(nameservers, blocksOnly);
  std::set<std::string> names;
  for (auto& of : survey.stores) {
    auto name = of.store.name;
    if (name.find('/') != std::string::npos || name.starts_with('.') || !names.insert(name).second)
      name = toString(of.store.uuid).cStr();
    extraction.extract(of, std::filesystem::path(directory) / name);
  }
  return extraction.finish();
}

}  // namespace dfs
