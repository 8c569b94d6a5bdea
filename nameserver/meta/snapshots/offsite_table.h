#pragma once
// Mirrors and backup jobs, and what a mirror's seal forbids (E3 to E5). PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariants:
//   1. No mirror lies in another, and a mirror's directory is neither renamed nor removed.
//   2. A mirror's receiver is a live session, or none.

#include "common/base/offsite.h"
#include "nameserver/meta/store.h"

#include <optional>

namespace dfs::meta {

bool hasMirrors(Store& store);
std::vector<MirrorInfo> allMirrors(Store& store);
std::optional<MirrorInfo> mirrorOn(Store& store, InodeId directory);
std::optional<MirrorInfo> mirrorOver(Store& store, InodeId ino);
// Returns the mirror whose directory is `ino`, or in which `ino` has a name. Only the first
// kNamesFollowedMax names are examined.

void putMirror(Store& store, const MirrorInfo& mirror);
void eraseMirror(Store& store, InodeId directory);
void forgetReceiver(Store& store, SessionId ended);

bool isSealedFor(Store& store, InodeId ino, SessionId session);
// Returns whether a mirror's seal forbids the session to change the inode.

bool isClosedTo(Store& store, InodeId ino, SessionId session);
// Returns whether the session may not even read the inode, because its mirror is being updated.

bool isLastCopy(Store& store, uint64_t snapshot);
// Returns whether the snapshot is the latest copy of some mirror.

std::vector<BackupJob> backupJobsOn(Store& store, InodeId directory);
// With directory 0, returns the jobs of all directories.

bool hasBackupJob(Store& store, const BackupJob& job);  // Compares only the directory and the name.
void putBackupJob(Store& store, const BackupJob& job);
void eraseBackupJob(Store& store, const BackupJob& job);

}  // namespace dfs::meta
