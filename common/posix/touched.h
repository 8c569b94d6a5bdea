#pragma once
// Lists, by inode, the cacheable metadata that a command changes (M). The name server uses the list
// to invalidate the clients that may cache it, and the sending client to invalidate its own cache.

#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <kj/function.h>

#include <string>
#include <vector>

namespace dfs {

inline std::string textOf(capnp::Data::Reader name) {
  return std::string(reinterpret_cast<const char*>(name.begin()), name.size());
}

inline constexpr InodeId kAllSnapshots{UINT64_MAX};
// This is not a real inode. In cache registrations and invalidations it stands for the existence of
// every snapshot (F14).

struct Touched {
  InodeId ino;       // The inode whose attributes change.
  std::string name;  // A name in that directory that changes too, or empty if none.
  bool named = false;
  // The inode was found through a name in the command, so the sender may have resolved that name to
  // another inode.
};

std::vector<Touched> touchedBy(schema::Command::Do::Reader what,
                               kj::FunctionParam<InodeId(InodeId, capnp::Data::Reader)> find);
// `find` returns the inode that a name in a directory refers to, or 0 if there is none or it is not
// known.

}  // namespace dfs
