#pragma once
// Implements LocalCopies in the directory `recovered` of this user's state directory.
//
// Thread: the loop's. The disk is used on a thread of its own, which the first copy starts.
// Owner: Mount; it outlives the files.

#include "common/async/worker_pool.h"
#include "fuse-client/vfs/local_copies.h"

#include <kj/io.h>

namespace dfs {

class LocalCopyDirectory final : public LocalCopies {
 public:
  kj::Promise<Outcome<Made>> create(std::string name, uint32_t uid) override {
    return createNow(kj::mv(name), uid);
  }

 private:
  Task<Outcome<Made>> createNow(std::string name, uint32_t uid);
  Errno openDirectory();
  Errno createFile(const std::string& name, uint32_t uid);

  std::string path_;
  kj::AutoCloseFd directory_;
  kj::Own<WorkerPool> thread_;
  kj::Own<Disk> disk_;
};

}  // namespace dfs
