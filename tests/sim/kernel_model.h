#pragma once
// The kernel of one client machine, as far as the Vfs can tell: regular files (InodeModel), names and directories' attributes that hold
// for as long as an answer says, and lookup counts.
//
// Thread: the simulator's. Owner: SimCluster, one for each start of a client.
// Invariants:
//   1. Of each answer about a directory there is another program's copy now and then, which that takes late. No operation here ends the
//      timeout of attributes by itself, though Linux ends some: the Vfs does not rely on it.
//   2. A name's timeout begins late now and then. What this machine changes itself the kernel knows: gone() and renamed() say it.

#include "common/async/task.h"
#include "fuse-client/vfs/vfs.h"
#include "tests/sim/inode_model.h"
#include "tests/sim/world/world.h"

#include <map>
#include <string>

namespace dfs {

class KernelModel final : public KernelCaches, public Callers, private kj::TaskSet::ErrorHandler {
 public:
  KernelModel(VirtualTime& time, SimRandom& random) : time_(time), random_(random) {}
  KJ_DISALLOW_COPY(KernelModel);

  kj::Promise<void> dropPages(InodeId ino, uint64_t offset, uint64_t bytes) override;
  kj::Promise<void> storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) override;
  kj::Promise<void> raiseSize(InodeId ino, uint64_t size) override;
  kj::Promise<void> dropUnlockedPages(InodeId ino, uint64_t offset, uint64_t bytes) override;
  kj::Promise<std::optional<uint64_t>> cachedSize(InodeId ino) override;
  kj::Promise<bool> offerAttributes(InodeId ino, uint64_t size, kj::Maybe<Attr> others) override;
  void withdrawOffers(InodeId ino) override;
  kj::Promise<kj::Own<InodeHold>> lockInode(InodeId ino) override;
  kj::Maybe<kj::Promise<bool>> endTimeout(InodeId directory) override;
  bool passesSyncs = true;
  bool forwardsSyncs() const override { return passesSyncs; }
  bool mapsDirectFiles() const override { return traits_.release != KernelTraits::LINUX_6_1; }
  bool endsNames() const override { return endsNames_; }
  kj::Promise<void> endNames(InodeId directory, std::vector<std::string> names) override;

  kj::Maybe<ThreadState> thread(int32_t) override { return nullptr; }
  InCall truncating(int32_t) override { return InCall::UNSEEN; }
  InCall seeking(int32_t tid) override;
  CallerRights rights(int32_t) override { return {}; }

  KernelTraits& traits() { return traits_; }
  InodeModel& inode(InodeId ino);  // creates it if need be
  Task<Outcome<std::string>> read(Vfs& vfs, InodeId ino, FileHandle handle, uint64_t offset,
                                  uint32_t bytes);
  // read(2): from the cache where all pages are there.
  Task<Outcome<uint32_t>> write(Vfs& vfs, InodeId ino, FileHandle handle, uint64_t offset,
                                std::string data, bool append);
  Task<Errno> fallocate(Vfs& vfs, InodeId ino, FileHandle handle, SpaceChange change,
                        uint64_t offset, uint64_t bytes, bool keepSize);
  Task<Outcome<uint64_t>> copyRange(Vfs& vfs, InodeId fromIno, FileHandle from, uint64_t fromOffset,
                                    InodeId toIno, FileHandle to, uint64_t toOffset,
                                    uint64_t bytes);
  Task<Outcome<Attr>> walk(Vfs& vfs, std::vector<std::string> names);
  // stat(2): from the root by LOOKUPs. What it met stays counted until forgetAll().
  Task<Outcome<Attr>> directory(Vfs& vfs, InodeId ino);
  // Its attributes, as fstat(2) tells them: asked for only if no timeout holds.
  Task<Outcome<Attr>> lookup(Vfs& vfs, InodeId parent, std::string name);
  using Place = std::pair<InodeId, std::string>;  // a directory, and a name there
  void gone(Place place) {
    names_.erase(place);
    touched();
  }
  // Or made, by a call of this machine that has returned.
  void touched();
  // A file, by another call.
  void renamed(Place source, Place target, bool exchanged);
  void counted(InodeId ino);     // a new file
  void knows(const Attr& attr);  // from a LOOKUP that the caller has sent
  void hold(InodeId ino) { ++holds_[ino]; }  // an open file: its inode is not forgotten
  void unhold(InodeId ino);
  void forgetAll(Vfs& vfs);                      // what memory pressure does: all that is not held
  uint64_t unasked() const { return unasked_; }  // attributes of directories that were told without asking
  uint64_t namesUnasked() const { return namesUnasked_; }
  void takeLate(uint32_t percent, uint64_t msMax) { latePercent_ = percent, lateMsMax_ = msMax; }

 private:
  struct Directory {
    Attr attr;
    uint64_t version = 0;  // changes_ when they were taken or dropped last
    uint64_t untilNs = 0;  // then it asks
  };
  struct Name {
    InodeId ino;  // 0: it is not there
    bool directory = false;
    uint64_t untilNs = 0;
    uint64_t takenNs = 0;  // when the answer counts
  };
  struct Answer {
    Attr attr;
    uint64_t timeoutMs;
    uint64_t asked;
  };
  void answered(Vfs& vfs, Attr& attr, uint64_t asked);
  void takeDirectory(const Answer& answer);
  void takeThoseLate();
  kj::Promise<void> turn(uint64_t usMax);  // of the thread that ends timeouts
  Task<void> onThread(InodeId ino, kj::Function<kj::Promise<void>(InodeModel&)> call);
  // One of the mount's. Nothing happens if the kernel does not have the inode.
  void taskFailed(kj::Exception&& e) override { kj::throwFatalException(kj::mv(e)); }

  VirtualTime& time_;
  SimRandom& random_;
  kj::TimePoint lastTurn_ = kj::origin<kj::TimePoint>();
  KernelTraits traits_{time_, random_};
  uint64_t& changes_ = traits_.attrVersion;
  std::map<InodeId, kj::Own<InodeModel>> files_;
  std::map<InodeId, uint64_t> lookups_;
  std::map<InodeId, uint64_t> holds_;
  std::map<InodeId, Directory> directories_;
  std::multimap<uint64_t, Answer> late_;  // by when they are taken, in ns
  const bool endsNames_ = random_.chance(70);
  uint64_t latePercent_ = 20;
  uint64_t lateMsMax_ = 20;
  uint64_t unasked_ = 0;
  std::map<Place, Name> names_;
  uint64_t namesUnasked_ = 0;
  kj::TaskSet blocked_{*this};  // invalidations that nobody waits for
};

}  // namespace dfs
