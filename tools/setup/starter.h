#pragma once
// Starts the daemons of a setup, waits for them and reports each step.
//
// Thread: main's; everything here blocks. Owner: setUpMachine().
// Errors: those of common/program/command_failure.h.

#include "tools/setup/services.h"

#include <functional>

namespace dfs {

inline constexpr uint32_t kCallWaitMs = 10'000;
// How long to wait for the cluster to connect to a new daemon.

class DaemonStarter {
 public:
  DaemonStarter(Services& services, Rollback& rollback)
      : services_(services), rollback_(rollback) {}

  bool start(const Daemon& daemon, bool stopOnFailure);
  // Returns false if the daemon runs already. With `stopOnFailure` the rollback stops it, so
  // `daemon` must outlive the rollback.

  void await(const Daemon& daemon, const std::string& failure, const std::function<bool()>& done);
  // Waits until `done` returns true. Throws if the daemon exits, or with `failure` after a minute
  // without progress.

 private:
  Services& services_;
  Rollback& rollback_;
};

void printStep(const std::string& line);
void reportDaemon(const Daemon& daemon, const std::string& state,
                  const std::string& storageClass = "");
[[noreturn]] void refuseUnreached(const Daemon& daemon);

}  // namespace dfs
