#include "common/host/mount_note.h"

#include "common/host/key_directory.h"
#include "common/host/launch.h"
#include "common/host/mount_answers.h"
#include "common/host/whole_file.h"
#include "common/text/name_text.h"

#include <fcntl.h>
#include <kj/exception.h>
#include <kj/io.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>
#include <nlohmann/json.hpp>

#include <cstdio>
#include <filesystem>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr size_t kNoteBytesMax = 64 << 10;
constexpr uint32_t kAskMountMs = 2'000;
constexpr const char* kUnconfirmed = "unconfirmed";
constexpr const char* kInstance = "instance";

std::string directoryOfUser(uint32_t uid) {
  return uid == 0 ? "/run/dfs/mounts" : "/tmp/dfs-mounts-" + std::to_string(uid);
}

std::string ownDirectory() {
  return directoryOfUser(geteuid());
}

std::string fileOf(const std::string& directory, uint64_t device) {
  return directory + "/" + std::to_string(device) + ".json";
}

bool isTrusted(const std::string& directory, uint32_t uid = geteuid()) {
  // Anybody may make a directory below /tmp; what another user writes there names no cluster of ours.
  struct stat st {};
  return lstat(directory.c_str(), &st) == 0 && S_ISDIR(st.st_mode) &&
         (st.st_uid == uid || st.st_uid == 0) && (st.st_mode & 022) == 0;
}

kj::AutoCloseFd openNote(const std::string& path, int mode) {
  // Root opens those of other users too: follow no link, wait for no FIFO.
  return kj::AutoCloseFd(open(path.c_str(), mode | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
}

nlohmann::json readNote(int file) {
  std::string text(kNoteBytesMax, 0);
  text.resize(std::max<ssize_t>(0, pread(file, text.data(), text.size(), 0)));
  return parsed(text);
}

kj::Maybe<MountNote> noteIn(const nlohmann::json& json, uint64_t device) {
  if (!json.is_object()) return nullptr;
  auto place = json.find("path"), pid = json.find("pid"), names = json.find("nameservers");
  if (place == json.end() || !place->is_string()) return nullptr;
  if (pid == json.end() || !pid->is_number_integer()) return nullptr;
  if (names == json.end() || !names->is_array()) return nullptr;
  MountNote note;
  note.device = device;
  auto born = json.find("born");
  if (born != json.end() && born->is_number_unsigned()) note.born = born->get<uint64_t>();
  note.path = place->get<std::string>();
  note.pid = pid->get<int32_t>();
  for (auto& name : *names) {
    if (!name.is_string()) return nullptr;
    note.nameservers.push_back(name.get<std::string>());
  }
  auto subdir = json.find("subdir");
  if (subdir != json.end() && subdir->is_string()) note.subdir = subdir->get<std::string>();
  auto top = json.find("top");
  if (top != json.end() && top->is_number_unsigned()) note.top = top->get<uint64_t>();
  auto supervisor = json.find("supervisor");
  if (supervisor != json.end() && supervisor->is_number_integer())
    note.supervisor = supervisor->get<int32_t>();
  auto keys = json.find("keys");
  if (keys != json.end() && keys->is_string()) note.keys = keys->get<std::string>();
  auto words = json.find("words");
  if (words != json.end() && words->is_array()) {
    for (auto& word : *words) {
      if (word.is_string()) note.words.push_back(word.get<std::string>());
    }
  }
  return kj::mv(note);
}

}  // namespace

std::string keyDirectoryInUse() {
  const char* chosen = getenv(kKeysVariable);
  if (chosen != nullptr && chosen[0] != 0) return fs::absolute(chosen);
  return geteuid() == 0 ? "/etc/dfs/keys" : "";
}

void useKeyDirectory(const std::string& directory) {
  if (!directory.empty()) setenv(kKeysVariable, directory.c_str(), 1);
}

std::string toJson(const MountNote& note) {
  nlohmann::json json = {{"device", note.device},           {"path", note.path},
                         {"nameservers", note.nameservers}, {"pid", note.pid},
                         {"subdir", note.subdir},           {"words", note.words}};
  json["keys"] = note.keys;
  json["top"] = note.top;
  json["born"] = note.born;
  if (note.supervisor != 0) json["supervisor"] = note.supervisor;
  json[kInstance] = instanceOfMount(note.device);
  json[kUnconfirmed] = true;
  return dumped(json);
}

void writeMountNote(const MountNote& note) {
  std::error_code ec;
  auto directory = ownDirectory();
  fs::create_directories(directory, ec);
  if (!isTrusted(directory)) return;
  auto written = kj::runCatchingExceptions(
      [&]() { replaceFile(fileOf(directory, note.device), toJson(note) + "\n"); });
  (void)written;  // best effort
  if (geteuid() != 0) return;
  // Every user of the mount needs it, whatever root's umask is.
  for (auto& path : {directory + "/..", directory}) chmod(path.c_str(), 0755);
  chmod(fileOf(directory, note.device).c_str(), 0644);
}

kj::Maybe<MountNote> askMountNote(const MountLine& mount) {
  return noteIn(parsed(askDescription(mount, kAskMountMs)), makedev(mount.major, mount.minor));
}

kj::Maybe<MountNote> mountNoteOf(const MountLine& mount) {
  // Another user's mount could name any cluster and any directory in it.
  if (mount.owner != 0 && mount.owner != geteuid()) return nullptr;
  OpenMountNote file(makedev(mount.major, mount.minor), mount.owner);
  return file.isOfPresentMount() ? file.read() : askMountNote(mount);
}

OpenMountNote::OpenMountNote(uint64_t device, uint32_t owner) : device_(device) {
  auto directory = directoryOfUser(owner);
  if (!isTrusted(directory, owner)) return;
  file_ = openNote(fileOf(directory, device), owner == geteuid() ? O_RDWR : O_RDONLY);
  if (file_.get() < 0) file_ = openNote(fileOf(directory, device), O_RDONLY);  // a read-only mount
}

kj::Maybe<MountNote> OpenMountNote::read() const {
  return noteIn(readNote(file_), device_);
}

int32_t OpenMountNote::pid() const {
  return read().orDefault(MountNote()).pid;
}

bool OpenMountNote::isOfPresentMount() const {
  auto json = readNote(file_);
  if (noteIn(json, device_).orDefault(MountNote()).nameservers.empty()) return false;
  auto present = instanceOfMount(device_);
  return !present.empty() && json[kInstance] == present;
}

bool OpenMountNote::awaitsRecovery() const {
  KJ_IF_MAYBE(note, read()) return bornAt(note->pid) == 0 && bornAt(note->supervisor) != 0;
  return false;
}

void OpenMountNote::retire(int32_t writer, bool saved) {
  struct stat st {};
  if (pid() != writer || fstat(file_, &st) != 0) return;
  // In one write, so that a kill cannot make it look confirmed.
  auto text = saved ? std::string() : dumped(nlohmann::json{{kUnconfirmed, true}});
  text.resize(st.st_size, ' ');
  (void)!pwrite(file_, text.data(), text.size(), 0);
}

bool OpenMountNote::awaitsConfirmation() const {
  return readNote(file_).contains(kUnconfirmed);
}

std::string remountSocket(uint64_t device, uint32_t owner) {
  return directoryOfUser(owner) + "/" + std::to_string(device) + ".remount";
}

std::string deputySocket(uint64_t device) {
  return "/run/dfs/mounts/" + std::to_string(device) + ".sock";
}

bool areClosedSockets(const std::vector<std::string>& nameservers) {
  for (auto& name : nameservers) {
    if (!name.starts_with("unix:") || access(name.c_str() + 5, W_OK) == 0 || errno != EACCES)
      return false;
  }
  return !nameservers.empty();
}

kj::Maybe<MountNote> mountNoteOf(const std::string& path) {
  KJ_IF_MAYBE(mount, dfsMountHolding(mountPath(path))) return mountNoteOf(*mount);
  return nullptr;
}

}  // namespace dfs
