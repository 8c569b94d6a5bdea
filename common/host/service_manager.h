#pragma once
// Startup notification for systemd units of Type=notify; sd_notify(3) has the protocol.
//
// Thread: any.

#include <string>

namespace dfs {

bool hasServiceManager();  // this process runs as such a unit

void notifyStarted(const std::string& status);
// Ends `systemctl start`, and sets the line that `systemctl status` shows; may be repeated. Does nothing without $NOTIFY_SOCKET.
// Call it before waiting for another machine: the boot waits for these units.

}  // namespace dfs
