#pragma once
// Paths by which the echo thread reaches the kernel's inodes, and names that it may use without misleading a program (I8).
//
// Thread: the loop's. Owner: Echoer; the arguments outlive it.

#include "fuse-client/fuse/notify/echo_replies.h"
#include "fuse-client/fuse/notify/echo_thread.h"

namespace dfs {

class EchoPaths {
 public:
  EchoPaths(Vfs& vfs, FuseOps& ops, EchoThread& thread, EchoReplies& replies, kj::Timer& timer)
      : vfs_(vfs),
        kernel_(vfs.kernelEntries()),
        ops_(ops),
        thread_(thread),
        replies_(replies),
        timer_(timer) {}
  KJ_DISALLOW_COPY(EchoPaths);

  static EchoPath hidden(std::string name, uint64_t node);  // an entry of the hidden directory
  static EchoPath alias(uint64_t node) { return hidden(std::to_string(node), node); }
  std::optional<EchoPath> toDirectory(uint64_t node) const;
  // By the names under which the kernel has got it. Where another inode has taken one of these since, by an alias.
  uint64_t nodeAt(uint64_t parent,
                  const std::string& name) const;  // that the kernel may have there; 0: none
  std::optional<EchoPath> toEntry(uint64_t parent, const std::string& name, uint64_t node) const;

  Task<std::optional<EchoPath>> claim(uint64_t parent, std::string name, InodeId subject);
  // A path to that name whose last entry is absent, but may be given any node. None: the name is in use.

  Task<bool> prune(uint64_t node);  // true: nothing used it, and the kernel has dropped it

  Task<bool> isInMount(InodeId directory);  // it exists, below the root. True if in doubt
  Task<bool> introduce(InodeId directory, size_t depth = 0);
  // Finds the path of one that the kernel does not know, for use until endIntroductions().
  void endIntroductions();

 private:
  Task<std::string> nameIn(InodeId parent, InodeId directory);  // empty: it is not there

  Vfs& vfs_;
  KernelEntries& kernel_;
  FuseOps& ops_;
  EchoThread& thread_;
  EchoReplies& replies_;
  kj::Timer& timer_;
  bool canPrune_ = true;
  std::vector<uint64_t> introduced_;  // nodes, each with one lookup
};

}  // namespace dfs
