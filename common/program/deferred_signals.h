#pragma once
// Defers termination signals, for commands that must clean up before they end.
//
// Thread: main's, the only one.

namespace dfs {

class DeferredSignals {
  // While this object lives, SIGINT and the like only make throwIfInterrupted() throw. A pending
  // signal ends the process when the object is destroyed.
 public:
  DeferredSignals();
  ~DeferredSignals();
};

void throwIfInterrupted();

}  // namespace dfs
