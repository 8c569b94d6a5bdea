#include "tools/setup/services.h"

#include "common/host/fstab.h"
#include "common/host/whole_file.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/program/local_daemon.h"
#include "common/text/split.h"
#include "tools/setup/host.h"

#include <kj/debug.h>

#include <filesystem>
#include <map>
#include <sstream>

namespace dfs {
namespace {

constexpr const char* kDaemonLogs = "/var/log/dfs";
constexpr uint32_t kDaemonStopMs = 30'000;

void requireStopped(const Daemon& daemon) {
  if (!daemon.dataInUse()) return;
  failCommand(kExitFailed,
              daemon.title() + " was started by other means; stop it, and repeat the command");
}

class Systemd final : public Services {
 public:
  bool isSystemd() const override { return true; }

  void checkInstalled(const Daemon& daemon) override {
    if (!runProgram({"systemctl", "cat", daemon.unit}).ok()) notInstalled(daemon.unit + ".service");
  }

  void checkMountPoint(const std::string& mountPoint) override {
    if (!std::filesystem::exists("/sbin/mount.dfs")) notInstalled("/sbin/mount.dfs");
    auto entry = fstabEntryAt(readWholeFile(kFstab), mountPoint);
    if (!entry || entry->isDfs()) return;
    failCommand(kExitUnsafe, "/etc/fstab mounts another file system at " + mountPoint +
                                 "; choose another directory with --mount");
  }

  bool runs(const Daemon& daemon) override {
    return daemon.dataInUse() || runProgram({"systemctl", "is-active", daemon.unit}).ok();
  }

  void start(const Daemon& daemon) override {
    // "restart" does not wait for the pause of a unit that keeps failing.
    if (!runProgram({"systemctl", "restart", daemon.unit}).ok())
      failCommand(kExitFailed, daemon.title() + " does not start: " + lastMessage(daemon));
    hideFromGateway(daemon.data());
  }

  void stop(const Daemon& daemon) override {
    mustRun({"systemctl", "stop", daemon.unit}, daemon.title() + " cannot be stopped");
    requireStopped(daemon);
  }

  std::string lastMessage(const Daemon& daemon) override { return journalOf(daemon.unit); }

  void startAtBoot(const Daemon& daemon, bool wanted, Rollback& rollback) override {
    if (runProgram({"systemctl", "is-enabled", daemon.unit}).ok() == wanted) return;
    auto set = [unit = daemon.unit](bool on) {
      mustRun({"systemctl", on ? "enable" : "disable", unit}, "systemctl has failed for " + unit);
    };
    set(wanted);
    rollback.add([set, wanted]() { set(!wanted); });
  }

  void mountAtBoot(const std::string& source, const std::string& mountPoint,
                   Rollback& rollback) override {
    // An automount, because after a power failure the quorum may come later than this machine.
    auto reload = []() { mustRun({"systemctl", "daemon-reload"}, "systemd cannot reload"); };
    if (auto text = readWholeFile(kFstab); !fstabEntryAt(text, mountPoint)) {
      rollback.add(reload);
      rollback.keepFile(kFstab);
      rewriteFile(kFstab, withFstabEntry(text, {source, mountPoint, "dfs"},
                                         "_netdev,nofail,x-systemd.automount"));
    }
    reload();
  }

  void replaceMountSource(const std::string& mountPoint, const std::string& source,
                          Rollback& rollback) override {
    auto before = readWholeFile(kFstab);
    auto text = withFstabNameServers(before, mountPoint, source);
    if (text == before) return;
    if (source.empty()) {
      auto unit = runProgram({"systemd-escape", "--path", "--suffix=automount", mountPoint});
      if (unit.ok()) runProgram({"systemctl", "stop", unit.lastLine});
    }
    rollback.keepFile(kFstab);
    rewriteFile(kFstab, text);
    mustRun({"systemctl", "daemon-reload"}, "systemd cannot reload");
  }

  void mount(const std::string& mountPoint) override {
    if (runProgram({"systemctl", "restart", mountPoint}).ok()) return;
    failCommand(kExitFailed, mountPoint + " cannot be mounted: " + journalOf(mountPoint));
  }

 private:
  static void hideFromGateway(const std::string& data) {
    // dfs-generator writes this file. A gateway applies it when it starts.
    const auto* hidden = "/run/systemd/generator/dfs-http.service.d/data-directories.conf";
    if (readWholeFile(hidden).find("\"-" + data + "\"") != std::string::npos) return;
    runProgram({"systemctl", "daemon-reload"});
    for (const char* gateway : {"dfs-http", "dfs-s3"}) {
      if (runProgram({"systemctl", "is-active", gateway}).ok())
        runProgram({"systemctl", "--no-block", "restart", gateway});
    }
  }

  static std::string journalOf(const std::string& unit) {
    // The unit's own last line: systemd's messages about it have another transport.
    auto last = runProgram({"journalctl", "--unit", unit, "--lines=1", "--output=cat", "--quiet",
                            "_TRANSPORT=stdout"});
    return last.lastLine + " (see `journalctl -u " + unit + "`)";
  }

  [[noreturn]] static void notInstalled(const std::string& what) {
    failCommand(kExitNotFound,
                what + " is not installed. Install DFS as a package, or pass --no-systemd");
  }
};

class Background final : public Services {
 public:
  bool isSystemd() const override { return false; }
  void checkInstalled(const Daemon& daemon) override { programBeside(daemon.program); }
  void checkMountPoint(const std::string& mountPoint) override { programBeside("dfs-mount"); }

  bool runs(const Daemon& daemon) override { return daemon.dataInUse() || localOf(daemon).runs(); }

  void start(const Daemon& daemon) override {
    std::filesystem::create_directories(kDaemonLogs);
    auto local = localOf(daemon);
    std::filesystem::remove(local.output());
    local.start({daemon.program});
    started_[daemon.unit] = local.process;
    rewriteFile(pidFileOf(daemon), std::to_string(local.process.pid) + "\n");
  }

  void stop(const Daemon& daemon) override {
    stopProcess(processOf(daemon), kDaemonStopMs);
    requireStopped(daemon);
    std::filesystem::remove(pidFileOf(daemon));
  }

  std::string lastMessage(const Daemon& daemon) override {
    auto local = localOf(daemon);
    auto file = sizeOf(local.output()) > 0 ? local.output() : local.log;
    return lastWords(file, 0) + " (see " + local.log + ")";
  }

  void startAtBoot(const Daemon& daemon, bool wanted, Rollback& rollback) override {}
  void mountAtBoot(const std::string& source, const std::string& mountPoint,
                   Rollback& rollback) override {}
  void replaceMountSource(const std::string& mountPoint, const std::string& source,
                          Rollback& rollback) override {}

  void mount(const std::string& mountPoint) override {
    mustRun({"dfs-mount", mountPoint}, mountPoint + " cannot be mounted");
  }

 private:
  LocalDaemon localOf(const Daemon& daemon) const {
    LocalDaemon local{daemon.unit, kDaemonLogs, processOf(daemon)};
    local.log = daemon.config.get("log_file", local.log);
    local.config = daemon.config.path();
    return local;
  }
  static std::string pidFileOf(const Daemon& daemon) {
    return kSetupRunDirectory + ("/" + daemon.unit + ".pid");
  }

  ProcessId processOf(const Daemon& daemon) const {
    // One that has just been started may not show its arguments yet.
    if (started_.contains(daemon.unit)) return started_.at(daemon.unit);
    // A stale file may name another process by now.
    pid_t pid = 0;
    std::istringstream(readWholeFile(pidFileOf(daemon))) >> pid;
    auto argv = split(readWholeFile("/proc/" + std::to_string(pid) + "/cmdline"), '\0');
    bool ours =
        argv.size() > 2 && argv[0].ends_with(daemon.program) && argv[2] == daemon.config.path();
    return ours ? ProcessId{pid, bornAt(pid)} : ProcessId();
  }

  std::map<std::string, ProcessId> started_;  // by unit
};

}  // namespace

std::unique_ptr<Services> newServices(bool noSystemd) {
  // As sd_booted(3).
  if (!noSystemd && std::filesystem::is_directory("/run/systemd/system")) {
    return std::make_unique<Systemd>();
  }
  return std::make_unique<Background>();
}

}  // namespace dfs
