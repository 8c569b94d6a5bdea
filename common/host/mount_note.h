#pragma once
// What a live mount leaves behind for the tools: which cluster it belongs to. One small file for each, named by the device number
// that stat() shows, in /run/dfs/mounts (or, without root, in a directory of the user's own below /tmp).
//
// The names belong to the mount that has the number, which the kernel reuses as soon as a mount is gone. So an ending mount touches
// no name: it invalidates its note through a descriptor, and the next mount with that number replaces note and sockets.
//
// Thread: any; blocking, small.

#include <kj/io.h>

#include <cstdint>
#include <string>
#include <vector>

namespace dfs {

struct MountNote {
  uint64_t device = 0;
  std::string path;
  std::vector<std::string> nameservers;
  int32_t pid = 0;
  std::string subdir;              // where it begins in the cluster; empty: at its root
  std::vector<std::string> words;  // of -o, that cannot be changed while it is mounted
  std::string keys = {};           // its keyDirectoryInUse()
  uint64_t top = 0;                // its Vfs::top(), from which `subdir` counts; 0: not known
  int32_t supervisor = 0;          // with `-o recover`, the process that replaces a dead `pid`
};

std::string keyDirectoryInUse();
// $DFS_KEYS, else root's. Empty for an ordinary user without that variable, who has several (key_directory.h).
void useKeyDirectory(const std::string& directory);
// For this process and those that it starts; an empty one changes nothing. REQUIRES: there is no other thread yet.

void writeMountNote(
    const MountNote&
        note);  // best effort: a mount without one works, only the tools need --nameserver
kj::Maybe<MountNote> mountNoteOf(const std::string& path);
// Of the mount in which `path` lies. Asks the kernel only, never the mount: its servers may be away.
kj::Maybe<MountNote> mountNoteAt(uint64_t device);

class OpenMountNote {
  // Tells `dfs umount` how a mount's process ended. Both keep the note open: after the unmount its name may belong to a new mount.
 public:
  OpenMountNote(uint64_t device, uint32_t owner);
  int32_t pid() const;  // 0 without a note
  bool awaitsRecovery() const;  // its process is dead, and a successor will replace the note
  void retire(int32_t writer, bool saved);  // if that process wrote it, it no longer counts as a note
  bool awaitsConfirmation() const;  // false for an older mount, which never confirms

 private:
  kj::AutoCloseFd file_;
};

std::string remountSocket(uint64_t device, uint32_t owner);
// Beside the note. The caller sends a program's absolute path and shuts its side down. The reply is
// kRemounted and the new version, or a sentence on why the old program stays.
inline constexpr std::string_view kRemounted = "remounted ";

std::string deputySocket(uint64_t device);  // beside the note of a mount of root's; it outlasts the mount
bool areClosedSockets(
    const std::vector<std::string>& nameservers);  // Unix ones, denied to this user

}  // namespace dfs
