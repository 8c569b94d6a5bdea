#pragma once
// Answers the requests that the echo thread causes (I7, I8). None of them reaches the cluster as a change.
//
// Thread: the loop's. Owner: Notifier.
// Invariants:
//   1. No reply has a timeout, so every other program asks again and gets the truth.
//   2. A lookup contradicts what the kernel has under a name only if that is known to be outdated, and no program was told the name since.
//   3. Real inodes get their true attributes, except that a removed one keeps a link until its removal is echoed.
//   4. A request that waits for a server fails after a short time, because its thread may hold a lock.

#include "fuse-client/fuse/notify/echo_call.h"
#include "fuse-client/fuse/ops.h"
#include "fuse-client/vfs/changes.h"

#include <set>

namespace dfs {

class EchoReplies {
 public:
  EchoReplies(Vfs& vfs, FuseOps& ops, kj::Timer& timer)
      : vfs_(vfs), kernel_(vfs.kernelEntries()), ops_(ops), timer_(timer) {}
  KJ_DISALLOW_COPY(EchoReplies);

  // --- the owner's side
  void guardName(
      uint64_t parent,
      const std::string& name);  // before it finds out whether the kernel's entry is outdated
  void endGuards();
  void postpone() { isPostponed_ = true; }           // the echo should be repeated later
  bool isPostponed() const { return isPostponed_; }  // since endGuards()
  bool nameTold(uint64_t parent, const std::string& name, InodeId ino);  // as in EdgeObserver

  struct Verdict {
    bool wasAsked = false;   // a request has come from the thread
    bool isRefused = false;  // a name has come into use, or its inode is gone
    bool isLate = false;     // a server did not answer in time, or a mirror is being updated
  };
  void begin(EchoCall call, kj::Duration patience);
  Verdict end();  // from now on every request fails

  // --- requests
  void lookup(fuse_req_t req, uint64_t parent, const std::string& name);
  void getattr(fuse_req_t req, uint64_t node);
  void setattr(fuse_req_t req, uint64_t node);
  void create(fuse_req_t req, uint64_t parent, const std::string& name, bool isDirectory);
  void remove(fuse_req_t req, uint64_t parent, const std::string& name);
  void rename(fuse_req_t req, const DirectoryPlaces::Place& from, const DirectoryPlaces::Place& to);
  void open(fuse_req_t req, fuse_file_info fi);

  uint64_t newGhost(bool isDirectory);

 private:
  using Place = DirectoryPlaces::Place;
  using Reply = kj::Function<void(Request&, const Attr&)>;

  EntryName nameOf(const Place& place) const { return {ops_.inode(place.first), place.second}; }
  const EchoEntry* find(const Place& place) const;
  bool mayAnswer(const EchoEntry& entry);
  bool mayChange(const EchoPath& path, const Place& place);
  void answerReal(Request& request, const EchoEntry& entry, const Attr& attr);
  void noteMoved(const EchoEntry& entry, const Place& to);
  Task<void> answerInTime(kj::Own<Request> request, kj::Promise<Outcome<Attr>> asked, Reply reply);

  Vfs& vfs_;
  KernelEntries& kernel_;
  FuseOps& ops_;
  kj::Timer& timer_;
  std::optional<EchoCall> call_;
  kj::Duration patience_ = 0 * kj::SECONDS;
  Verdict verdict_;
  bool isPostponed_ = false;
  std::set<Place> answered_;                // in this call
  std::map<EntryName, bool> guarded_;       // true: a program was told it meanwhile
  std::map<InodeId, EntryName> movedFrom_;  // of real inodes that an echo has moved
  size_t pruneMovedAt_ = 1024;
  uint64_t ghosts_ = 0;
  kj::Promise<void> answering_ = nullptr;
};

}  // namespace dfs
