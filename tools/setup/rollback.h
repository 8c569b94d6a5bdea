#pragma once
// Undoes the steps of a setup that has failed or was interrupted.
//
// Thread: main's. Owner: setUpMachine().

#include "common/program/deferred_signals.h"

#include <functional>
#include <string>
#include <vector>

namespace dfs {

class Rollback {
 public:
  void add(std::function<void()> undo) { steps_.push_back(std::move(undo)); }

  void makeDirectories(const std::string& directory);
  // Works like mkdir -p, and records how to undo that.

  void keepFile(const std::string& path);
  // Records the file's present state. Call it before the file is written, changed or removed.

  void keepEmpty(const std::string& directory);
  // Makes the rollback empty the directory again. Call it before a daemon fills the directory.
  // REQUIRES: the directory is missing, or holds no data.

  std::string run();
  // Undoes the steps, newest first. It stops at one that fails, because the earlier ones rely on
  // it. Returns a message for the user, which is empty if there were no steps.

 private:
  std::vector<std::function<void()>> steps_;
};

bool waitUntil(uint32_t limitMs, const std::function<bool()>& condition);
// Polls `condition`. Returns false after `limitMs`, and throws if the command is interrupted.

}  // namespace dfs
