#pragma once
// For commands that must clean up before they end.
//
// Thread: main's, the only one.

namespace dfs {

class DeferredSignals {
  // While this lives, SIGINT and the like only make throwIfInterrupted() throw. They end the process when it is destroyed.
 public:
  DeferredSignals();
  ~DeferredSignals();
};

void throwIfInterrupted();

}  // namespace dfs
