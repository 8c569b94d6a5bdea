// The command line of dfs mirror.

#include "common/program/command_failure.h"
#include "common/text/size_parser.h"
#include "common/text/time_text.h"
#include "tools/dfs/place.h"
#include "tools/dfs/verb.h"
#include "tools/mirror/command/mirror_work.h"
#include "tools/mirror/source.h"

#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr uint64_t kBandwidthMin = 1024;  // below it, heartbeats alone would fill the link

struct MirrorVerb : MirrorOptions {
  CLI::App* line = nullptr;
  Task<void> (MirrorWork::*work)() = nullptr;
  std::string directory, everyText, bandwidthText;
  bool noTimer = false;

  CLI::Option* offerDirectory() {
    return line->add_option("dir", directory, "The directory, a PLACE")->type_name("DIR");
  }
  CLI::Option* offerSource() {
    return line->add_option("source", source, "ssh://[USER@]HOST[:PORT]/PATH")->type_name("SOURCE");
  }
  void offerOutput() {
    line->add_flag("--json", json, "Print JSON");
    line->add_flag("-q,--quiet", quiet, "Print only errors, and no progress");
  }
  void offerBandwidth() {
    line->add_option("--bwlimit", bandwidthText, "Bytes per second, like 5M; 0: no limit")
        ->type_name("SIZE");
  }
  void offerSettings() {
    line->add_option("--every", everyText, "The interval between updates (15m)")
        ->type_name("DURATION");
    line->add_option_function<uint32_t>(
            "--keep", [this](uint32_t n) { keep = n; }, "How many copies to keep (96)")
        ->check(CLI::Range(1U, kScheduleKeepMax));
    offerBandwidth();
    line->add_flag("--no-timer", noTimer, "Do not enable its systemd timer");
  }
  void offerYes() {
    line->add_flag("-y,--yes", yes, "Keep diverged contents in a snapshot, and follow the source");
  }
  void offerOffline() { line->add_flag("--offline", offline, "Do not contact the source"); }

  void readValues() {
    if (!source.empty()) parseSource(source);
    if (!everyText.empty()) everySec = intervalCalled(everyText);
    if (bandwidthText.empty()) return;
    auto size = parseSize(bandwidthText);
    if (!size.ok() || (*size != 0 && *size < kBandwidthMin))
      failCommand(kExitUsage, bandwidthText + " is not a valid limit; use 1K or more, like 5M");
    bytesPerSec = *size;
  }
};

kj::Own<Remote> attachForMirror(const Place& place, const std::string& what) {
  refuseClosedSockets(place.nameservers);
  auto remote = kj::heap<Remote>(place.nameservers, Remote::Root{place.subdir, place.top},
                                 what.c_str(), nullptr, adaptForMirror);
  remote->tree().followOnlyTrustedLinks();
  return remote;
}

int listMirrors(const Where& where, bool json) {
  auto status = ClusterClient(where).status();
  auto& mirrors = status.mirrors;
  JsonList records;
  std::vector<Cells> rows{{"DIRECTORY", "EVERY", "LAG", "STATE"}};
  for (auto& one : mirrors) {
    JsonObject record{{"path", one.path}, {"everySec", one.everySec}};
    record.update({{"lagSec", one.lagSec}, {"complete", one.complete}, {"behind", one.behind}});
    if (json) std::cout << records.next(record);
    const char* state = one.behind ? "behind" : "ok";
    rows.push_back({one.path, exactDuration(one.everySec), durationText(one.lagSec),
                    one.complete ? state : "no copy yet"});
  }
  std::cout << (json ? records.end() : mirrors.empty() ? "no mirrors\n" : tableText(kj::mv(rows)));
  if (json || status.mirrored.empty()) return kExitOk;
  std::vector<Cells> sources{{"MIRRORED", "BY MIRROR", "LAST PULLED"}};
  for (auto& one : status.mirrored)
    sources.push_back({one.path, one.mirror, durationText(one.ageSec) + " ago"});
  std::cout << "\n" << tableText(kj::mv(sources));
  return kExitOk;
}

int runMirrorVerb(const Where& where, MirrorVerb& verb) {
  verb.readValues();
  if (verb.line->count("dir") == 0) return listMirrors(where, verb.json);
  bool reads = verb.work == &MirrorWork::status || verb.work == &MirrorWork::verify;
  auto place = placeIn(where, verb.directory, !reads);
  if (place.device != 0 && geteuid() == 0 && !verb.noTimer)
    verb.timerPath = std::filesystem::absolute(verb.directory).lexically_normal();
  auto remote = attachForMirror(place, "dfs mirror " + verb.line->get_name());
  Operand operand{verb.directory, place.path};
  Job job(*remote, {operand}, !verb.quiet);
  MirrorWork work(job, verb, operand);
  auto step = [&](const Operand&) -> kj::Promise<void> { return (work.*verb.work)(); };
  remote->run(job.each(step, verb.json));
  return job.exitCode();
}

Task<void> serveOnStandardStreams(Remote& remote, const Operand& operand, bool& succeeded) {
  auto inode = co_await remote.must(remote.tree().find(operand.path + "/"), operand.given);
  MirrorDirectory directory(remote.tree().host(), remote.caller(), inode, operand.given);
  auto input = remote.io().lowLevelProvider->wrapInputFd(STDIN_FILENO);
  auto output = remote.io().lowLevelProvider->wrapOutputFd(STDOUT_FILENO);
  MirrorChannel channel(remote.env().clock, *input, *output);
  succeeded = co_await serveMirror(directory, channel);
}

int runServe(const Where& where, const std::string& given) {
  for (int fd : {STDIN_FILENO, STDOUT_FILENO}) {
    struct stat about = {};
    if (fstat(fd, &about) != 0 || !(S_ISFIFO(about.st_mode) || S_ISSOCK(about.st_mode)))
      failCommand(kExitUsage, "this command is run by `dfs mirror` on the target, through ssh");
  }
  auto place = placeIn(where, given, false);
  auto remote = attachForMirror(place, "dfs mirror serve");
  bool succeeded = false;
  remote->run(serveOnStandardStreams(*remote, {given, place.path}, succeeded));
  return succeeded ? kExitOk : kExitFailed;
}

MirrorVerb& addMirrorVerb(Tool& tool, CLI::App* line, Task<void> (MirrorWork::*work)(),
                          const char* example) {
  auto verb = std::make_shared<MirrorVerb>();
  verb->line = addClusterOptions(tool, line, false);
  verb->work = work;
  line->footer(std::string(kPlaceForms) + "Example:\n  " + example);
  tool.setAction(line, [&tool, verb]() { return runMirrorVerb(tool.where, *verb); });
  return *verb;
}

void addMirrorServe(Tool& tool, CLI::App& mirror) {
  auto directory = std::make_shared<std::string>();
  auto line = mirror.add_subcommand("serve", "Send a directory to its mirrors; ssh runs this");
  addClusterOptions(tool, line, false);
  line->add_option("dir", *directory, "The directory, a PLACE")->type_name("DIR")->required();
  line->footer(
      "Example, in authorized_keys:\n"
      "  restrict,command=\"dfs mirror serve /mnt/dfs/home\" ssh-ed25519 AAAA...");
  tool.setAction(line, [&tool, directory]() { return runServe(tool.where, *directory); });
}

}  // namespace

void addMirror(Tool& tool) {
  auto mirror = tool.addFamily("mirror", "Keep a copy of another cluster's directory");
  mirror->footer("Example:\n  dfs mirror add ssh://root@host1/mnt/dfs/home /mnt/dfs/home");

  auto& add = addMirrorVerb(
      tool, mirror->add_subcommand("add", "Create a mirror or change its settings, and update it"),
      &MirrorWork::add, "dfs mirror add ssh://root@host1/mnt/dfs/home /mnt/dfs/home --every 1h");
  add.offerSource()->required();
  add.offerDirectory()->required();
  add.offerSettings();
  add.offerOutput();

  auto& status =
      addMirrorVerb(tool, mirror->add_subcommand("status", "Show one mirror, or list all"),
                    &MirrorWork::status, "dfs mirror status /mnt/dfs/home");
  status.offerDirectory();
  status.line->add_flag("--json", status.json, "Print JSON");

  auto& sync = addMirrorVerb(tool, mirror->add_subcommand("sync", "Update a mirror now"),
                             &MirrorWork::sync, "dfs mirror sync /mnt/dfs/home");
  sync.offerDirectory()->required();
  sync.line->add_flag("--due", sync.due,
                      "Only if its interval is over, and nobody else updates it");
  sync.line->add_flag("--restart", sync.restart, "Do not continue an interrupted update");
  sync.line->add_flag("--full", sync.full, "Compare all files with the source, and repair them");
  sync.offerYes();
  sync.offerBandwidth();
  sync.offerOutput();

  auto& verify = addMirrorVerb(
      tool,
      mirror->add_subcommand("verify", "Compare the last copy with the source, byte for byte"),
      &MirrorWork::verify, "dfs mirror verify /mnt/dfs/home");
  verify.offerDirectory()->required();
  verify.offerOutput();

  auto& promote = addMirrorVerb(
      tool, mirror->add_subcommand("promote", "Make a mirror writable, in place of its source"),
      &MirrorWork::promote, "dfs mirror promote /mnt/dfs/home");
  promote.offerDirectory()->required();
  promote.offerOffline();
  promote.line->add_flag("--planned", promote.planned, "Only with all that the demoted source has")
      ->excludes("--offline");
  promote.offerOutput();

  auto& demote = addMirrorVerb(
      tool,
      mirror->add_subcommand("demote", "Make a directory read-only, and a mirror of its copy"),
      &MirrorWork::demote, "dfs mirror demote /mnt/dfs/home ssh://root@standby/mnt/dfs/home");
  demote.offerDirectory()->required();
  demote.offerSource();
  demote.offerSettings();
  demote.offerYes();
  demote.offerOutput();

  auto& rm = addMirrorVerb(tool, mirror->add_subcommand("rm", "Stop mirroring; the data stays"),
                           &MirrorWork::remove, "dfs mirror rm /mnt/dfs/home");
  rm.offerDirectory()->required();
  rm.offerOffline();
  rm.offerOutput();

  addMirrorServe(tool, *mirror);
}

}  // namespace dfs
