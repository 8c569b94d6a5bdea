#pragma once
// Unix stream sockets in the abstract namespace, and the users at their ends. A name belongs to a network namespace, like a TCP port.
// It has no permissions, and goes with its listener.
//
// Thread: any; nothing waits. The sockets do not block.

#include <kj/io.h>
#include <sys/types.h>

#include <string>

namespace dfs {

kj::AutoCloseFd listenAbstract(const std::string& name);  // throws if the name is taken
kj::AutoCloseFd connectAbstract(const std::string& name);
// From a name that the kernel chooses. -1: no listener, or a full backlog.

void enlargeSendBuffer(int socket);
// To several large frames, or to what net.core.wmem_max allows a process without privileges.

std::string globalUserName(uid_t uid);
// A uid of this process's user namespace, qualified by that namespace and by the running kernel. Empty without /proc, and for the uid
// that stands for all unmapped users.

std::string ownSocketName(int socket);
std::string peerSocketName(int socket);
// The abstract name of that end, qualified by this process's network namespace. Empty without /proc, or if it has no such name.

}  // namespace dfs
