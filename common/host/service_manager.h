#pragma once
// Startup notification for systemd units of Type=notify; sd_notify(3) has the protocol.
//
// Thread: any.

#include <string>

namespace dfs {

bool hasServiceManager();  // Returns whether this process runs as such a unit.

void notifyStarted(const std::string& status);
// Lets `systemctl start` return, and sets the line that `systemctl status` shows. It may be called
// repeatedly, and does nothing without $NOTIFY_SOCKET. Call it before waiting for another machine,
// because the boot waits for these units.

}  // namespace dfs
