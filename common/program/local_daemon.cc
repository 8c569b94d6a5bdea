#include "common/program/local_daemon.h"

#include "common/host/stopwatch.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"

namespace dfs {

void LocalDaemon::start(Argv argv, bool sigintOnly) {
  argv[0] = programBeside(argv[0]);
  argv.insert(argv.end(), {"--config", config, "--log-file", log});
  outputStart = sizeOf(output());
  process = launch({.argv = kj::mv(argv), .output = output(), .deaf = sigintOnly});
}

Argv nameServerArgv(const std::string& name, const std::string& data, size_t stores) {
  auto expected = std::to_string(stores);
  return {"dfs-nameserver", "--data", data, "--id", name, "--nodes-expected", expected};
}

Argv storeArgv(const std::string& name, const std::string& data, const std::string& nameServers) {
  return {"dfs-storaged", "--data", data, "--name", name, "--nameserver", nameServers};
}

void addCreateFlags(Argv& argv, uint32_t replicas, uid_t rootUid, gid_t rootGid) {
  argv.insert(argv.end(), {"--create", "--replicas", std::to_string(replicas), "--root-uid",
                           std::to_string(rootUid), "--root-gid", std::to_string(rootGid)});
}

bool awaitReady(const std::vector<LocalDaemon>& daemons, uint32_t limitMs,
                const std::function<bool()>& ready) {
  return pollUntil(limitMs, [&]() {
    if (ready()) return true;
    for (auto& daemon : daemons) {
      if (daemon.runs()) continue;
      auto reason = lastWords(daemon.output(), daemon.outputStart);
      failCommand(kExitFailed, daemon.name + " exited during startup: " + reason);
    }
    return false;
  });
}

std::string stopDaemons(std::span<const LocalDaemon> daemons, uint32_t graceMs, int signal) {
  for (auto& daemon : daemons) {
    if (daemon.runs()) kill(daemon.process.pid, signal);
  }
  std::string survivor;
  for (auto& daemon : daemons) {
    if (!stopProcess(daemon.process, graceMs, signal)) survivor = daemon.name;
  }
  return survivor;
}

}  // namespace dfs
