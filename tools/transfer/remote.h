#pragma once
// The file system of a cluster for one command: a session without a mount.
//
// Thread: main's, which also runs the loop. Owner: the command.
// Invariants:
//   1. What the command may see and change is what the same user could through a mount (fuse-client/paths).
//   2. Names in `temporaries` are removed when the command ends, however that comes but by SIGKILL.

#include "common/host/real_env.h"
#include "common/posix/acl.h"
#include "fuse-client/paths/tree.h"
#include "fuse-client/vfs/vfs.h"
#include "tools/transfer/connector.h"
#include "tools/transfer/progress.h"

#include <kj/async-io.h>

#include <set>
#include <string>
#include <utility>
#include <vector>

namespace dfs {

const char* errorText(Errno err);  // for a person; X_DEV: that of a link or rename
int exitCodeFor(Errno err);

[[noreturn]] void failErrno(const std::string& path, Errno err);
// The command ends with the code of that error, and says it about that path.

[[noreturn]] void failPast(const std::string& path, const std::string& at, Errno err);
// The same, with what to do if the past lacks something. at: may be empty.

bool endsTransfer(const kj::Exception& failure);
// It is about the cluster, not about one entry among many.

struct Delegation {
  // What a deputy keeps of root's access.
  Connector* connector = nullptr;  // opens the Unix sockets; null: the cluster needs none
  std::vector<MachineKeys> keys = {};
};

class Remote {
 public:
  struct Root {
    // Where the tree begins, as in a mount's note. Empty: as far up as this machine may see.
    std::string subdir;
    uint64_t top;
  };
  Remote(const std::vector<std::string>& nameservers, const Root& root, const char* what,
         const Delegation* delegation = nullptr, void (*adapt)(VfsOptions&) = nullptr);
  // Attached. Throws (unreachable) with a sentence if nobody answers in time. `what`: for `dfs status`.
  // delegation: of a deputy; its connector outlives this. adapt: has the last word on the options.
  ~Remote() noexcept(false);
  KJ_DISALLOW_COPY(Remote);

  void run(kj::Promise<void> work);
  // To its end, and saves everything. Throws what it throws. endSignals() end the process as
  // they do by default, after what is temporary has been removed.

  void deferInterrupts() { defersInterrupts_ = true; }
  // From now on the first of these signals only sets isInterrupted(), and takes effect when the work
  // has ended, or with a second one.
  bool isInterrupted() const { return isInterrupted_; }

  const std::vector<std::string>& nameservers() const { return nameservers_; }
  Env& env() { return env_; }
  kj::AsyncIoContext& io() { return io_; }
  Vfs& vfs() { return *vfs_; }
  Tree& tree() { return *tree_; }
  WorkerPool& files() { return pool_; }  // for calls on this machine's files
  const Caller& caller() const { return caller_; }

  Task<std::string> resolveState(std::string path, std::string at);
  // `at`; but for an age in words, like "yesterday", its time, unless a snapshot of the path has that name.
  Task<HeldInode> findAt(std::string path, std::string at, LastLink last, std::string called);
  // As Tree::findAt(), after resolveState(). Throws what is wrong, as said of `called`.

  Task<Acl> accessList(Attr attr, std::string path);  // empty: it has none
  Task<void> demand(Attr attr, uint32_t want, std::string path);
  // Throws (denied) unless the caller may do all of `want` with it: 4 to read, 2 to write, 1 to search.

  template <typename T> Task<T> answered(kj::Promise<T> asked) {
    // Throws (timeout) instead of the IO by which a call ends that waited in vain for servers.
    auto began = env().clock.bootMs();
    auto result = co_await kj::mv(asked);
    if (errOf(result) == Errno::IO) refuseSilence(began);
    co_return kj::mv(result);
  }

  template <typename T> Task<T> must(kj::Promise<Outcome<T>> asked, std::string path) {
    // Throws what is wrong, as said of that path.
    auto result = co_await answered(kj::mv(asked));
    if (!result.ok()) failErrno(path, result.err());
    co_return kj::mv(*result);
  }
  template <typename T> Task<T> must(Task<Outcome<T>> asked, std::string path) {
    return must(kj::Promise<Outcome<T>>(kj::mv(asked)), kj::mv(path));
  }
  Task<void> must(kj::Promise<Errno> asked, std::string path);

  std::set<std::pair<InodeId, std::string>> temporaries;  // directory and name
  std::set<std::string> localTemporaries;                 // the same on this machine

 private:
  static Errno errOf(Errno err) { return err; }
  template <typename T> static Errno errOf(const Outcome<T>& outcome) { return outcome.err(); }
  void refuseSilence(uint64_t beganMs);
  Task<void> removeTemporaries();
  void end();

  const std::vector<std::string> nameservers_;
  bool defersInterrupts_ = false, isInterrupted_ = false;
  kj::AsyncIoContext io_;
  RealEnv real_;
  kj::Own<Network> network_;  // null without a connector
  Env env_;
  WorkerPool pool_;
  Caller caller_;
  kj::Own<Vfs> vfs_;
  kj::Own<TreeHost> host_;
  kj::Own<Tree> tree_;
};

}  // namespace dfs
