#include "fuse-client/fuse/read_replies.h"

#include <linux/fuse.h>
#include <sys/uio.h>

#include <algorithm>
#include <array>

namespace dfs {

struct ReadReplies::Reply {
  const int device;
  const uint64_t unique;
  kj::Array<kj::byte> data;
  bool isWritten = false;  // the job's, while there is one
  kj::PromiseFulfillerPair<void> done = kj::newPromiseAndFulfiller<void>();
  kj::Promise<void> job = nullptr;

  void write() {
    fuse_out_header header{static_cast<uint32_t>(sizeof header + data.size()), 0, unique};
    std::array<iovec, 2> pieces{{{&header, sizeof header}, {data.begin(), data.size()}}};
    // It fails if the kernel no longer wants it.
    (void)!writev(device, pieces.data(), pieces.size());
    isWritten = true;
  }

  void finish() {
    job = nullptr;  // takes it back, or waits for its thread
    if (!isWritten) write();
    done.fulfiller->fulfill();
  }
};

bool ReadReplies::takes(uint64_t node, size_t bytes, const OpenRequests& open) {
  auto mayConcern = [node](const OpenRequests::One& request) {
    return request.opcode == FUSE_COPY_FILE_RANGE ||
           (request.node == node && request.opcode != FUSE_READ);
  };
  KJ_IF_MAYBE(connection, connection_) {
    return bytes >= kBytesMin && !connection->isNotifying() &&
           std::ranges::none_of(open.all(), mayConcern);
  }
  return false;
}

Task<void> ReadReplies::send(uint64_t node, uint64_t unique, kj::Array<kj::byte> data) {
  auto& connection = KJ_ASSERT_NONNULL(connection_);
  Reply reply{connection.device, unique, kj::mv(data)};
  reply.job = connection.workers.run([&reply]() { reply.write(); })
                  .then([&reply]() { reply.done.fulfiller->fulfill(); })
                  .eagerlyEvaluate(nullptr);
  auto place = pending_.emplace(node, &reply);
  KJ_DEFER(pending_.erase(place));
  co_await kj::mv(reply.done.promise);
  connection.answered(unique);
}

void ReadReplies::finish(uint64_t node) {
  for (auto [next, end] = pending_.equal_range(node); next != end; ++next) next->second->finish();
}

void ReadReplies::finishAll() {
  for (auto& [node, reply] : pending_) reply->finish();
}

}  // namespace dfs
