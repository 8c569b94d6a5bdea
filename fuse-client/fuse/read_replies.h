#pragma once
// Writes large replies to READ on worker threads, because copying them into the kernel is half of
// the loop's work for a reader.
//
// Thread: the loop's. Owner: FuseChannel.
// Invariant: for each inode, the kernel sees replies and notifications in the order in which the
// loop has decided them, as the page cache logic assumes (V7). Only a READ of full length may
// overtake another. So a reply goes to a thread only while nothing but READs is in progress for its
// inode, and any other work on the inode begins with finish().

#include "common/async/task.h"
#include "common/async/worker_pool.h"
#include "fuse-client/fuse/open_requests.h"

#include <kj/function.h>

#include <cstdint>
#include <map>

namespace dfs {

class ReadReplies {
 public:
  static constexpr size_t kBytesMin = 128 << 10;
  // A smaller reply is copied in less time than it takes to wake a thread.

  struct Connection {
    WorkerPool& workers;
    int device;
    kj::Function<bool()> isNotifying;  // True if a thread may be waiting in the kernel for a page.
    kj::Function<void(uint64_t)> answered;  // Called with the number of each answered request.
  };
  void connect(Connection connection) { connection_.emplace(kj::mv(connection)); }
  // Until this call, the loop writes all replies itself.

  bool takes(uint64_t node, size_t bytes, const OpenRequests& open);
  Task<void> send(uint64_t node, uint64_t unique, kj::Array<kj::byte> data);
  // REQUIRES: takes(). If the task is cancelled, the reply may or may not have been written.
  void finish(uint64_t node);
  // Returns when that inode's replies are written. They wait for nothing but a processor.
  void finishAll();

 private:
  struct Reply;

  kj::Maybe<Connection> connection_;
  std::multimap<uint64_t, Reply*> pending_;  // By node.
};

}  // namespace dfs
