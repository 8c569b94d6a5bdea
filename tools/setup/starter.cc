#include "tools/setup/starter.h"

#include "common/host/launch.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"

#include <filesystem>
#include <iostream>
#include <utility>

namespace dfs {
namespace {

constexpr uint32_t kDaemonWaitMs = 60'000;  // without progress

uint64_t bytesBelow(const std::string& directory) {
  uint64_t bytes = 0;
  std::error_code changing;
  std::filesystem::recursive_directory_iterator entry(directory, changing);
  for (; !changing && entry != end(entry); entry.increment(changing))
    bytes += sizeOf(entry->path());
  return bytes;
}

}  // namespace

bool DaemonStarter::start(const Daemon& daemon, bool stopOnFailure) {
  throwIfInterrupted();
  if (services_.runs(daemon)) return false;
  if (stopOnFailure) rollback_.add([this, &daemon]() { services_.stop(daemon); });
  services_.start(daemon);
  return true;
}

void DaemonStarter::await(const Daemon& daemon, const std::string& failure,
                          const std::function<bool()>& done) {
  // A new name server first copies the metadata, which takes as long as it takes.
  auto fail = [&](int code, const std::string& what) {
    failCommand(code, daemon.title() + " " + what + ": " + services_.lastMessage(daemon));
  };
  auto doneOrDead = [&]() {
    if (done()) return true;
    if (!services_.runs(daemon)) fail(kExitFailed, "has exited");
    return false;
  };
  for (uint64_t bytes = 0; !waitUntil(kDaemonWaitMs, doneOrDead);) {
    auto now = daemon.isNameServer() ? bytesBelow(daemon.data()) : 0;
    if (now <= std::exchange(bytes, now)) fail(kExitTimeout, failure);
    printStep(daemon.title() + ": still waiting");
  }
}

void printStep(const std::string& line) {
  std::cout << shown(line) << std::endl;
}

void reportDaemon(const Daemon& daemon, const std::string& state, const std::string& storageClass) {
  printStep(daemon.title() + ": " + state + " at " + daemon.publicAddress() + ", data in " +
            daemon.data() + (storageClass.empty() ? "" : ", class " + storageClass));
}

void refuseUnreached(const Daemon& daemon) {
  failCommand(kExitUnreachable,
              "the cluster cannot connect to this machine at " + daemon.publicAddress() +
                  ". Open that TCP port in the firewall, or name another address with --advertise");
}

}  // namespace dfs
