#pragma once
// What a mount tells the tools: which cluster it belongs to. It answers that itself (kDescriptionName). For when it is stopped or dead,
// it also leaves a small file, named by the device number that stat() shows, in /run/dfs/mounts (or, without root, in a directory of
// the user's own below /tmp).
//
// The kernel reuses a number as soon as a mount is gone, so a file counts only if it names the present instanceOfMount(). An ending
// mount touches no name: it invalidates its note through a descriptor, and the next mount with that number replaces note and sockets.
//
// Thread: any; blocking, small.

#include "common/host/mounts.h"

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
  uint64_t born = 0;               // bornAt(pid); 0: not known
};

std::string keyDirectoryInUse();
// $DFS_KEYS, else root's. Empty for an ordinary user without that variable, who has several (key_directory.h).
void useKeyDirectory(const std::string& directory);
// For this process and those that it starts; an empty one changes nothing. REQUIRES: there is no other thread yet.

std::string toJson(const MountNote& note);
void writeMountNote(const MountNote& note);  // best effort
kj::Maybe<MountNote> mountNoteOf(const MountLine& mount);
// Of root's mounts and this user's. Without a valid file it asks the mount, for two seconds at most, so a mount must not call it.
kj::Maybe<MountNote> mountNoteOf(const std::string& path);  // of the mount in which that lies
kj::Maybe<MountNote> askMountNote(const MountLine& mount);  // whoever's it is: it may lie

class OpenMountNote {
  // Tells `dfs umount` how a mount's process ended. Both keep the note open: after the unmount its name may belong to a new mount.
 public:
  OpenMountNote(uint64_t device, uint32_t owner);
  kj::Maybe<MountNote> read() const;  // whichever mount has written it
  int32_t pid() const;                // 0 without a note
  bool isOfPresentMount() const;      // The note names the present instanceOfMount().
  bool awaitsRecovery() const;  // its process is dead, and a successor will replace the note
  void retire(int32_t writer, bool saved);  // if that process wrote it, it no longer counts as a note
  bool awaitsConfirmation() const;  // The mount has not confirmed that it has saved everything.

 private:
  uint64_t device_;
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
