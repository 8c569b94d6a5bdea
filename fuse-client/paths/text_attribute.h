#pragma once
// Extended attributes as strings. No rights are checked.
//
// Thread: the loop's.

#include "fuse-client/vfs/vfs.h"

namespace dfs {

inline kj::Promise<Outcome<std::string>> textAttribute(Vfs& vfs, InodeId ino, std::string name) {
  // Returns an empty string if the attribute does not exist or the inode is gone.
  return vfs.getxattr(ino, kj::mv(name))
      .then([](Outcome<kj::Array<kj::byte>>&& value) -> Outcome<std::string> {
        if (value.err() == Errno::NO_DATA || value.err() == Errno::STALE) return std::string();
        if (!value.ok()) return value.err();
        return asString(*value);
      });
}

}  // namespace dfs
