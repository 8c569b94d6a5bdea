#include "common/program/lost_mapping.h"

#include "common/program/config.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cstdint>
#include <cstring>

namespace dfs {
namespace {

// Only what a signal handler may do: no memory, no streams, no KJ.

void say(const char* text, size_t bytes) {
  // Nobody is left to be told that it does not work.
  if (write(STDERR_FILENO, text, bytes) < 0) return;
}

uint64_t hexOf(const char*& at) {
  uint64_t value = 0;
  for (;; ++at) {
    char c = *at;
    if (c >= '0' && c <= '9') {
      value = value << 4 | static_cast<uint64_t>(c - '0');
    } else if (c >= 'a' && c <= 'f') {
      value = value << 4 | static_cast<uint64_t>(c - 'a' + 10);
    } else {
      return value;
    }
  }
}

void sayWhatIsMappedAt(uint64_t address) {
  // A line of it: START-END RIGHTS OFFSET DEVICE INODE PATH.
  int maps = open("/proc/self/maps", O_RDONLY | O_CLOEXEC);
  char line[4352];
  size_t length = 0;
  char c;
  while (maps >= 0 && read(maps, &c, 1) == 1) {
    if (c != '\n') {
      if (length + 1 < sizeof line) line[length++] = c;
      continue;
    }
    line[length] = 0;
    const char* at = line;
    uint64_t start = hexOf(at);
    uint64_t end = *at == '-' ? hexOf(++at) : 0;
    const char* path = strchr(line, '/');
    if (address >= start && address < end && path != nullptr) {
      return say(path, static_cast<size_t>(line + length - path));
    }
    length = 0;
  }
  say("(none)", 6);
}

void ended(int, siginfo_t* info, void*) {
  static constexpr char kText[] =
      "a file that is mapped into memory cannot be read: it was cut short, or its disk has "
      "failed: ";
  say(kText, sizeof kText - 1);
  sayWhatIsMappedAt(reinterpret_cast<uint64_t>(info->si_addr));
  say("\n", 1);
  _exit(kExitFailed);
}

}  // namespace

void tellOfLostMappings() {
  struct sigaction action {};
  action.sa_sigaction = ended;
  action.sa_flags = SA_SIGINFO | SA_RESETHAND;
  sigaction(SIGBUS, &action, nullptr);
}

}  // namespace dfs
