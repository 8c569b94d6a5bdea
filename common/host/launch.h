#pragma once
// Starting, watching and stopping daemons as processes of their own: for the embedded cluster and for `dfs dev`.
//
// Thread: the caller's; everything here may block. No loop is needed.

#include "common/base/ids.h"

#include <signal.h>
#include <sys/types.h>

#include <string>
#include <vector>

namespace dfs {

struct ProcessId {
  // A pid alone may name another process after a while; with the time of its birth it does not.
  pid_t pid = 0;
  uint64_t born = 0;  // clock ticks since boot, /proc/PID/stat field 22
};

uint64_t bornAt(pid_t pid);              // 0: there is no such process
bool isAlive(const ProcessId& process);  // a zombie is not
void awaitLastThread(const ProcessId& process);
// A process is a zombie once its first thread has ended, but keeps its files and locks until the last one has. Waits a few seconds at most.

std::vector<char*> argvOf(const std::vector<std::string>& words);
// As exec() takes them, with a null at the end. They point into `words`.

struct Launch {
  std::vector<std::string> argv;  // argv[0] is a path
  std::string output;             // where stdout and stderr go, appended
  bool ownSession = true;         // signals to the terminal's group do not reach it
  bool deaf = false;  // of endSignals() it hears SIGINT alone: who started it decides when it ends
};
ProcessId launch(const Launch& what);
// Throws with a sentence if the program cannot be started. No descriptor but the standard ones is passed on.

bool stopProcess(const ProcessId& process, uint32_t graceMs, int signal = SIGTERM);
// That signal, and SIGKILL when the time is over. True once it is gone. Reaps it if it is our child.

std::string programBeside(const std::string& name);
// The path of another program of ours: beside this one, else as PATH has it.

inline constexpr const char* kNewStoreWord = "new-store";
// A file that a person makes in the empty data directory of a store: the one that the cluster knows by this name is lost, and a
// new one may begin here. It goes with the beginning.

bool holdsStore(
    const std::string& dataDirectory);  // it has a store's identity, or the copy of that

uint64_t sizeOf(const std::string& file);  // 0 if there is none

std::string lastWords(const std::string& output, uint64_t from);
// Why a program of ours that writes there has ended, as it said itself: its last line past that offset, without its name.

bool takesConnections(const std::string& address);  // "HOST:PORT" or "unix:/path", within a second

std::string quickGet(const std::string& address, const std::string& path, uint32_t timeoutMs,
                     const std::string& token = "");
// GET over HTTP from "HOST:PORT" or "unix:/path": the body of a 200, else an empty string. A token is sent as Bearer.

std::string socketDirectory(const std::string& data);
// Where Unix sockets for that data directory lie: DATA/run, or a directory of a hashed name below /run/dfs (or /tmp) if paths
// there would not fit into a socket's address (108 bytes).

}  // namespace dfs
