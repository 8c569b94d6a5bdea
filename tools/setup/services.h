#pragma once
// Runs the daemons and the mount, either through systemd or as unsupervised background processes,
// with logs in /var/log/dfs and pid files in /run/dfs.
//
// Thread: main's; everything here may block. Owner: setUpMachine().
// Errors: thrown with a message that says where to look.

#include "tools/setup/machine.h"

#include <memory>

namespace dfs {

inline constexpr const char* kSetupRunDirectory = "/run/dfs";

class Services {
 public:
  virtual ~Services() = default;

  virtual bool isSystemd() const = 0;
  virtual void checkInstalled(const Daemon& daemon) = 0;
  virtual void checkMountPoint(const std::string& mountPoint) = 0;

  virtual bool runs(const Daemon& daemon) = 0;
  // Also returns true if the daemon was started by hand.

  virtual void start(const Daemon& daemon) = 0;
  virtual void stop(const Daemon& daemon) = 0;
  virtual std::string lastMessage(const Daemon& daemon) = 0;
  // Returns the last message in the daemon's log, and says where the rest is.

  virtual void startAtBoot(const Daemon& daemon, bool wanted, Rollback& rollback) = 0;
  // Enables the daemon's start at boot if `wanted` is set, and disables it otherwise.

  virtual void mountAtBoot(const std::string& source, const std::string& mountPoint,
                           Rollback& rollback) = 0;
  virtual void replaceMountSource(const std::string& mountPoint, const std::string& source,
                                  Rollback& rollback) = 0;
  // Replaces the name servers in the mount's line of fstab. If `source` is empty, the line is
  // commented out.

  virtual void mount(const std::string& mountPoint) = 0;
  // REQUIRES: mountAtBoot() was called, and client.toml names the cluster.
};

std::unique_ptr<Services> newServices(bool noSystemd);

}  // namespace dfs
