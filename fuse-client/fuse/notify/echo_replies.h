#pragma once
// Answers the requests that the echo thread causes (I7, I8). None of them reaches the cluster as a
// change.
//
// Thread: the loop's. Owner: Notifier.
// Invariants:
//   1. No reply has a timeout, so every other program asks again and gets the true state.
//   2. A lookup contradicts the kernel's entry for a name only if that entry is known to be
//      outdated, and no program has been told the name since.
//   3. Real inodes get their true attributes, except that a removed inode keeps a link until its
//      removal is echoed.
//   4. A request that waits for a server fails after a short time, because its thread may hold a
//      lock.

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
  void guardName(uint64_t parent, const std::string& name);
  // Starts to track whether a program is told this name (invariant 2). Call this before checking
  // whether the kernel's entry is outdated.

  void endGuards();
  void postpone() { isPostponed_ = true; }           // Asks for the echo to be repeated later.
  bool isPostponed() const { return isPostponed_; }  // endGuards() resets this.
  bool nameTold(uint64_t parent, const std::string& name, InodeId ino);
  // See EdgeObserver::nameTold().

  struct Verdict {
    bool wasAsked = false;   // A request has come from the echo thread.
    bool isRefused = false;  // A name has come into use, or its inode is gone.
    bool isLate = false;     // A server did not answer in time, or a mirror is being updated.
  };
  void begin(EchoCall call, kj::Duration patience);
  Verdict end();  // Ends the call. Every later request fails.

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
  std::set<Place> answered_;  // The names whose lookups were answered during this call.
  std::map<EntryName, bool> guarded_;
  // True if a program has been told the name since guardName().

  std::map<InodeId, EntryName> movedFrom_;
  // The old names of the real inodes that an echo has moved.

  size_t pruneMovedAt_ = 1024;
  uint64_t ghosts_ = 0;
  kj::Promise<void> answering_ = nullptr;
};

}  // namespace dfs
