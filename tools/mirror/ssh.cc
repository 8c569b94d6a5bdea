#include "tools/mirror/ssh.h"

#include "common/host/subprocess.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/shell_text.h"
#include "common/text/split.h"

#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <regex>

namespace dfs {
namespace {

constexpr size_t kErrorBytesKept = 600;
constexpr uint64_t kErrorWaitMs = 2'000;  // a child of ssh may keep the descriptor

std::array<kj::AutoCloseFd, 2> socketPair() {
  int ends[2];
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
  return {kj::AutoCloseFd(ends[0]), kj::AutoCloseFd(ends[1])};
}

pid_t spawnSsh(const std::vector<std::string>& arguments, int stream, int errors) {
  const char* command = getenv("DFS_SSH");
  if (command == nullptr || *command == '\0') command = "ssh";
  std::vector<std::string> words{"/bin/sh", "-c", "exec " + std::string(command) + " \"$@\"",
                                 "ssh"};
  words.insert(words.end(), arguments.begin(), arguments.end());
  return spawn(words, {stream, stream, errors});
}

}  // namespace

SourceAddress parseSource(const std::string& url) {
  const std::regex form(
      R"(ssh://(?:(\w[\w.-]*)@)?(?:(\w[\w.-]*)|\[([0-9a-fA-F:.]+)\])(?::(\d{1,5}))?(/.*))");
  std::smatch parts;
  bool isPlain = url.size() <= kMirrorTextBytesMax && url.find('\0') == url.npos;
  if (!isPlain || !std::regex_match(url, parts, form)) {
    failCommand(kExitUsage, url +
                                " is not a valid source; use ssh://[USER@]HOST[:PORT]/PATH, like "
                                "ssh://root@host1/mnt/dfs/home");
  }
  return {parts[1], parts[2].str() + parts[3].str(), parts[4], parts[5]};
}

std::vector<std::string> sshArguments(const SourceAddress& source, bool mayPrompt) {
  std::vector<std::string> words{
      "-T", "-a", "-x", "-o", "ConnectTimeout=20", "-o", "ServerAliveInterval=20"};
  // A shared connection would bring the forced command of another key.
  words.insert(words.end(), {"-o", "ControlPath=none"});
  if (!mayPrompt) words.insert(words.end(), {"-o", "BatchMode=yes"});
  if (!source.port.empty()) words.insert(words.end(), {"-p", source.port});
  if (!source.user.empty()) words.insert(words.end(), {"-l", source.user});
  words.insert(words.end(), {source.host, "dfs mirror serve " + shellQuoted(source.path)});
  return words;
}

SshConnection::SshConnection(Clock& clock, kj::LowLevelAsyncIoProvider& provider,
                             const SourceAddress& source, bool mayPrompt)
    : clock_(clock) {
  auto stream = socketPair(), errors = socketPair();
  pid_ = spawnSsh(sshArguments(source, mayPrompt), stream[1], errors[1]);
  stream_ = provider.wrapSocketFd(kj::mv(stream[0]));
  errors_ = provider.wrapSocketFd(kj::mv(errors[0]));
  readingErrors_ = readErrors();
  channel_ = kj::heap<MirrorChannel>(clock, *stream_, *stream_, [this]() { return endReason(); });
}

SshConnection::~SshConnection() noexcept(false) {
  kill(pid_, SIGKILL);
  waitpid(pid_, nullptr, 0);
}

Task<void> SshConnection::readErrors() {
  std::array<char, kErrorBytesKept> buffer{};
  for (;;) {
    auto bytes = co_await errors_->tryRead(buffer.data(), 1, buffer.size());
    if (bytes == 0) co_return;
    errorText_.append(buffer.data(), bytes);
    errorText_.erase(0, errorText_.size() - std::min(errorText_.size(), kErrorBytesKept));
  }
}

kj::Promise<std::string> SshConnection::endReason() {
  auto ended = std::exchange(readingErrors_, kj::READY_NOW).catch_([](kj::Exception&&) {});
  return ended.exclusiveJoin(clock_.sleep(kErrorWaitMs)).then([this]() {
    std::erase(errorText_, '\r');
    std::string reason;
    for (auto& line : split(errorText_, '\n')) reason += (reason.empty() ? "" : "; ") + line;
    return reason;
  });
}

}  // namespace dfs
