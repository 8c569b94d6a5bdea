#include "fuse-client/mount/local_copy_directory.h"

#include "common/host/group_memory.h"
#include "common/host/mounts.h"
#include "common/host/real_env.h"
#include "common/host/whole_file.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>

namespace dfs {

Errno LocalCopyDirectory::openDirectory() {
  // A home directory may lie on this very mount.
  auto state = ownStateDirectory();
  if (state.empty() || dfsMountHolding(mountPath(state)) != nullptr)
    state = "/var/tmp/dfs-" + std::to_string(geteuid());
  path_ = state + "/recovered";
  std::error_code ignored;  // the open tells
  if (std::filesystem::create_directories(state, ignored)) chmod(state.c_str(), 0755);
  mkdir(path_.c_str(), 0700);
  kj::AutoCloseFd directory(open(path_.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC));
  struct stat st {};
  if (directory.get() < 0 || fstat(directory, &st) != 0) return fromHost(errno);
  if (st.st_uid != geteuid()) return Errno::ACCESS;
  fchmod(directory, 0711);  // users can reach their own files
  syncDirectory(state);
  syncDirectory(state + "/..");
  directory_ = kj::mv(directory);
  return Errno::OK;
}

Errno LocalCopyDirectory::createFile(const std::string& name, uint32_t uid) {
  if (directory_ == nullptr) {
    auto err = openDirectory();
    if (err != Errno::OK) return err;
  }
  kj::AutoCloseFd file(
      openat(directory_, name.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
  if (file.get() < 0) return fromHost(errno);
  (void)!fchown(file, uid, static_cast<gid_t>(-1));  // or it stays this process's
  return fsync(file) == 0 && fsync(directory_) == 0 ? Errno::OK : fromHost(errno);
}

Task<Outcome<LocalCopies::Made>> LocalCopyDirectory::createNow(std::string name, uint32_t uid) {
  if (thread_.get() == nullptr) thread_ = kj::heap<WorkerPool>(1, "dfs-recovered");
  auto creating = thread_->run([this, name, uid]() { return createFile(name, uid); });
  auto err = co_await kj::mv(creating);
  if (err != Errno::OK) co_return err;
  if (disk_.get() == nullptr) disk_ = newRealDisk(*thread_, directory_, "");
  auto file = co_await disk_->open(name.c_str(), OpenMode::MUST_EXIST);
  if (!file.ok()) co_return file.err();
  co_return Made{kj::mv(*file), path_ + "/" + name};
}

}  // namespace dfs
