#pragma once
// Handing file descriptors to other processes over a Unix socket.
//
// Thread: any; the calls block.

#include <kj/io.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace dfs {

kj::AutoCloseFd connectUnix(const std::string& path, int flags = 0);
// Connects a stream socket. `flags` may be SOCK_NONBLOCK. Returns -1 if nobody answers.

kj::AutoCloseFd listenUnix(const std::string& path, mode_t mode);
// Returns a non-blocking listener, which replaces whatever is at that path. Throws on failure.

uid_t peerUid(int socket);

bool sendDescriptors(int socket, const std::vector<int>& fds);
// Sends one byte with up to 128 descriptors. Returns false if the peer is gone.

std::vector<kj::AutoCloseFd> receiveDescriptors(int socket);  // Returns none if the peer is gone.

}  // namespace dfs
