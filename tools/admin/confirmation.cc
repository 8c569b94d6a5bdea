#include "tools/admin/confirmation.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"

#include <unistd.h>

#include <sys/stat.h>
#include <iostream>

namespace dfs {
namespace {

bool haveOneDestination(int first, int second) {
  struct stat one {
  }, other{};
  return fstat(first, &one) == 0 && fstat(second, &other) == 0 && one.st_dev == other.st_dev &&
         one.st_ino == other.st_ino;
}

}  // namespace

void sayPlanOnly(bool isJson) {
  if (!isJson && !haveOneDestination(STDOUT_FILENO, STDERR_FILENO)) std::cout << kPlanOnly << "\n";
  std::cout.flush();
  std::cerr << kPlanOnly << std::endl;
}

bool isOnTerminal() {
  return isatty(STDIN_FILENO) != 0 && isatty(STDOUT_FILENO) != 0;
}

bool isTypedOnTerminal() {
  return isOnTerminal() && tcgetpgrp(STDIN_FILENO) == getpid();
}

void confirm(const std::string& question) {
  std::cout << shown(question) << " [y/N] " << std::flush;
  std::string reply;
  std::getline(std::cin, reply);
  if (reply != "y" && reply != "Y" && reply != "yes")
    failCommand(kExitFailed, "nothing is changed");
}

}  // namespace dfs
