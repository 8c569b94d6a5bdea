#include "fuse-client/vfs/crash_state.h"

#include "common/base/limits.h"
#include "common/posix/file_lock.h"
#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>

#include <algorithm>

namespace dfs {
namespace {

// One owner's locks, put together from its records.
struct RecordedLocks {
  using Record = schema::ClientState::LockOwner;

  void apply(Record::Reader record) {
    last = record;
    auto span = fromWire(record.getChanged())->span;
    held.set(span, LockKind::NONE);
    lost.set(span, LockKind::NONE);
    add(record.getHeld(), held);
    add(record.getLost(), lost);
  }

  void fill(Record::Builder to) const {
    auto allLost = lost;
    if (last.getIsGivenUp()) {
      add(last.getLowered(), allLost);
    } else {
      to.setLowered(last.getLowered());
    }
    auto saveRange = [lock = *fromWire(last.getChanged())](auto wire, auto& range) {
      toWire(
          FileLock{lock.ino, lock.owner, lock.space, range.kind, range.span, range.pid, lock.uid},
          wire);
    };
    auto heldRanges = held.all(), lostRanges = allLost.all();
    fillList(to.initHeld(heldRanges.size()), heldRanges, saveRange);
    fillList(to.initLost(lostRanges.size()), lostRanges, saveRange);
    to.setHandles(last.getHandles());
  }

  static void add(capnp::List<schema::FileLock>::Reader locks, LockRanges& to) {
    for (auto wire : locks) {
      auto lock = *fromWire(wire);
      to.set(lock.span, lock.kind, lock.pid);
    }
  }

  LockRanges held, lost;
  Record::Reader last;
};

class CrashState {
 public:
  using State = schema::ClientState;
  CrashState(const RecoveryRecords& records, const Unanswered& unanswered, State::Builder to)
      : records_(records), to_(to), appending_(unanswered.appending) {
    for (auto number : records.keys(RecordKind::HANDLE)) {
      // The kernel has never heard of one whose request is unanswered, and would not release it.
      auto handle = records.get<State::Handle>(RecordKind::HANDLE, number);
      if (!unanswered.requests.contains(handle.getRequest())) handles_[number] = handle;
    }
    for (auto ino : records.keys(RecordKind::UNSAVED_FILE)) {
      auto file = records.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino);
      if (file.getHasError() || file.getHandlesHaveError()) failsSync_.insert(ino);
      if (file.getHandlesHaveError()) failsHandles_.insert(ino);
    }
  }

  void fill() {
    fillLocks();
    fillMetadata();
    fillJournals();
    fillSession();
    fillHandles();
    fillInodes();
    records_.copy(RecordKind::HISTORY_NODE,
                  to_.initHistoryNodes(records_.count(RecordKind::HISTORY_NODE)));
    records_.copy(RecordKind::SNAP_ALIAS,
                  to_.initSnapAliases(records_.count(RecordKind::SNAP_ALIAS)));
    to_.setStoredSnaps(to_.getSnapAliases());
  }

 private:
  void fillSession() {
    auto session = records_.get<State::SessionState>(RecordKind::SESSION);
    std::vector<uint64_t> crashed;
    for (auto id : session.getCrashed()) crashed.push_back(id);
    crashed.push_back(session.getId());
    to_.setSession(session);
    fillNumbers(to_.getSession().initCrashed(crashed.size()), crashed);
    if (!holdsLocks_ && records_.count(RecordKind::COMMAND) == 0 &&
        to_.getCrash().getFiles().size() == 0)
      to_.getSession().initPredecessors(0);  // there is nothing to take over
    to_.setNextBlockRequest(1);
  }

  void fillLocks() {
    std::map<std::tuple<InodeId, LockSpace, uint64_t>, RecordedLocks> owners;
    for (auto key : records_.keys(RecordKind::LOCK_OWNER)) {
      auto record = records_.get<State::LockOwner>(RecordKind::LOCK_OWNER, key);
      auto changed = *fromWire(record.getChanged());
      owners[{changed.ino, changed.space, changed.owner}].apply(record);
      lockedFiles_.insert(changed.ino.value);
    }
    // An owner without an open handle was being released.
    std::erase_if(owners, [this](auto& entry) {
      for (auto handle : entry.second.last.getHandles()) {
        if (handles_.contains(handle)) return false;
      }
      return true;
    });
    fillList(to_.initLockOwners(owners.size()), owners, [this](auto to, auto& entry) {
      entry.second.fill(to);
      holdsLocks_ = holdsLocks_ || !entry.second.held.empty();
    });
  }

  void fillMetadata() {
    auto oplog = records_.get<State>(RecordKind::OP_LOG);
    to_.setUnsyncedMetadata(oplog.getUnsyncedMetadata());
    to_.setHasLostMetadata(oplog.getHasLostMetadata());
    auto lost = records_.keys(RecordKind::LOST_CHANGE);
    fillNumbers(to_.initLostChanges(lost.size()), lost);
    auto crash = to_.initCrash();
    records_.copy(RecordKind::COMMAND, crash.initCommands(records_.count(RecordKind::COMMAND)));
    records_.copy(RecordKind::ANSWERED, crash.initAnswered(records_.count(RecordKind::ANSWERED)));
    for (auto ino : records_.keys(RecordKind::UNLOCKED_FILE)) lockedFiles_.insert(ino);
    for (auto ino : oplog.getCrash().getLockedFiles()) lockedFiles_.insert(ino);
    fillNumbers(crash.initLockedFiles(lockedFiles_.size()), lockedFiles_);
  }

  void fillJournals() {
    std::set<uint64_t> files;
    std::vector<State::JournalEntry::Reader> entries;
    for (auto number : records_.keys(RecordKind::JOURNAL_ENTRY)) {
      auto entry = records_.get<State::JournalEntry>(RecordKind::JOURNAL_ENTRY, number);
      // Without the file's record, the write was not answered yet.
      auto file = records_.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, entry.getIno());
      if (!file.getHasWrites()) continue;
      entries.push_back(entry);
      files.insert(entry.getIno());
    }
    auto changes = to_.getCrash().initChanges(entries.size());
    for (uint32_t i = 0; auto entry : entries) changes.setWithCaveats(i++, entry);
    fillList(to_.getCrash().initFiles(files.size()), files, [this](auto to, uint64_t ino) {
      to.setIno(ino);
      to.setFile(records_.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino));
      auto [directory, name] = entryOf(ino);
      to.getFile().setDirectory(directory);
      to.getFile().setName(dataOf(name));
      if (records_.has(RecordKind::REPLAY_ORIGIN, ino))
        to.setOrigin(records_.get<State::ReplayOrigin>(RecordKind::REPLAY_ORIGIN, ino));
    });
  }

  void fillHandles() {
    auto list = to_.initHandles(handles_.size());
    for (uint32_t i = 0; auto& one : handles_) list.setWithCaveats(i++, one.second);
    for (auto handle : list) {
      handle.setOutlivedSession(true);
      if (failsHandles_.contains(handle.getIno()) || appending_.contains(handle.getNumber()))
        handlesWithError_[handle.getIno()].push_back(handle.getNumber());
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
    auto withErrors = failsSync_;
    for (const auto& [ino, handles] : handlesWithError_) withErrors.insert(ino);
    for (auto inode : to_.getInodes()) {
      inode.setMayBeOvercounted(true);
      if (inode.getKind() != schema::Kind::FILE) continue;
      fillView(inode, inode.initView());
      if (!withErrors.contains(inode.getIno())) intact.push_back(inode.getIno());
    }
    fillList(to_.initClosedFiles(intact.size()), intact, fillPages);
    fillList(to_.initFiles(withErrors.size()), withErrors, [this](auto file, uint64_t ino) {
      fillPages(file.initPages(), ino);
      fillView(records_.get<State::Inode>(RecordKind::INODE, ino), file.initView());
      if (failsSync_.contains(ino)) file.setError(schema::Errno::IO);
      auto& handles = handlesWithError_[ino];
      fillList(file.initHandleErrors(handles.size()), handles, [](auto to, uint64_t handle) {
        to.setHandle(handle);
        to.setError(schema::Errno::IO);
      });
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

  std::pair<uint64_t, std::string> entryOf(uint64_t ino) const {
    // Its directory and name. The name is empty if none is known.
    auto inode = records_.get<State::Inode>(RecordKind::INODE, ino);
    if (inode.getName().size() != 0) return {inode.getDirectory(), textOf(inode.getName())};
    auto file = records_.get<State::UnsavedFile>(RecordKind::UNSAVED_FILE, ino);
    return {file.getDirectory(), textOf(file.getName())};
  }

  const RecoveryRecords& records_;
  State::Builder to_;
  std::set<uint64_t> failsSync_, failsHandles_, openForWrite_, lockedFiles_;  // inodes
  std::set<uint64_t> appending_;                                              // handles
  std::map<uint64_t, std::vector<uint64_t>> handlesWithError_;                // by inode
  std::map<uint64_t, State::Handle::Reader> handles_;  // that the kernel has, by number
  bool holdsLocks_ = false;
};

}  // namespace

void stateAfterCrash(const RecoveryRecords& records, const Unanswered& unanswered,
                     schema::ClientState::Builder to) {
  CrashState(records, unanswered, to).fill();
}

}  // namespace dfs
