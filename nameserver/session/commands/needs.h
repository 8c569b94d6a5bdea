#pragma once
// What a command needs of leases before it is applied (G6). It follows from traitsOf():
//
//   command    inodes that no other session may hold exclusively     names it touches
//   create     the directory                                         the new one, if it has one
//   link       the file, the directory                               the new one
//   unlink     the directory, and what the name stands for           the name
//   rename     both directories, and what both names stand for       both
//   setattr    the inode; nothing for a time of access                none
//   setxattr   the inode: a holder knows whether there are any       none
//   publish    the inode, which the sender itself must hold          none
//   punch      likewise                                              none
//   clone      both inodes, which the sender itself must hold        none
//
// Thread: the loop's. A function of the applied state: names change, so it is asked again after
// every wait.

#include "common/posix/touched.h"
#include "nameserver/meta/queries.h"

#include <rpc-schema/command.capnp.h>

#include <set>

namespace dfs {

using NameKey = std::pair<InodeId, std::string>;

struct LiveSession;

struct Needs {
  std::set<InodeId> free;
  std::set<NameKey> names;
  std::set<InodeId> held;  // must be held by the sender
  InodeId contents;        // whose bytes change; 0: nobody's
  bool appendsOnly = false;
};

Errno checkClientCommand(schema::Command::Reader command, SessionId session);
// INVAL: not a command that a client may send, not its own, or too large for the log.
bool maySucceed(const LiveSession& successor, const LiveSession* predecessor);
// The successor may send commands in the name of that session, whose process has crashed (U8).
Needs needsOf(Queries& queries, schema::Command::Reader command);
std::vector<Touched> touchedNow(Queries& queries, schema::Command::Reader command);
// What clients must drop from their caches before it is applied.

std::vector<InodeId> directoriesOpenedBy(Queries& queries, schema::Command::Reader command);
// Those that more users may be able to enter afterwards (P7).

bool mayBeOrdered(schema::Command::Reader command);
// Who holds exclusively what it needs can know what comes of it (applyInOrder).

}  // namespace dfs
