#pragma once
// What every daemon does first and last: the allocator's settings, signals, file limits.
//
// Thread: main's, before any other is started. Owner: main().

#include <kj/async-unix.h>
#include <signal.h>

namespace dfs {

void prepareProcess();
// Allocator: keeps the memory of large messages (1 MiB and more) instead of giving it back with
// each. SIGPIPE is ignored. The limit of open files is raised as far as it goes. The signals that
// ask a process to end are heeded. REQUIRES: called first in main(), before a kj::UnixEventPort
// exists.

void prepareCommand();
// The same for a command that a person waits for: signals end it as they end any other.

sigset_t endSignals();
// What sessions, terminals and shutdowns send to end a process: SIGTERM, SIGHUP, SIGINT, SIGQUIT,
// SIGPWR. Without those that are ignored: who started this process wanted it so (nohup).

void heedEndSignals();
// From now on they are left to endSignal(). SIGINT even if it is ignored: a shell starts what runs
// in its background like that.
void letEndSignalsEnd();
// The opposite, for a stretch that blocks: they end this process at once.

kj::Promise<int> endSignal(kj::UnixEventPort& port);
// Resolves with the first of them.
kj::Promise<int> endSignalAgain(kj::UnixEventPort& port, kj::Timer& timer);
// After one: with the next that is a request of its own. The end of a session sends SIGTERM and at
// once SIGHUP, so what comes within two seconds belongs to the first.

}  // namespace dfs
