#pragma once
// Replaces this process's program, and passes a MountState and its descriptors to the new one (U4).
//
// Thread: main's.

#include "common/async/task.h"
#include "fuse-client/process/libraries.h"

#include <capnp/message.h>
#include <capnp/serialize.h>
#include <kj/async-io.h>
#include <rpc-schema/mount_state.capnp.h>

#include <string>
#include <vector>

namespace dfs {

inline constexpr const char* kCheckTakeover = "--check-takeover";
// With this argument, dfs-mount reads a MountState from its standard input, a socket, and writes
// back kCanTakeOver or an error message. That state has only the options and the FUSE connection's
// INIT.
inline constexpr const char* kCanTakeOver = "ok";

class InheritedState;

class OutgoingState {
 public:
  OutgoingState();
  KJ_DISALLOW_COPY(OutgoingState);

  schema::MountState::Builder get() { return message_.getRoot<schema::MountState>(); }
  int pass(int fd);
  // Adds `fd` to the descriptors that are passed on, and returns it. -1 stands for none.

  Task<void> checkWith(kj::LowLevelAsyncIoProvider& io, std::string program,
                       kj::Function<void(pid_t)> started);
  // Runs `program` as a trial, and throws an error message unless it says that it can take over. If
  // this call is cancelled, the trial process ends by itself.
  [[noreturn]] void execute(const std::string& program, const Libraries& ownLibraries);
  // Throws if the program cannot be started. REQUIRES: no other thread waits for the mount.
  kj::Own<InheritedState> inheritHere();
  // Hands the state over within this process. The result owns the descriptors, and has no previous
  // program to return to.

 private:
  kj::AutoCloseFd write();

  capnp::MallocMessageBuilder message_;
  std::vector<int32_t> descriptors_;
};

class InheritedState {
  // The destructor closes the inherited descriptors, after which a return to the previous program
  // is impossible.
 public:
  static kj::Own<InheritedState> find();
  // Returns null unless a remount started this program. REQUIRES: there is no other thread yet.
  InheritedState(kj::AutoCloseFd file, std::string failure);
  KJ_DISALLOW_COPY(InheritedState);

  schema::MountState::Reader get() { return message_.getRoot<schema::MountState>(); }
  const std::string& failure() const { return failure_; }
  // If not empty, this is the previous program running again, and the text says why the new one
  // gave up.
  void giveBack(const std::string& why);
  // Executes the previous program again, and returns only if that is impossible.

 private:
  kj::AutoCloseFd file_;
  const std::string failure_;
  capnp::StreamFdMessageReader message_;
  std::vector<kj::AutoCloseFd> descriptors_;
};

void requireKnownFormat(schema::MountState::Reader state);
kj::AutoCloseFd copyOfDescriptor(int fd);  // Returns no descriptor for -1.

std::vector<std::string> ownArguments();
int executeAgain(int program, const std::vector<std::string>& arguments,
                 std::vector<std::string> variables, const std::vector<int>& descriptors);
// Executes a program that ran before, with these variables set and these descriptors inherited. The
// O_PATH descriptors among them, other than `program`, are its libraries. Returns the errno if that
// fails.
std::string takeVariable(const char* name);
// Returns an environment variable's value, and unsets it. REQUIRES: there is no other thread.

}  // namespace dfs
