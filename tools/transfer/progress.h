#pragma once
// What a person sees of a transfer: one line on a terminal, rewritten a few times a second.
//
// Thread: the loop's. Owner: the command, for as long as what it counts.

#include "common/async/task.h"
#include "common/base/env.h"

#include <cstdint>
#include <string>

namespace dfs {

std::string progressLine(const std::string& name, uint64_t done, uint64_t total, uint64_t moved,
                         uint64_t elapsedMs);
// done: of `total` (0: not known); moved: of that by this run, which is what the rate counts.

std::string progressBar(uint64_t done, uint64_t total);  // "[=====     ]"; REQUIRES: total > 0
std::string lastColumns(const std::string& text, size_t columns);
// As much of its end as fits for certain, behind "..." if that is not all. REQUIRES: UTF-8.

size_t terminalColumns();  // of stderr; 0: it is no terminal

class Progress {
 public:
  Progress(Env& env, bool wanted, size_t relayedColumns = 0);
  // Nothing is shown unless stderr is a terminal, or is relayed to one of that width.
  ~Progress() noexcept(false);
  KJ_DISALLOW_COPY(Progress);

  bool isShown() const { return shown_; }
  void name(const std::string& name) { name_ = name; }  // what is being moved
  void expect(uint64_t bytes) { total_ += bytes; }
  void moved(uint64_t bytes) { done_ += bytes, moved_ += bytes; }
  void skipped(uint64_t bytes) { done_ += bytes; }  // was there already
  void expectEntries(uint64_t entries);
  void entryDone() { ++entries_; }
  void clear();  // takes the line away, for other output
  void say(const std::string& line);
  // A line of its own on stderr, whether there is a terminal or not.

 private:
  Task<void> show();
  void draw();
  size_t columns() const { return relayedColumns_ > 0 ? relayedColumns_ : terminalColumns(); }

  Env& env_;
  const size_t relayedColumns_;
  const bool shown_;
  const uint64_t beganMs_;
  std::string name_;
  uint64_t total_ = 0, done_ = 0, moved_ = 0, entries_ = 0, entriesTotal_ = 0;
  bool drawn_ = false, cleared_ = false;
  kj::Promise<void> showing_ = nullptr;
};

}  // namespace dfs
