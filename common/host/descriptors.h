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
// A stream socket; flags: SOCK_NONBLOCK. -1 if nobody answers.
kj::AutoCloseFd listenUnix(const std::string& path, mode_t mode);
// Non-blocking. Replaces what is at that path. Throws if it cannot.
uid_t peerUid(int socket);

bool sendDescriptors(int socket, const std::vector<int>& fds);
// One byte with up to 128 of them. False: the peer is gone.
std::vector<kj::AutoCloseFd> receiveDescriptors(int socket);  // none also if the peer is gone

}  // namespace dfs
