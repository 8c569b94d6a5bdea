#include "tools/security/secret_input.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <kj/common.h>
#include <signal.h>
#include <termios.h>
#include <unistd.h>

#include <fstream>
#include <functional>
#include <iostream>

namespace dfs {
namespace {

constexpr size_t kInputBytesMax = 256 << 10;
constexpr const char* kBlanks = " \t\r\n";

using IsComplete = std::function<bool(const std::string&)>;

bool isBlank(const std::string& text) {
  return text.find_first_not_of(kBlanks) == std::string::npos;
}

std::string readUntil(std::istream& in, const IsComplete& isComplete) {
  // A terminal may have broken the secret into lines. An empty line after them ends it.
  std::string text, line;
  for (char c; text.size() + line.size() < kInputBytesMax && in.get(c);) {
    line += c;
    if (c != '\n') continue;
    if (isBlank(line) && !isBlank(text)) break;
    text += std::exchange(line, "");
    if (isComplete(text)) break;
  }
  return text + line;
}

void restoreEcho() {
  termios mode{};
  if (tcgetattr(STDIN_FILENO, &mode) != 0) return;
  mode.c_lflag |= ECHO;
  tcsetattr(STDIN_FILENO, TCSANOW, &mode);
}

std::string readInput(const char* prompt, bool hidden, const IsComplete& isComplete) {
  termios mode{};
  if (tcgetattr(STDIN_FILENO, &mode) != 0) return readUntil(std::cin, isComplete);
  auto before = signal(SIGINT, [](int number) {
    restoreEcho();
    signal(number, SIG_DFL);
    raise(number);
  });
  if (hidden) mode.c_lflag = (mode.c_lflag & ~tcflag_t(ECHO)) | ECHONL;
  tcsetattr(STDIN_FILENO, TCSANOW, &mode);
  KJ_DEFER(restoreEcho(); signal(SIGINT, before));
  std::cerr << prompt << std::flush;
  return readUntil(std::cin, [&](const std::string& text) {
    if (isComplete(text)) return true;
    std::cerr << "(incomplete or mistyped: enter the rest, or an empty line to give up) ";
    return false;
  });
}

std::optional<Invitation> parseJoinLine(std::string_view text) {
  constexpr std::string_view kCommand = "dfs join ";
  auto command = text.find(kCommand);
  return parseInvitation(command == text.npos ? text : text.substr(command + kCommand.size()));
}

}  // namespace

Invitation invitationIn(const std::string& text) {
  if (auto invitation = parseJoinLine(text)) return *invitation;
  failCommand(kExitDenied,
              "this invitation is mistyped or incomplete. Copy all of it again, or get a new one "
              "with `dfs invite` on a server of the cluster");
}

Invitation askInvitation() {
  auto text = readInput("Invitation: ", false,
                        [](auto& typed) { return parseJoinLine(typed).has_value(); });
  if (!isBlank(text)) return invitationIn(text);
  failCommand(kExitUsage,
              "give an invitation (`dfs invite` on a server prints one), or the host of an open "
              "cluster");
}

RecoveryPhrase askRecoveryPhrase(const std::string& file, const std::string& otherwise) {
  IsComplete isComplete = [](auto& typed) { return parseRecoveryPhrase(typed).has_value(); };
  std::string text;
  if (file.empty()) {
    text = readInput("Recovery phrase: ", true, isComplete);
  } else {
    std::ifstream in(file);
    if (!in) failOnPath(file, errno);
    text = readUntil(in, isComplete);
  }
  if (auto phrase = parseRecoveryPhrase(text)) return *phrase;
  if (isBlank(text)) failCommand(kExitUsage, "the recovery phrase is needed" + otherwise);
  failCommand(kExitDenied, "this recovery phrase is mistyped or incomplete; enter all of it again");
}

}  // namespace dfs
