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
  // Like mkdir -p.
  void keepFile(const std::string& path);
  // Call it before the file is written, changed or removed.
  void keepEmpty(const std::string& directory);
  // Call it before a daemon fills the directory. REQUIRES: it is missing, or holds no data.

  std::string run();
  // Newest first. Stops at a step that fails, because earlier ones rely on it. Returns what to tell the user; empty without steps.

 private:
  std::vector<std::function<void()>> steps_;
};

bool waitUntil(uint32_t limitMs, const std::function<bool()>& condition);
// Polls. False when the time is over. Throws if interrupted.

}  // namespace dfs
