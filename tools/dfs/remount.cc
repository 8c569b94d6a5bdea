// dfs remount: asks running mounts to replace their program.

#include "common/host/descriptors.h"
#include "common/host/launch.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/dfs/verb.h"

#include <poll.h>
#include <sys/socket.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr int kRemountMs = 60'000;  // longer than the mount's own limits together

struct RemountRequest {
  std::string path, program;
  bool all = false;
};

bool mayRemount(const MountLine& mount) {
  return geteuid() == 0 || geteuid() == mount.owner;
}

int remountOne(const MountLine& mount, const std::string& program) {
  auto fail = [&mount](int code, const std::string& why) {
    std::cerr << "dfs: " << shown(mount.point) << ": " << shown(why) << "\n";
    return code;
  };
  if (!mayRemount(mount))
    return fail(kExitDenied, "only root or the user who mounted it can remount it");
  auto socket =
      connectUnix(remountSocket(makedev(mount.major, mount.minor), mount.owner), SOCK_NONBLOCK);
  // A user's directory is below /tmp, where it may lead to anybody's socket.
  if (socket == nullptr || peerUid(socket) != mount.owner) {
    return fail(kExitFailed,
                "its process has ended, or runs in a container; unmount it and mount it again");
  }
  send(socket, program.data(), program.size(), MSG_NOSIGNAL);
  shutdown(socket, SHUT_WR);
  pollfd reply{socket, POLLIN, 0};
  if (poll(&reply, 1, kRemountMs) != 1)
    return fail(kExitTimeout, "its process does not answer; is it stopped?");
  std::string text(4096, 0);
  text.resize(std::max<ssize_t>(0, read(socket, text.data(), text.size())));
  if (text.empty()) return fail(kExitFailed, "its process has ended meanwhile; see its log");
  if (!text.starts_with(kRemounted))
    return fail(kExitFailed, "it keeps running as before: " + text);
  std::cout << shown(mount.point) << " runs version " << shown(text.substr(kRemounted.size()))
            << "\n";
  return kExitOk;
}

int remountAll(const std::string& program) {
  size_t done = 0, failed = 0;
  for (auto& mount : dfsMounts()) {
    if (mayRemount(mount)) ++(remountOne(mount, program) == kExitOk ? done : failed);
  }
  if (done + failed == 0) std::cout << "there is no mount to replace\n";
  if (failed == 0) return kExitOk;
  return done == 0 ? kExitFailed : kExitPartial;
}

int runRemount(const RemountRequest& request) {
  if (request.path.empty() != request.all)
    failCommand(kExitUsage, "give either a mount point or --all");
  auto program = mountPath(request.program.empty() ? programBeside("dfs-mount") : request.program);
  if (request.all) return remountAll(program);
  auto path = mountPath(request.path);
  auto mount = mountedAt(path).orDefault(MountLine());
  if (!mount.isDfs()) failCommand(kExitNotFound, "no DFS is mounted at " + path);
  return remountOne(mount, program);
}

}  // namespace

void addRemount(Tool& tool) {
  auto request = std::make_shared<RemountRequest>();
  auto* verb = tool.app.add_subcommand("remount", "Upgrade a mount while programs keep using it");
  verb->add_option("mountpoint", request->path, "The mount point");
  verb->add_flag("--all", request->all, "Every mount of this machine that you may remount");
  verb->add_option("--program", request->program, "Run this dfs-mount instead of the installed one")
      ->type_name("FILE");
  verb->footer(
      "Open files, locks and unsynced writes survive, and the mount keeps its options.\n"
      "If the new program cannot take over, the old one keeps serving.\n"
      "Example:\n"
      "  dfs remount --all");
  tool.setAction(verb, [request]() { return runRemount(*request); });
}

}  // namespace dfs
