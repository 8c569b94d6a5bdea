#pragma once
// Checks that a surviving mount loses nothing, and that a mount which dies loses only unsynced work
// (S8, Y9). It runs beside the main workload, with its own directory and two mounts of its own on
// the clients' machines. Its programs do not pause for a fault that loses data; just before such a
// fault, they work faster.
//
// For each file, name and attribute it keeps two sets of states. `latest` has the result of all
// acknowledged calls; `allowed` has every state since the last successful fsync. On any mount,
// every read must succeed and return an allowed state. That state must also be the latest, and no
// call may fail, whatever happens to the servers. There are these exceptions:
//   - A mount's death widens `latest` to `allowed`, unless a successor recovers from it.
//   - Once a session may have ended, other mounts and all names may show older states, and calls
//     may fail. A file's own mount may lose the latest state only if it has saved a recovered copy.
//   - Once a disk has been full, calls may fail and writes be lost.
//
// Thread: the simulator's. Owner: a run.
// Invariant: each file and directory is used by one program, which makes one call at a time.

#include "common/async/waiting.h"
#include "fuse-client/vfs/recovery_table.h"
#include "tests/sim/file_states.h"
#include "tests/sim/workload.h"

#include <array>
#include <map>

namespace dfs {

class DurabilityWorkload final : public Workload {
 public:
  DurabilityWorkload(SimCluster& cluster, Journal& journal, PolicyAdmin* admin,
                     kj::Own<Workload> main);
  ~DurabilityWorkload() noexcept(false) override;

  void prepare() override;
  kj::Promise<void> run() override;
  void stop() override;
  std::string waitsFor() override;
  void finalCheck() override;
  void beforePowerCut() override;
  void afterPowerCut() override;
  kj::Promise<void> changeAndLook(uint32_t writer, uint32_t reader) override {
    return main_->changeAndLook(writer, reader);
  }

  kj::Promise<void> beforeClientLoss(uint32_t client) override;
  void clientLossBegins(uint32_t client) override;
  void clientLossEnds(uint32_t client) override { main_->clientLossEnds(client); }
  kj::Promise<void> beforeStoreLoss() override;
  void storeLoss() override;
  kj::Promise<void> beforeNameLoss() override;
  bool nameLoss() override;
  kj::Promise<void> beforeFullDisk() override;
  void fullDiskEnds() override { main_->fullDiskEnds(); }

 private:
  static constexpr uint32_t kMounts = 2, kFiles = 3, kPrograms = kFiles + kMounts;

  struct File {
    InodeId ino;
    uint32_t mount = 0;               // The mount that changes the file.
    std::vector<FileHandle> handles;  // Its open handles on that mount.
    FileStates latest, allowed;
    uint8_t lastValue = 0;
  };
  using Values = std::set<uint64_t>;
  // For a name, these are inode numbers, and 0 means that the name is absent.

  static constexpr uint64_t kAnyValue = UINT64_MAX;
  struct Item {
    Values latest{0}, allowed{0};
  };
  struct Directory {
    InodeId ino;
    std::map<std::string, Item> items;
    // The directory's names, and its own mode and extended attribute.
  };
  using Directories = std::array<Directory, 2>;

  // --- durability_workload.cc
  Task<void> createTree();
  void startMount(uint32_t i, kj::Maybe<schema::ClientState::Reader> saved = nullptr);
  void stopProcess(uint32_t i);
  void killMount(uint32_t i);
  void crashAndRecover(uint32_t i);
  Task<void> program(uint32_t id);
  kj::Promise<void> runPrograms();
  kj::Promise<void> burst();
  kj::Promise<void> pause(uint64_t ms);
  void finish(kj::Promise<void> work);
  Task<void> checkAll(std::string when);
  Task<void> syncAll();
  Task<void> unmount();
  Vfs& vfs(uint32_t mount) { return *mounts_[mount].vfs; }
  template <typename T> kj::Promise<T> call(uint32_t mount, kj::Promise<T> work) {
    return mounts_[mount].call(kj::mv(work));
  }
  std::string describe(uint32_t program, uint32_t mount, const std::string& what);
  bool changed(const std::string& what, Errno err);
  // Returns whether a change has succeeded. An error fails the run, unless mayFail() explains it.

  bool succeeded(const std::string& what, Errno err);  // Any error fails the run.
  bool mayFail() const { return hasLostClients_ || hadFullDisk_; }
  bool delaysNames() const;
  void excuseFromPolicy(InodeId file);

  // --- durability_files.cc
  Task<void> useFile(uint32_t id);
  Task<void> reopen(uint32_t id);
  Task<void> closeAll(uint32_t id);
  Task<void> writeFile(uint32_t id, FileHandle handle, bool appends);
  Task<void> resizeFile(uint32_t id, FileHandle handle);
  Task<void> changeSpace(uint32_t id, FileHandle handle);
  Task<bool> syncFile(uint32_t id, FileHandle handle);
  Task<void> checkFile(uint32_t id, uint32_t mount, std::string when);
  Task<void> acceptLoss(uint32_t id, std::string what);
  // Accepts that the file has lost its latest state. Fails the run if there is no recovered copy,
  // unless a disk has been full.

  Task<Outcome<std::string>> readFile(uint32_t mount, InodeId ino);
  Task<void> toggleSnapshot(uint32_t id);
  using Change = std::function<void(FileStates&)>;
  Task<bool> changeFile(File& file, std::string what, Change change, kj::Promise<Errno> work);

  // --- durability_names.cc. A mount's program has two directories.
  Task<void> useDirectories(uint32_t mount);
  Task<void> saveByRename(uint32_t mount, Directory& in);
  Task<bool> rename(uint32_t mount, Directory& from, std::string name, Directory& to,
                    std::string newName);
  Task<void> makeOrRemove(uint32_t mount, Directory& in);
  Task<void> setAttribute(uint32_t mount, Directory& of);
  Task<void> syncDirectory(uint32_t mount, Directory& directory);
  Task<void> checkDirectory(uint32_t owner, uint32_t mount, Directory& directory, std::string when);
  Task<Outcome<uint64_t>> readItem(uint32_t mount, InodeId directory, std::string name);
  struct Effect {
    Item* item;
    Values latest;        // The item's values after the change.
    Values allowed = {};  // These are possible too, if earlier changes were lost.
  };
  using Effects = std::vector<Effect>;
  Task<bool> changeItems(std::string what, Effects effects, kj::Promise<Errno> work);

  SimCluster& cluster_;
  Journal& journal_;
  PolicyAdmin* const admin_;  // Null if the run uses no storage policies.
  kj::Own<Workload> main_;
  SimRandom random_;
  std::array<kj::Own<RecoveryTable>, kMounts> tables_;
  std::array<SimClient, kMounts> mounts_;
  InodeId fileDirectory_;
  std::array<File, kFiles> files_;
  std::array<Directories, kMounts> directories_;
  std::set<uint64_t> completeFiles_;
  // Files that must have their full contents, because they were synced or have replaced another
  // file by a rename (O3).

  std::optional<uint64_t> snapshot_;
  uint64_t serial_ = 0;
  std::map<uint32_t, std::string> now_;  // The current operation of each program.
  uint64_t burstEndNs_ = 0;
  Signal burstBegins_;
  kj::Promise<void> lastBurst_ = nullptr;
  bool hadFullDisk_ = false;
  bool hasLostClients_ = false;
  bool stopping_ = false;
};

}  // namespace dfs
