#pragma once
// How an inode changes: what a new inode inherits, what chmod, chown and utimes do, and how its
// times move. The name server, which applies commands, shares this implementation with the client,
// which predicts their outcome before it sends them.
//
// Thread: any; pure functions.

#include "common/base/ids.h"
#include "common/posix/acl.h"
#include "common/posix/capabilities.h"

#include <rpc-schema/command.capnp.h>

namespace dfs {

inline constexpr uint32_t kSetUid = 04000;
inline constexpr uint32_t kSetGid = 02000;
inline constexpr uint32_t kSetIdBits = kSetUid | kSetGid;
inline constexpr uint32_t kSticky = 01000;
inline constexpr uint32_t kGroupExec = 00010;
inline constexpr uint32_t kModeBits = 07777;

struct InodeState {
  uint32_t mode = 0;  // 0..07777
  uint32_t uid = 0;
  uint32_t gid = 0;
  Time atime, mtime, ctime;
  bool mtimeSet = false;  // utimes has set the mtime, so the next stamped one may be earlier (O4).
};

struct Rights {
  // The credentials of the user who issues a command.
  uint32_t uid;
  uint32_t gid;
  capnp::List<uint32_t>::Reader groups;
  uint64_t capabilities;
  std::optional<CapabilityScope> scope = {};

  bool has(Capability wanted) const { return holds(uid, capabilities, scope, wanted); }
  // Returns whether the user has the capability over all files.

  template <typename File> bool has(Capability wanted, const File& over) const {
    OwnerIds owner{over.uid, over.gid};
    return holds(uid, capabilities, scope, wanted, &owner);
  }
  template <typename File> bool mayReadAnyway(const File& file) const {
    return has(Capability::DAC_READ_SEARCH, file) || has(Capability::DAC_OVERRIDE, file);
  }
  bool in(uint32_t group) const;
  bool owns(const InodeState& inode) const;  // Also true if the user may act as the owner.
  bool mayRemove(const InodeState& directory, const InodeState& victim) const;
  // Applies the rule of the sticky bit, and no other.

  bool mayKeepSetGid(const InodeState& inode) const;
};
Rights rightsOf(schema::Credentials::Reader credentials);
Rights rightsOfOpener(schema::Credentials::Reader credentials);
// Returns the rights for access to history, which no kernel checks. An older mount does not say
// whether capabilities are a container's, so its callers' capabilities may be dropped.

void stampChange(InodeState& inode, const Time& now);  // Advances the ctime.
void stampModify(InodeState& inode, const Time& now);  // Advances the mtime and the ctime.
void clearSetId(InodeState& inode, bool mayKeepGroup);
// Clears the bits that Linux clears on a write, truncation or chown by an unprivileged caller.
// Set-uid always goes. Set-gid goes if the group may execute the file, or if the caller neither
// belongs to that group nor has FSETID (`mayKeepGroup` is false).

void inherit(const Rights& maker, const InodeState& parent, bool isDirectory, InodeState& made);
// Sets the new inode's owner, group and set-gid bit as Linux does. A set-gid parent passes on its
// group, and to a directory also the bit. A file loses the bit if it would grant a group that its
// creator is not in.

void setModeAndOwner(const Rights& by, schema::Setattr::Reader how, bool isDirectory,
                     InodeState& inode);
void setModeByAcl(const Rights& by, const Acl& acl, InodeState& inode);
// Updates the mode for a new access ACL, which must not be empty.

void setTimes(schema::Setattr::Reader how, const Time& now, InodeState& inode);
// Sets the times as a setattr command asks, and advances the ctime.

}  // namespace dfs
