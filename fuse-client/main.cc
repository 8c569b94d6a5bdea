// dfs-mount: mounts a DFS cluster. Returns 0 only when the mount answers. By the name mount.dfs it is what
// mount(8) calls.

#include "common/base/checksum.h"
#include "common/host/group_memory.h"
#include "common/host/launch.h"
#include "common/host/mount_answers.h"
#include "common/host/mount_note.h"
#include "common/host/mounts.h"
#include "common/net/address.h"
#include "common/program/config.h"
#include "common/program/log.h"
#include "common/program/process.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"
#include "fuse-client/mount/cache_trimmer.h"
#include "fuse-client/mount/serve.h"
#include "fuse-client/options/arguments.h"
#include "fuse-client/options/mount_helper.h"
#include "fuse-client/options/mount_words.h"
#include "fuse-client/options/permission.h"
#include "fuse-client/process/last_word.h"

#include <kj/debug.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

constexpr uint64_t kStoresMax = 64;  // of an embedded cluster
constexpr size_t kLogNameBytesMax = 200;  // of a mount point in the name of its log
constexpr int kUsedMs = 5'000;       // within which what is mounted already must answer

bool isUsable(const std::string& directory) {
  // Anybody may make a directory below /tmp: what is somebody else's is none for our log.
  std::error_code ec;
  std::filesystem::create_directories(directory, ec);
  struct stat st {};
  return lstat(directory.c_str(), &st) == 0 && S_ISDIR(st.st_mode) && st.st_uid == geteuid() &&
         (st.st_mode & 022) == 0 && access(directory.c_str(), W_OK | X_OK) == 0;
}

std::string defaultLogFile(const std::string& mountpoint) {
  auto name = mountpoint.substr(1);
  std::ranges::replace(name, '/', '-');
  if (name.size() > kLogNameBytesMax) {
    // Its end, and a number, for others may end alike.
    auto number = kj::str(kj::hex(checksum(kj::StringPtr(name.c_str()).asBytes())));
    name = name.substr(name.size() - kLogNameBytesMax) + "-" + number.cStr();
  }
  std::vector<std::string> directories = {"/var/log/dfs"};
  if (geteuid() != 0) {
    // Who has no home that can be written to (a service's user) has one below /tmp.
    directories = {"/tmp/dfs-log-" + std::to_string(geteuid())};
    const char* home = getenv("HOME");
    if (home != nullptr && home[0] == '/') {
      directories.insert(directories.begin(), std::string(home) + "/.local/state/dfs");
    }
  }
  for (auto& directory : directories) {
    if (isUsable(directory)) return directory + "/mount-" + name + ".log";
  }
  KJ_FAIL_REQUIRE("there is no writable directory for the log; name a file with --log-file",
                  directories.front().c_str());
}

void refuseLiveMount(const std::string& mountpoint) {
  // Whether it answers or its servers are away: only a dead one may be cleaned up, and only that says so at once.
  KJ_REQUIRE(!isDfsMountPoint(mountpoint) || answerOf(mountpoint, kUsedMs) == Answer::NO,
             "DFS is mounted there already; `dfs umount` ends that", mountpoint.c_str());
}

void refuseCacheInDfs(const MountOptions& options) {
  if (options.cacheDirectory.empty()) return;
  auto path = mountPath(options.cacheDirectory);
  KJ_REQUIRE(
      dfsMountHolding(path) == nullptr && !(path + "/").starts_with(options.mountpoint + "/"),
      "the cache must be on a local disk, not in a mount of DFS", path.c_str());
}

EmbeddedCluster join(const EmbeddedOptions& options) {
  // It blocks and there is no loop yet, so a signal simply ends us; what was started then ends by itself.
  letEndSignalsEnd();
  auto cluster = joinEmbedded(options);
  heedEndSignals();
  return cluster;
}

kj::AutoCloseFd superviseIfWanted(Arguments& a) {
  auto crashes = a.crashesPerMinute.value_or(kCrashesPerMinute);
  if (crashes == 0) return {};
  if (!allowSharedMemory(a.mount.memoryBytes)) {
    KJ_REQUIRE(!a.crashesPerMinute,
               "`-o recover` needs a `ulimit -f` of at least 1 GiB and `mem=`");
    return {};
  }
  if (!a.crashesPerMinute) a.mount.words.push_back(recoveryWord(crashes));
  auto socket = forkWorker({crashes, a.mount.nameservers, a.mount.log, !a.foreground});
  a.mount.supervisor = socket;
  return socket;
}

int runMount(Arguments& a, const std::string& program) {
  if (a.remount) {
    if (!a.checkOnly) remount(a);
    return kExitOk;
  }
  a.mount.mountpoint = mountPath(a.mount.mountpoint);
  if (!a.mount.log.file.empty())
    a.mount.log.file = std::filesystem::absolute(a.mount.log.file).string();
  useKeyDirectory(keyDirectoryInUse());  // absolute, since this process leaves its directory
  refuseLiveMount(a.mount.mountpoint);
  cleanDeadMount(a.mount.mountpoint);
  refuseIfNotAllowed(a.mount);
  refuseCacheInDfs(a.mount);
  if (a.checkOnly) return kExitOk;
  if (geteuid() == 0) a.mount.allowOther = true;
  EmbeddedCluster cluster;
  if (a.mount.nameservers.empty()) {
    cluster = join(a.embedded);
    a.mount.nameservers = {cluster.nameserver};
    a.mount.embeddedData = cluster.data;
    a.mount.embeddedLock = cluster.user;
    std::cout << shown(cluster.sentence) << std::endl;
  } else if (a.embedded.replicasGiven) {
    cluster.warning =
        "--replicas is ignored: it applies only to a new embedded cluster. `dfs replicas` shows "
        "and changes the count";
  }
  if (!cluster.warning.empty()) std::cerr << program << ": warning: " << cluster.warning << "\n";
  if (a.foreground) {
    auto supervisor = superviseIfWanted(a);
    Log log(a.mount.log);
    int code = serveMount(a.mount, Report(program));
    leaveEmbedded(kj::mv(cluster));
    return code;
  }
  if (a.mount.log.file.empty()) a.mount.log.file = defaultLogFile(a.mount.mountpoint);
  int ends[2];
  KJ_SYSCALL(pipe2(ends, O_CLOEXEC));
  kj::AutoCloseFd readEnd(ends[0]), writeEnd(ends[1]);
  pid_t pid;
  KJ_SYSCALL(pid = fork());
  if (pid != 0) {
    writeEnd = nullptr;
    cluster.user = nullptr;
    auto why = awaitReport(readEnd, pid, a.mount.mountpoint);
    if (!why.empty()) std::cerr << program << ": " << why << "\n";
    if (why.empty() && a.verbose) {
      std::cout << program << ": " << shown(a.mount.source) << " mounted on "
                << shown(a.mount.mountpoint) << "\n";
    }
    return why.empty() ? kExitOk : kMountFailed;
  }
  readEnd = nullptr;
  quiet(0);
  quiet(1);
  Report report(program, kj::mv(writeEnd));
  int code = kMountFailed;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() {
                KJ_SYSCALL(chdir("/"));
                auto supervisor = superviseIfWanted(a);
                Log log(a.mount.log);
                code = serveMount(a.mount, kj::mv(report));
                leaveEmbedded(kj::mv(cluster));
              })) {
    report.send(sentenceOf(*e));
  }
  return code;
}

kj::Maybe<kj::String> wrongShape(uint64_t stores, uint64_t replicas) {
  if (stores < 1 || stores > kStoresMax) {
    return kj::str("--stores must be from 1 to ", kStoresMax, ", not ", stores);
  }
  bool byDefault = replicas == EmbeddedOptions().replicas;
  if (replicas < 1 || (replicas > stores && !byDefault)) {
    return kj::str("--replicas must be from 1 to the number of stores (", stores, "), not ",
                   replicas);
  }
  return nullptr;
}

int keep(int argc, char** argv) {
  // dfs-mount --keep-embedded DATA --lock-fd N: started by joinEmbedded() only.
  KJ_REQUIRE(argc == 5 && strcmp(argv[3], "--lock-fd") == 0);
  Log log({"info", std::string(argv[2]) + "/log/keeper.log", "keeper"});
  return keepEmbedded(argv[2], atoi(argv[4]));
}

std::string defaultData() {
  // Of an embedded cluster: an ordinary user's lies where such data of his does.
  if (geteuid() == 0) return EmbeddedOptions().data;
  const char* data = getenv("XDG_DATA_HOME");
  if (data != nullptr && data[0] == '/') return std::string(data) + "/dfs";
  const char* home = getenv("HOME");
  if (home != nullptr && home[0] == '/') return std::string(home) + "/.local/share/dfs";
  return "/tmp/dfs-data-" + std::to_string(geteuid());
}

struct Shape {
  uint64_t stores = EmbeddedOptions().stores;
  uint64_t replicas = EmbeddedOptions().replicas;
  uint64_t rootUid = getuid();
  uint64_t rootGid = getgid();
};

kj::Maybe<int> readSettings(Arguments& a, Shape& shape, bool& onlyChecks, int argc, char** argv) {
  Settings settings("dfs-mount", "Mounts a DFS cluster as a directory", "/etc/dfs/client.toml");
  settings.positional(a.mount.mountpoint, "MOUNTPOINT", "The directory to mount on", true);
  settings.list(a.mount.nameservers, "nameserver", "HOST:PORT",
                "Name server addresses; without any, an embedded cluster runs on this machine");
  settings.text(a.mount.subdir, "subdir", "PATH",
                "Mount this directory of the cluster; nothing above it can be reached");
  settings.text(a.mount.zone, "zone", "NAME", "Prefer to read from the stores of this zone");
  settings.text(a.mount.snapName, "snapdir", "NAME",
                "Name of the hidden history directory; none disables it");
  settings.text(
      a.mount.http, "http", "ADDR",
      "Address for this mount's status pages and metrics, like 127.0.0.1:7490; off if empty");
  std::string cache, cacheSize;
  settings.text(cache, "cache", "DIR", "Cache file contents in this directory of a local disk");
  settings.text(cacheSize, "cache-size", "SIZE", "Limit of that cache; 10G by default");
  settings.text(a.embedded.data, "data", "DIR", "Embedded cluster: data directory");
  settings.number(shape.stores, "stores", "N", "New embedded cluster: number of storage daemons");
  settings.number(shape.replicas, "replicas", "N", "New embedded cluster: replicas of each block");
  settings.number(shape.rootUid, "root-uid", "UID",
                  "New embedded cluster: owner of the root directory");
  settings.number(shape.rootGid, "root-gid", "GID",
                  "New embedded cluster: group of the root directory");
  settings.list(
      a.options, "option", "OPTION[,...]",
      "ro, noatime, strictatime, nodev, nosuid, noexec, allow_other (default for root), soft, "
      "norecover, timeo=SECONDS, subdir=PATH, nameserver=ADDR, http=ADDR, data=DIR, log_file=FILE "
      "...; fstab options for mount(8) and systemd are accepted. See mount.dfs(8)");
  settings.shortName("option", 'o');
  settings.flag(a.foreground, "foreground", "Stay in the foreground and log to stderr");
  settings.shortName("foreground", 'f');
  settings.text(a.mount.log.level, "log-level", "LEVEL", "info, warning or error");
  settings.text(a.mount.log.file, "log-file", "FILE",
                "Default: /var/log/dfs/mount-....log (in the foreground: stderr)");
  settings.examples(
      "Examples:\n"
      "  dfs-mount /mnt/dfs                             an embedded cluster on this machine, in "
      "/var/lib/dfs\n"
      "                                                 (for an ordinary user: "
      "~/.local/share/dfs)\n"
      "  dfs-mount /mnt/dfs --nameserver host1:7400     an existing cluster\n"
      "  mount -t dfs host1:7400:/home /mnt/home        one directory of it; also works in fstab\n"
      "  dfs umount /mnt/dfs                            unmount and wait until all writes are "
      "flushed\n"
      "Returns 0 once the mount responds; otherwise prints the reason and cleans up.\n"
      "Exit codes: 0 mounted, 2 usage, 32 not mounted (as for mount(8)).");
  auto ended = settings.parse(argc, argv);
  if (!cache.empty()) a.options.insert(a.options.begin(), "cache=" + cache);
  if (!cacheSize.empty()) a.options.insert(a.options.begin(), "cache_size=" + cacheSize);
  onlyChecks = settings.onlyChecks();
  a.embedded.replicasGiven = settings.given("replicas");
  return ended;
}

kj::Maybe<kj::String> complete(Arguments& a, Shape shape) {
  // What follows from the settings. A sentence if they are wrong.
  auto wrong = wrongShape(shape.stores, shape.replicas);
  if (wrong == nullptr) wrong = takeWords(a);
  for (auto& address : a.mount.nameservers) {
    if (wrong == nullptr) wrong = wrongAddress(address.c_str());
  }
  if (wrong != nullptr) return kj::mv(wrong);
  auto& e = a.embedded;
  e.stores = static_cast<uint32_t>(shape.stores);
  e.replicas = static_cast<uint32_t>(shape.replicas);
  e.storesGiven = shape.stores != EmbeddedOptions().stores;
  e.rootUid = static_cast<uint32_t>(shape.rootUid);
  e.rootGid = static_cast<uint32_t>(shape.rootGid);
  return nullptr;
}

int run(Arguments& a, const std::string& program, int argc, char** argv) {
  int usage = program == "dfs-mount" ? kExitUsage : kMountUsage;
  a.mount.log.who = "mount";
  a.embedded.data = defaultData();
  Shape shape;
  bool onlyChecks = false;
  auto ended = readSettings(a, shape, onlyChecks, argc, argv);
  KJ_IF_MAYBE(code, ended) return *code == kExitUsage ? usage : *code;
  auto wrong = complete(a, shape);
  KJ_IF_MAYBE(why, wrong) {
    std::cerr << program << ": " << shown(why->cStr()) << "\n";
    return usage;
  }
  if (onlyChecks) return kExitOk;
  int code = kMountFailed;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { code = runMount(a, program); })) {
    std::cerr << program << ": " << sentenceOf(*e) << "\n";
    return kMountFailed;
  }
  return code;
}

int runHelper(const std::vector<std::string>& args) {
  auto call = readHelperCall(args);
  if (!call.wrong.empty()) {
    std::cerr << "mount.dfs: " << shown(call.wrong) << "\n";
    return kMountUsage;
  }
  Arguments a;
  a.mount.source = call.source;
  a.sloppy = call.sloppy;
  a.checkOnly = call.checkOnly;
  a.verbose = call.verbose;
  std::vector<std::string> all = {"mount.dfs"};
  all.insert(all.end(), call.args.begin(), call.args.end());
  return run(a, "mount.dfs", static_cast<int>(all.size()), argvOf(all).data());
}

int takeOver(kj::Own<InheritedState> state) {
  int code = kExitFailed;
  auto failed = kj::runCatchingExceptions([&]() {
    if (state->failure().empty()) requireKnownFormat(state->get());
    auto options = fromWire(state->get().getOptions());
    EmbeddedCluster cluster;
    cluster.data = options.embeddedData;
    cluster.user = copyOfDescriptor(options.embeddedLock);
    options.embeddedLock = cluster.user;
    options.supervisor = state->get().getSupervisorFd();
    options.inheritedJournal = state->get().getJournalFd();
    // The previous program could not open a missing log again either.
    auto logOptions = options.log;
    if (kj::runCatchingExceptions([&]() { Log tried(logOptions); }) != nullptr)
      logOptions.file.clear();
    Log log(logOptions);
    code = serveInherited(options, state);
    leaveEmbedded(kj::mv(cluster));
  });
  KJ_IF_MAYBE(e, failed) {
    if (state.get() != nullptr) state->giveBack(sentenceOf(*e));
  }
  return code;
}

int recoverFromCrash(WorkerRestart restart) {
  std::optional<CrashedMount> crashed;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { crashed.emplace(kj::mv(restart)); })) {
    std::cerr << "dfs-mount: " << sentenceOf(*e) << "\n";
    return kExitFailed;
  }
  return takeOver(kj::mv(crashed->state));
}

int runMountProgram(int argc, char** argv) {
  if (auto restart = WorkerRestart::find()) return recoverFromCrash(kj::mv(*restart));
  if (auto state = InheritedState::find(); state.get() != nullptr) return takeOver(kj::mv(state));
  if (argc == 2 && strcmp(argv[1], kCheckTakeover) == 0) return answerTakeoverCheck();
  if (argc == 3 && strcmp(argv[1], kTrimCache) == 0) return runCacheTrimmer(argv[2]);
  if (argc == 3 && strcmp(argv[1], kTrimCaches) == 0) trimCachesIn(argv[2]);
  if (argc > 1 && strcmp(argv[1], "--keep-embedded") == 0) return keep(argc, argv);
  if (argc > 3 && strcmp(argv[1], kLastWord) == 0) {
    // As the guard of a mount that has died calls it.
    std::vector<std::string> nameservers(argv + 3, argv + argc);
    tellDeath(SessionId(strtoull(argv[2], nullptr, 10)), nameservers, groupMemoryFor(nameservers));
    return kExitOk;
  }
  if (argc > 0 && isHelperName(argv[0])) return runHelper({argv + 1, argv + argc});
  Arguments a;
  return run(a, "dfs-mount", argc, argv);
}

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  dfs::prepareProcess();
  return dfs::runMountProgram(argc, argv);
}
