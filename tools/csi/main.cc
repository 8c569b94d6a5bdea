// dfs-csi: provides Kubernetes volumes through the Container Storage Interface.
//
// Thread: main's, which runs the loop. Flags: --help.

#include "common/async/retry.h"
#include "common/host/group_memory.h"
#include "common/host/launch.h"
#include "common/host/own_address.h"
#include "common/host/real_env.h"
#include "common/net/address.h"
#include "common/program/config.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/split.h"
#include "tools/csi/controller.h"
#include "tools/csi/grpc_server.h"
#include "tools/csi/identity.h"
#include "tools/csi/ids.h"
#include "tools/csi/node.h"

#include <unistd.h>

#include <iostream>

namespace dfs::csi {
namespace {

constexpr uint64_t kStopMs = 5'000;  // for running calls, and again to end the session

struct Flags {
  std::string socket;
  bool controller = false;
  std::string node;
  std::string registrationSocket;
  std::vector<std::string> nameservers;
  std::string directory = "/volumes";
  std::string driverName = "csi.dfs";
  std::vector<std::string> mountCommand;
  uint64_t timeoutSec = 60;
  LogOptions log{"info", "", "csi"};
};

void declareFlags(Settings& s, Flags& f) {
  s.text(f.socket, "socket", "PATH", "Unix socket to listen on");
  s.flag(f.controller, "controller", "Serve the Controller service, which manages volumes");
  s.text(f.node, "node", "NAME", "Serve the Node service, which mounts volumes, as this node");
  s.text(f.registrationSocket, "registration-socket", "PATH",
         "A second socket, in the kubelet's plugins_registry directory");
  s.list(f.nameservers, "nameserver", "ADDR", "Name server address: HOST:PORT or unix:/path");
  s.text(f.directory, "directory", "PATH", "Directory of the cluster that holds the volumes");
  s.text(f.driverName, "driver-name", "NAME", "Name of the driver in Kubernetes");
  s.list(f.mountCommand, "mount-command", "PROGRAM[,ARG...]", "Run this instead of dfs-mount");
  s.number(f.timeoutSec, "timeout", "SECONDS", "How long a call waits for the cluster");
  s.text(f.log.level, "log-level", "LEVEL", "debug, info, warning or error");
  s.examples(
      "  dfs-csi --controller --socket /csi/csi.sock --nameserver host1:7400\n"
      "  dfs-csi --node node1 --socket /csi/csi.sock --nameserver host1:7400\n");
}

std::string usageError(const Flags& f) {
  if (!f.socket.starts_with('/')) return "--socket needs an absolute path";
  if (!f.controller && f.node.empty()) return "give --controller, --node NAME, or both";
  if (!f.registrationSocket.empty() && f.node.empty()) return "--registration-socket needs --node";
  if (f.nameservers.empty()) return "--nameserver is required";
  for (auto& address : f.nameservers) {
    auto wrong = wrongAddress(address.c_str());
    KJ_IF_MAYBE(why, wrong) return why->cStr();
  }
  auto parts = split(f.directory, '/');
  if (parts.empty() || !std::all_of(parts.begin(), parts.end(), isId)) {
    return "--directory takes a plain path below the root, like /volumes";
  }
  if (!isId(f.driverName) || f.driverName.size() > 63) return "--driver-name takes a domain name";
  if (f.timeoutSec < 1 || f.timeoutSec > 3600) return "--timeout takes 1 to 3600 seconds";
  return "";
}

VfsOptions clientOptionsOf(const Flags& f) {
  return {.nameservers = f.nameservers,
          .host = hostName(),
          .what = "dfs-csi",
          .softTimeoutMs = f.timeoutSec * 1000,
          .accessTimes = AccessTimes::NEVER,
          .groupMemory = groupMemoryFor(f.nameservers)};
}

MountSettings mountSettingsOf(const Flags& f) {
  auto command = f.mountCommand;
  if (command.empty()) command = {"dfs-mount", "--config=/dev/null"};
  if (!command[0].starts_with('/')) command[0] = programBeside(command[0]);
  return {command, f.nameservers, f.directory, f.timeoutSec * 1000};
}

int serve(const Flags& f) {
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  Methods methods;
  Identity identity(f.driverName, f.socket, methods);
  std::optional<Controller> controller;
  if (f.controller) controller.emplace(real.env, clientOptionsOf(f), f.directory, methods);
  std::optional<Node> node;
  if (!f.node.empty()) node.emplace(f.node, mountSettingsOf(f), methods);
  std::vector<std::string> sockets = {f.socket};
  if (!f.registrationSocket.empty()) sockets.push_back(f.registrationSocket);
  auto server = serveGrpc(methods, sockets);
  KJ_LOG(INFO, "listening", f.socket.c_str());

  auto end = endSignal(io.unixEventPort).ignoreResult().exclusiveJoin(identity.rejected());
  if (controller) end = end.exclusiveJoin(controller->run());
  auto failure = attempt(kj::mv(end)).wait(io.waitScope);
  KJ_IF_MAYBE(e, failure) KJ_LOG(ERROR, "stopping", *e);
  // Kubernetes repeats the calls that do not finish.
  (void)attempt(withTimeout(real.env, kStopMs, server->drain())).wait(io.waitScope);
  if (controller)
    (void)attempt(withTimeout(real.env, kStopMs, controller->detach())).wait(io.waitScope);
  _exit(failure == nullptr ? kExitOk : kExitFailed);  // see GrpcServer
}

int run(int argc, char** argv) {
  Flags flags;
  Settings settings("dfs-csi", "Provides Kubernetes volumes on a DFS cluster.", "");
  declareFlags(settings, flags);
  KJ_IF_MAYBE(code, settings.parse(argc, argv)) return *code;
  if (auto error = usageError(flags); !error.empty()) {
    std::cerr << "dfs-csi: " << error << "\n";
    return kExitUsage;
  }
  if (settings.onlyChecks()) return kExitOk;
  return runLogged("dfs-csi", flags.log, [&]() { return serve(flags); });
}

}  // namespace
}  // namespace dfs::csi

int main(int argc, char** argv) {
  dfs::prepareProcess();
  return dfs::csi::run(argc, argv);
}
