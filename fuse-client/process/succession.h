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
// dfs-mount then reads a MountState from its standard input, a socket, and writes kCanTakeOver or a
// sentence back. That state has only the options and the FUSE connection's INIT.
inline constexpr const char* kCanTakeOver = "ok";

class InheritedState;

class OutgoingState {
 public:
  OutgoingState();
  KJ_DISALLOW_COPY(OutgoingState);

  schema::MountState::Builder get() { return message_.getRoot<schema::MountState>(); }
  int pass(int fd);  // returns it; -1 stands for none

  Task<void> checkWith(kj::LowLevelAsyncIoProvider& io, std::string program,
                       kj::Function<void(pid_t)> started);
  // Throws with a sentence unless that program says that it can take over. If this is cancelled,
  // the trial ends by itself.
  [[noreturn]] void execute(const std::string& program, const Libraries& ownLibraries);
  // Throws if it cannot be started. REQUIRES: no other thread waits for the mount.
  kj::Own<InheritedState> inheritHere();  // which takes over the descriptors, and has no way back

 private:
  kj::AutoCloseFd write();

  capnp::MallocMessageBuilder message_;
  std::vector<int32_t> descriptors_;
};

class InheritedState {
  // Its destruction closes the inherited descriptors, and with them the way back.
 public:
  static kj::Own<InheritedState> find();
  // Null: this process is no remount. REQUIRES: there is no other thread yet.
  InheritedState(kj::AutoCloseFd file, std::string failure);
  KJ_DISALLOW_COPY(InheritedState);

  schema::MountState::Reader get() { return message_.getRoot<schema::MountState>(); }
  const std::string& failure() const { return failure_; }
  // Not empty: this is the previous program again, and that is why the new one gave up.
  void giveBack(const std::string& why);  // returns only if there is no way back

 private:
  kj::AutoCloseFd file_;
  const std::string failure_;
  capnp::StreamFdMessageReader message_;
  std::vector<kj::AutoCloseFd> descriptors_;
};

void requireKnownFormat(schema::MountState::Reader state);
kj::AutoCloseFd copyOfDescriptor(int fd);  // -1 stays -1

std::vector<std::string> ownArguments();
int executeAgain(int program, const std::vector<std::string>& arguments,
                 std::vector<std::string> variables, const std::vector<int>& descriptors);
// A program that ran before, with these variables set and these descriptors inherited. The other
// O_PATH descriptors among them are its libraries. Returns the errno.
std::string takeVariable(const char* name);  // and unsets it. REQUIRES: there is no other thread.

}  // namespace dfs
