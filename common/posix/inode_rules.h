#pragma once
// How an inode changes: what a new one inherits, what chmod, chown and utimes do, how its times move. One implementation for the name
// server, which applies commands, and for a client that knows their outcome before it has sent them.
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
  bool mtimeSet = false;  // by utimes: the next stamped mtime may be earlier (O4)
};

struct Rights {
  // Of who gives a command.
  uint32_t uid;
  uint32_t gid;
  capnp::List<uint32_t>::Reader groups;
  uint64_t capabilities;
  std::optional<CapabilityScope> scope = {};

  bool has(Capability wanted) const { return holds(uid, capabilities, scope, wanted); }  // over all
  template <typename File> bool has(Capability wanted, const File& over) const {
    OwnerIds owner{over.uid, over.gid};
    return holds(uid, capabilities, scope, wanted, &owner);
  }
  template <typename File> bool mayReadAnyway(const File& file) const {
    return has(Capability::DAC_READ_SEARCH, file) || has(Capability::DAC_OVERRIDE, file);
  }
  bool in(uint32_t group) const;
  bool owns(const InodeState& inode) const;  // or may act as its owner
  bool mayRemove(const InodeState& directory, const InodeState& victim) const;  // the sticky rule
  bool mayKeepSetGid(const InodeState& inode) const;
};
Rights rightsOf(schema::Credentials::Reader credentials);
Rights rightsOfOpener(schema::Credentials::Reader credentials);
// For history, which no kernel guards. An older mount does not say whether capabilities are a container's, so they may not count.

void stampChange(InodeState& inode, const Time& now);  // ctime
void stampModify(InodeState& inode, const Time& now);  // mtime and ctime
void clearSetId(InodeState& inode, bool mayKeepGroup);
// What a write, a truncation or a chown by whom it does not trust takes away, as Linux does it: set-uid,
// and set-gid where the group may execute the file or the caller is neither of that group nor has FSETID.

void inherit(const Rights& maker, const InodeState& parent, bool isDirectory, InodeState& made);
// Owner, group and set-gid bit, as Linux does it: a directory hands the last two on; of a file the bit goes if it would give the
// maker a group that he is not in.
void setModeAndOwner(const Rights& by, schema::Setattr::Reader how, bool isDirectory, InodeState& inode);
void setModeByAcl(const Rights& by, const Acl& acl, InodeState& inode);
// Of a new access list, which is not empty.
void setTimes(schema::Setattr::Reader how, const Time& now, InodeState& inode);
// Of a setattr; the ctime too.

}  // namespace dfs
