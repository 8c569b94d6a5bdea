#pragma once
// Files, programs and addresses of this machine, as a setup needs them.
//
// Thread: main's; everything here may block.

#include "common/host/subprocess.h"

#include <string>
#include <vector>

namespace dfs {

void rewriteFile(const std::string& path, const std::string& text);
// Replaces the file atomically. It follows a symbolic link, and keeps the file's mode.

std::vector<std::string> entriesOf(const std::string& directory);
// Returns the sorted names, without lost+found, or no names if the directory is missing.

void mustRun(const std::vector<std::string>& argv, const std::string& failure);
// Runs a program. Unless that succeeds, it throws with `failure` and the program's last line.

std::string ownAddress(const std::string& peer);
// Returns the IP address ("192.0.2.1", "[2001:db8::1]") at which other machines most likely reach
// this one. That is the source address of the route to `peer` (HOST:PORT, may be empty), else the
// address that the host name resolves to, else an address of the interface with the default route,
// else any. Among these fallbacks, container bridges come last, and IPv4 comes before IPv6. The
// result is empty if there is only loopback. No packet is sent to `peer`.

bool isCalledFromElsewhere(const std::string& port);
// Returns true if another machine has a TCP connection to this port.

std::string joined(const std::vector<std::string>& list);  // Joins the items with commas.

}  // namespace dfs
