#pragma once
// Finds the paths by which the echo thread reaches the kernel's inodes, and the names that it may
// use without misleading a program (I8).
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

  static EchoPath hidden(std::string name, uint64_t node);
  // Returns the path of an entry in the hidden directory.

  static EchoPath alias(uint64_t node) { return hidden(std::to_string(node), node); }
  std::optional<EchoPath> toDirectory(uint64_t node) const;
  // Returns a path by the names under which the kernel has the directory. If another inode has
  // since taken one of these names, the path starts with an alias.
  uint64_t nodeAt(uint64_t parent, const std::string& name) const;
  // Returns the node that the kernel may have under that name, or 0 if there is none.

  std::optional<EchoPath> toEntry(uint64_t parent, const std::string& name, uint64_t node) const;

  Task<std::optional<EchoPath>> claim(uint64_t parent, std::string name, InodeId subject);
  // Returns a path to that name. Its last entry is absent, but the caller may give it any node.
  // Returns null if the name is in use.

  Task<bool> prune(uint64_t node);
  // Asks the kernel to drop the node if it is unused. Returns true if the kernel has dropped it.

  Task<bool> isInMount(InodeId directory);
  // Returns whether the directory exists below the mount's root, and true if in doubt.

  Task<bool> introduce(InodeId directory, size_t depth = 0);
  // Finds the path of a directory that the kernel does not know, for use until endIntroductions().
  void endIntroductions();

 private:
  Task<std::string> nameIn(InodeId parent, InodeId directory);  // Yields "" if it is not there.

  Vfs& vfs_;
  KernelEntries& kernel_;
  FuseOps& ops_;
  EchoThread& thread_;
  EchoReplies& replies_;
  kj::Timer& timer_;
  bool canPrune_ = true;
  std::vector<uint64_t> introduced_;  // Nodes, each of which holds one lookup count.
};

}  // namespace dfs
