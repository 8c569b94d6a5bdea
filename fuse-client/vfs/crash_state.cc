#include "fuse-client/vfs/crash_state.h"

#include "common/base/limits.h"
#include "common/posix/touched.h"

#include <fcntl.h>
#include <fnmatch.h>

namespace dfs {
namespace {

bool isPostgresData(const std::string& path) {
  // Tables, indexes and transaction states: what its recovery syncs before it reads it.
  constexpr const char* kPattern =
      "*/@(@(base|PG_+([0-9_]))/+([0-9])|global|pg_@(xact|subtrans|commit_ts|multixact/+([a-z])))"
      "/+([0-9A-F])?(_fsm|_vm)?(.+([0-9]))";
  return fnmatch(kPattern, path.c_str(), FNM_EXTMATCH) == 0;
}

class CrashState {
 public:
  using State = schema::ClientState;
  CrashState(const RecoveryRecords& records, const std::set<uint64_t>& interruptedWrites,
             State::Builder to)
      : records_(records), to_(to), lostWrites_(interruptedWrites), failsSync_(interruptedWrites) {
    for (auto ino : records.keys(RecordKind::UNSAVED_FILE)) {
      auto file = records.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino);
      if (file.getHasWrites()) lostWrites_.insert(ino);
      if (file.getFailsSync()) failsSync_.insert(ino);
    }
  }

  CrashLosses fill() {
    fillSession();
    fillLocks();
    fillMetadata();
    fillHandles();
    fillInodes();
    records_.copy(RecordKind::HISTORY_NODE,
                  to_.initHistoryNodes(records_.count(RecordKind::HISTORY_NODE)));
    records_.copy(RecordKind::SNAP_ALIAS,
                  to_.initSnapAliases(records_.count(RecordKind::SNAP_ALIAS)));
    to_.setStoredSnaps(to_.getSnapAliases());
    for (auto ino : lostWrites_) losses_.writes.push_back(pathOf(ino));
    return kj::mv(losses_);
  }

 private:
  void fillSession() {
    auto session = records_.get<State::SessionState>(RecordKind::SESSION);
    std::vector<uint64_t> crashed;
    for (auto id : session.getCrashed()) crashed.push_back(id);
    crashed.push_back(session.getId());
    to_.setSession(session);
    fillNumbers(to_.getSession().initCrashed(crashed.size()), crashed);
    to_.setNextBlockRequest(1);
  }

  void fillLocks() {
    std::vector<State::LockOwner::Reader> owners;
    for (auto key : records_.keys(RecordKind::LOCK_OWNER)) {
      auto owner = records_.get<State::LockOwner>(RecordKind::LOCK_OWNER, key);
      auto ino = owner.getLost()[0].getIno();
      lockedFiles_.insert(ino);
      bool isOpen = false;
      for (auto handle : owner.getHandles()) {
        lostLocks_.insert(handle);
        isOpen = isOpen || records_.has(RecordKind::HANDLE, handle);
      }
      if (!isOpen) continue;  // it was being released
      owners.push_back(owner);
      losses_.locks.push_back(pathOf(ino));
    }
    auto list = to_.initLockOwners(owners.size());
    for (uint32_t i = 0; i < owners.size(); ++i) list.setWithCaveats(i, owners[i]);
  }

  void fillMetadata() {
    auto oplog = records_.get<State>(RecordKind::OP_LOG);
    to_.setUnsyncedMetadata(oplog.getUnsyncedMetadata());
    to_.setHasLostMetadata(oplog.getHasLostMetadata());
    auto lost = records_.keys(RecordKind::LOST_CHANGE);
    fillNumbers(to_.initLostChanges(lost.size()), lost);
    auto crash = to_.initCrash();
    records_.copy(RecordKind::COMMAND, crash.initCommands(records_.count(RecordKind::COMMAND)));
    for (auto ino : records_.keys(RecordKind::UNLOCKED_FILE)) lockedFiles_.insert(ino);
    fillNumbers(crash.initLockedFiles(lockedFiles_.size()), lockedFiles_);
  }

  void fillHandles() {
    records_.copy(RecordKind::HANDLE, to_.initHandles(records_.count(RecordKind::HANDLE)));
    for (auto handle : to_.getHandles()) {
      handle.setOutlivedSession(true);
      if (lostWrites_.contains(handle.getIno()) || lostLocks_.contains(handle.getNumber()))
        handle.setFailed(true);
      if ((handle.getFlags() & O_ACCMODE) != O_RDONLY) openForWrite_.insert(handle.getIno());
    }
    auto directories = records_.keys(RecordKind::DIRECTORY_HANDLE);
    fillNumbers(to_.initDirectoryHandles(directories.size()), directories);
    to_.setNextHandle(records_.get<State>(RecordKind::NEXT_HANDLE).getNextHandle() + 1);
  }

  void fillInodes() {
    records_.copy(RecordKind::INODE, to_.initInodes(records_.count(RecordKind::INODE)));
    records_.copy(RecordKind::ALIAS, to_.initAliases(records_.count(RecordKind::ALIAS)));
    std::vector<uint64_t> intact;
    for (auto inode : to_.getInodes()) {
      inode.setMayBeOvercounted(true);
      if (inode.getKind() != schema::Kind::FILE) continue;
      fillView(inode, inode.initView());
      if (!failsSync_.contains(inode.getIno())) intact.push_back(inode.getIno());
    }
    fillList(to_.initClosedFiles(intact.size()), intact, fillPages);
    fillList(to_.initFiles(failsSync_.size()), failsSync_, [this](auto file, uint64_t ino) {
      fillPages(file.initPages(), ino);
      fillView(records_.get<State::Inode>(RecordKind::INODE, ino), file.initView());
      file.setError(schema::Errno::IO);
      file.setErrorIsOfCrash(true);
      auto unsaved = records_.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino);
      file.setErrorFailsReads(unsaved.getFailsReads() || isPostgresData(pathOf(ino)));
    });
  }

  void fillView(State::Inode::Reader inode, State::KernelView::Builder view) const {
    // Any size, and permissions that no file has.
    view.setSizeMax(kFileBytesMax);
    view.setFinalMax(kFileBytesMax);
    view.setEffectMax(kFileBytesMax);
    view.setMayAcceptSize(true);
    view.setMode(UINT16_MAX);
    if (inode.getHadCall() || openForWrite_.contains(inode.getIno()))
      view.setEffect(State::KernelView::Effect::SET);
  }

  static void fillPages(State::Pages::Builder pages, uint64_t ino) {
    pages.setIno(ino);
    pages.setEnd(kFileBytesMax);
    pages.setPresent(true);
    pages.setStale(true);
    pages.setWereRead(true);
  }

  std::string pathOf(uint64_t ino) const {
    constexpr size_t kLoggedBytesMax = 4096;  // names that others have changed may form a cycle
    std::string path;
    auto ascend = [&](auto entry) {
      if (entry.getName().size() == 0) return false;
      path.insert(0, "/" + textOf(entry.getName()));
      ino = entry.getDirectory();
      return true;
    };
    while (ino != to_.asReader().getRoot()) {
      bool isNamed = ascend(records_.get<State::Inode>(RecordKind::INODE, ino)) ||
                     ascend(records_.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino));
      if (!isNamed || path.size() > kLoggedBytesMax)
        return "/(inode " + std::to_string(ino) + ")" + path;
    }
    return path;
  }

  const RecoveryRecords& records_;
  State::Builder to_;
  std::set<uint64_t> lostWrites_, failsSync_, openForWrite_, lockedFiles_;  // inodes
  std::set<uint64_t> lostLocks_;                                            // handles
  CrashLosses losses_;
};

}  // namespace

CrashLosses stateAfterCrash(const RecoveryRecords& records,
                            const std::set<uint64_t>& interruptedWrites,
                            schema::ClientState::Builder to) {
  return CrashState(records, interruptedWrites, to).fill();
}

}  // namespace dfs
