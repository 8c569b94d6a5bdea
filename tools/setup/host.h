#pragma once
// Files, programs and addresses of this machine, as a setup needs them.
//
// Thread: main's; everything here may block.

#include "common/host/subprocess.h"

#include <string>
#include <vector>

namespace dfs {

void rewriteFile(const std::string& path, const std::string& text);
// Atomically; through a symbolic link, and with the mode that the file has.

std::vector<std::string> entriesOf(const std::string& directory);
// Sorted names, without lost+found. None if the directory is missing.

void mustRun(const std::vector<std::string>& argv, const std::string& failure);
// Throws with `failure` and the program's last line unless it succeeds.

std::string ownAddress(const std::string& peer);
// The IP address ("192.0.2.1", "[2001:db8::1]") at which other machines most likely reach this one: the source of the route to `peer`
// (HOST:PORT, may be empty), else the one that the host name stands for, else one of the interface with the default route, else any.
// Empty if there is only loopback. No packet is sent to `peer`.

bool isCalledFromElsewhere(const std::string& port);
// Another machine has a TCP connection to this port.

std::string joined(const std::vector<std::string>& list);  // with commas

}  // namespace dfs
