#include "tools/admin/confirmation.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"

#include <unistd.h>

#include <iostream>

namespace dfs {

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
