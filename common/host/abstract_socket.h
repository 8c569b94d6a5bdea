#pragma once
// Unix stream sockets in the abstract namespace, and the users at their ends. A name belongs to a
// network namespace, like a TCP port. It has no permissions, and disappears with its listener.
//
// Thread: any; nothing waits. The sockets do not block.

#include <kj/io.h>
#include <sys/types.h>

#include <string>

namespace dfs {

kj::AutoCloseFd listenAbstract(const std::string& name);  // throws if the name is taken
kj::AutoCloseFd connectAbstract(const std::string& name);
// Connects from a name that the kernel chooses. Returns -1 if there is no listener, or if its
// backlog is full.

void enlargeSendBuffer(int socket);
// Enlarges the buffer to hold several large frames or, in a process without privileges, as far as
// net.core.wmem_max allows.

std::string globalUserName(uid_t uid);
// Returns `uid` qualified by this process's user namespace and by the running kernel. Returns an
// empty string without /proc, and for the uid that stands for all unmapped users.

std::string ownSocketName(int socket);
std::string peerSocketName(int socket);
// These return the abstract name of that end of the socket, qualified by this process's network
// namespace. They return an empty string without /proc, or if that end has no abstract name.

}  // namespace dfs
