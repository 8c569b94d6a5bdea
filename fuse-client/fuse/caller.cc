#include "fuse-client/fuse/caller.h"

#include <errno.h>
#include <linux/capability.h>
#include <signal.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cstdlib>
#include <cstring>
#include <fstream>
#include <sstream>
#include <string>

namespace dfs {
namespace {

constexpr uint64_t kSigKillBit = 0x100;
constexpr long kFtruncates[] = {SYS_ftruncate, 93, 194};
// The last two are those of 32-bit programs. What else has these numbers changes no size.
constexpr long kSeeks[] = {SYS_lseek, 140};  // likewise
constexpr long kReads[] = {
    SYS_read,   SYS_pread64,         SYS_readv,     SYS_preadv,         SYS_preadv2, SYS_sendfile,
    SYS_splice, SYS_copy_file_range, SYS_io_submit, SYS_io_uring_enter, 3,           145,
    180};

bool readStatus(int32_t tid, std::string& text) {
  std::ifstream file("/proc/" + std::to_string(tid) + "/status");
  if (!file) return false;
  std::ostringstream all;
  all << file.rdbuf();
  text = all.str();
  return !text.empty();
}

const char* field(const std::string& text, const char* name) {
  auto at = text.find(std::string("\n") + name + ":");
  return at == std::string::npos ? nullptr : text.c_str() + at + 2 + strlen(name);
}

bool killPending(const std::string& text) {
  for (auto name : {"SigPnd", "ShdPnd"}) {
    auto value = field(text, name);
    if (value != nullptr && (strtoull(value, nullptr, 16) & kSigKillBit) != 0) return true;
  }
  return false;
}

InCall isInCall(int32_t tid, kj::ArrayPtr<const long> numbers) {
  std::string call;
  if (tid == 0 || !(std::ifstream("/proc/" + std::to_string(tid) + "/syscall") >> call)) {
    return InCall::UNSEEN;
  }
  if (call == "running") return InCall::RUNS;
  for (auto number : numbers) {
    if (call == std::to_string(number)) return InCall::YES;
  }
  return InCall::NO;
}

}  // namespace

bool ProcCallerStatus::killed(int32_t tid) {
  std::string text;
  return tid != 0 && readStatus(tid, text) && killPending(text);
}

bool ProcCallerStatus::gone(int32_t tid) {
  // Not by /proc, which may hide the processes of others.
  return tid != 0 && kill(tid, 0) != 0 && errno == ESRCH;
}

bool ProcCallerStatus::dying(int32_t tid) {
  std::string text;
  if (tid == 0 || !readStatus(tid, text) || killPending(text)) return true;
  // "\tZ (zombie)" or "\tX (dead)". Who ends has no table of files any more.
  auto state = field(text, "State");
  auto files = field(text, "FDSize");
  return (state != nullptr && (state[1] == 'Z' || state[1] == 'X')) ||
         (files != nullptr && strtoull(files, nullptr, 10) == 0);
}

bool ProcCallerStatus::hasAllCapabilities(int32_t tid) {
  constexpr auto kOverFiles = bitOf(Capability::CHOWN) | bitOf(Capability::DAC_OVERRIDE) |
                              bitOf(Capability::DAC_READ_SEARCH) | bitOf(Capability::FOWNER) |
                              bitOf(Capability::FSETID) | bitOf(Capability::SYS_ADMIN) |
                              bitOf(Capability::SETFCAP);
  __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, tid};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets{};
  if (tid == 0 || syscall(SYS_capget, &header, sets.data()) != 0) return true;
  return (sets[0].effective & kOverFiles) == kOverFiles && namespaces_.isInOurs(tid);
}

bool ProcCallerStatus::isExecuting(int32_t tid) {
  // Not by /proc/TID/stat or syscall, which would wait for it.
  std::string text;
  if (tid == 0 || !readStatus(tid, text)) return true;
  const auto* code = field(text, "VmExe");
  return code == nullptr || strtoull(code, nullptr, 10) == 0;
}

bool ProcCallerStatus::isUmount(int32_t tid) {
  std::string text;
  return tid != 0 && readStatus(tid, text) && text.starts_with("Name:\tumount\n");
}

CallerRights ProcCallerStatus::rights(int32_t tid) {
  CallerRights rights;
  if (tid == 0) return rights;
  auto text = statusFiles_.read(tid);
  const auto* capabilities = field(text, "CapEff");
  const auto* uids = field(text, "Uid");
  if (capabilities == nullptr || uids == nullptr) return rights;
  uint32_t uid = 0;
  std::istringstream(std::string(uids, strcspn(uids, "\n"))) >> uid >> uid >> uid >> uid;  // fsuid
  rights.uid = uid;
  rights.capabilities = strtoull(capabilities, nullptr, 16);
  if (rights.capabilities != 0 || uid == 0) {
    rights.scope = namespaces_.scopeOf(tid, rights.capabilities);
    // FuseOps::trustKernelForRoot() must not widen this one, because the kernel leaves it to us.
    if (rights.scope->isConfined) rights.capabilities &= ~bitOf(Capability::FSETID);
  }
  auto groups = field(text, "Groups");
  if (groups == nullptr) return rights;
  std::string line(groups, strcspn(groups, "\n"));
  std::istringstream numbers(line);
  uint32_t gid;
  while (numbers >> gid) rights.groups.push_back(gid);
  return rights;
}

uint32_t ProcCallerStatus::process(int32_t tid) {
  constexpr size_t kCachedMax = 1024;
  if (processes_.size() >= kCachedMax) processes_.clear();
  if (tid == 0) return 0;
  // Thread ids are reused. Signal 0 tells whether the thread belongs to that process, and costs much less than reading /proc.
  auto& process = processes_.try_emplace(tid, tid).first->second;
  if (process != 0 && (tgkill(static_cast<pid_t>(process), tid, 0) == 0 || errno == EPERM))
    return process;
  std::string text;
  auto id = readStatus(tid, text) ? field(text, "Tgid") : nullptr;
  process = id == nullptr ? 0 : strtoul(id, nullptr, 10);
  return process;
}

std::string ProcCallerStatus::program(int32_t tid) {
  std::string name;
  if (auto pid = process(tid))
    std::getline(std::ifstream("/proc/" + std::to_string(pid) + "/comm"), name);
  return name;
}

kj::Maybe<ThreadState> ProcCallerStatus::thread(int32_t tid) {
  std::string text;
  if (tid == 0 || !readStatus(tid, text)) return nullptr;
  ThreadState state;
  auto value = field(text, "State");
  state.ready = value != nullptr && (value[1] == 'R' || value[1] == 'D');
  state.runs = value != nullptr && value[1] == 'R';
  std::ifstream("/proc/" + std::to_string(tid) + "/schedstat") >> state.ranNs;
  return state;
}

SystemCall ProcCallerStatus::systemCall(int32_t tid) {
  constexpr useconds_t kFallAsleepUs = 50;
  if (tid == 0) return SystemCall::UNSEEN;
  auto path = "/proc/" + std::to_string(tid) + "/syscall";
  std::string line;
  std::getline(std::ifstream(path), line);
  if (line == "running") {  // its request has woken this thread, which took its processor
    usleep(kFallAsleepUs);
    std::getline(std::ifstream(path), line);
  }
  return classifySystemCall(line);
}

InCall ProcCallerStatus::truncating(int32_t tid) {
  return isInCall(tid, kFtruncates);
}

InCall ProcCallerStatus::reading(int32_t tid) {
  return isInCall(tid, kReads);
}

InCall ProcCallerStatus::seeking(int32_t tid) {
  return isInCall(tid, kSeeks);
}

}  // namespace dfs
