#pragma once
// Reaches a mirror's source by running `dfs mirror serve` there through ssh.
//
// Thread: main's, which also runs the loop. Errors: thrown as failCommand() does.

#include "tools/mirror/channel.h"

#include <sys/types.h>

namespace dfs {

struct SourceAddress {
  std::string user, host, port;  // `user` and `port` may be empty.
  std::string path;              // An absolute path.
};

SourceAddress parseSource(const std::string& url);
// Parses ssh://[USER@]HOST[:PORT]/PATH, or throws (usage). No part of the result can be mistaken
// for an option of ssh.

std::vector<std::string> sshArguments(const SourceAddress& source, bool mayPrompt);

class SshConnection {
  // If $DFS_SSH is set, that shell command replaces `ssh`. The destructor kills the process.
 public:
  SshConnection(Clock& clock, kj::LowLevelAsyncIoProvider& provider, const SourceAddress& source,
                bool mayPrompt);
  ~SshConnection() noexcept(false);
  KJ_DISALLOW_COPY(SshConnection);

  MirrorChannel& channel() { return *channel_; }

 private:
  Task<void> readErrors();
  kj::Promise<std::string> endReason();

  Clock& clock_;
  pid_t pid_ = 0;
  kj::Own<kj::AsyncIoStream> stream_, errors_;
  std::string errorText_;  // The end of the process's standard error.
  kj::Promise<void> readingErrors_ = nullptr;
  kj::Own<MirrorChannel> channel_;
};

}  // namespace dfs
