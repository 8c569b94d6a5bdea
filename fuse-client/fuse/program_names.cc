#include "fuse-client/fuse/program_names.h"

namespace dfs {

const std::string& ProgramNames::of(int32_t tid, kj::TimePoint now) {
  constexpr size_t kThreadsMax = 1024;
  if (threads_.size() >= kThreadsMax) threads_.clear();
  auto& thread = threads_[tid];
  // The first requests of a new process often precede its exec, under the name of the shell.
  if (++thread.uses >= thread.nextRead || now - thread.readAt >= 1 * kj::SECONDS) {
    if (auto name = callers_.program(tid); !name.empty()) thread.name = kj::mv(name);
    thread.readAt = now;
    thread.nextRead = 8 * thread.uses;
  }
  return thread.name;
}

}  // namespace dfs
