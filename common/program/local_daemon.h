#pragma once
// Starting, awaiting and stopping daemons without a service manager: for the embedded cluster,
// `dfs dev` and `dfs init --no-systemd`.
//
// Thread: the caller's, which it blocks. Owner: the launcher. The process outlives the object, so
// the launcher records `process` to find it again. Errors: those of command_failure.h.

#include "common/host/launch.h"

#include <functional>
#include <span>

namespace dfs {

using Argv = std::vector<std::string>;

struct LocalDaemon {
  std::string name;
  std::string logDirectory;
  ProcessId process = {};
  std::string log = logDirectory + "/" + name + ".log";
  std::string config = "/dev/null";  // the files in /etc/dfs describe the machine's own daemons
  uint64_t outputStart = 0;          // bytes that earlier runs have written to output()

  void start(Argv argv, bool sigintOnly = false);
  // Looks argv[0] up with programBeside(), and appends --config and --log-file.
  // With `sigintOnly`, the process ignores all termination signals except SIGINT.

  bool runs() const { return isAlive(process); }
  std::string output() const { return logDirectory + "/" + name + ".out"; }  // stdout and stderr
};

Argv nameServerArgv(const std::string& name, const std::string& data, size_t stores);
Argv storeArgv(const std::string& name, const std::string& data, const std::string& nameServers);
void addCreateFlags(Argv& argv, uint32_t replicas, uid_t rootUid, gid_t rootGid);

bool awaitReady(const std::vector<LocalDaemon>& daemons, uint32_t limitMs,
                const std::function<bool()>& ready);
// Returns false on timeout. If a daemon exits first, throws with the last line of its output.

std::string stopDaemons(std::span<const LocalDaemon> daemons, uint32_t graceMs,
                        int signal = SIGTERM);
// Signals all daemons at once, then gives each `graceMs` before SIGKILL. Returns the name of a
// daemon that survives even that, or else an empty string. Do not use it for mounts, because the
// signal may be sent twice.

}  // namespace dfs
