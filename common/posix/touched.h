#pragma once
// What a command changes of all that clients are told, by inode: one rule for the name server, which tells those who may remember it, and
// for the client that sends it, which forgets it itself (M).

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
// No inode: in cache registrations and invalidations it stands for the existence of every snapshot (F14).

struct Touched {
  InodeId ino;        // its attributes
  std::string name;   // and this name in it; empty: none
  bool named = false;  // a name of the command stands for it: who sent that may take it for another one
};

std::vector<Touched> touchedBy(schema::Command::Do::Reader what,
                               kj::FunctionParam<InodeId(InodeId, capnp::Data::Reader)> find);
// find: what a name in a directory stands for; 0 if that is not known, or nothing.

}  // namespace dfs
