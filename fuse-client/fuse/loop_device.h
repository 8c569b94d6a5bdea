#pragma once
// Lets sync(2), syncfs(2) and umount(2) reach a mount on kernels that pass them only to the type
// `fuseblk` (Y5). That type needs a block device, so the mount gets an empty loop device that
// nothing reads or writes.
//
// Thread: any; the calls block briefly. They need root, and report every failure by their result.
// Invariant: the kernel frees the loop device once both the LoopDevice and the mount are gone,
// however the process ends.

#include <kj/function.h>
#include <kj/io.h>

#include <optional>
#include <string>

namespace dfs {

bool syncNeedsBlockDevice();
// Returns whether the kernel sends SYNCFS to `fuseblk` mounts, but not to the plain FUSE mounts of
// this process.

std::string blockSourceName(const std::string& source);
// Returns what the mount table can show for that source. The kernel resolves it as the path of the
// device, so it has no slash at its end: "host:7400:/" becomes "host:7400:".

class DeviceNode {
  // A node of a block device, in a file system that no other process can reach.
 public:
  static std::optional<DeviceNode> make(uint64_t device, const std::string& name);
  // `name` must be a result of blockSourceName().

  std::string path() const;  // The path is valid only in this process.
  bool runBeside(kj::FunctionParam<bool()> work) const;
  // Runs `work` on a thread whose working directory contains the node under its name. `work` must
  // not throw.

 private:
  DeviceNode(kj::AutoCloseFd directory, std::string name)
      : directory_(kj::mv(directory)), name_(kj::mv(name)) {}

  kj::AutoCloseFd directory_;
  std::string name_;
};

struct LoopDevice {
  static std::optional<LoopDevice> attach(const std::string& name);
  // For `name`, see DeviceNode::make().

  DeviceNode node;
  kj::AutoCloseFd opened;
};

}  // namespace dfs
