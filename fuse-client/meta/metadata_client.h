#pragma once
// Sends queries to the name server. Each follows the mutations that this mount has queued (D3), and
// is retried until it is answered.
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/op_log.h"

namespace dfs {

class MetadataClient {
 public:
  MetadataClient(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog)
      : session_(session), kernel_(kernel), cache_(cache), oplog_(oplog) {}
  KJ_DISALLOW_COPY(MetadataClient);

  template <typename Results, typename Make> Task<capnp::Response<Results>> ask(Make make) {
    // See Session::ask().
    return oplog_.askAfter<Results>(kj::mv(make));
  }
  Task<Outcome<std::pair<Attr, DataVersion>>> getattr(InodeId ino, bool takesReport = false);
  // Always makes an RPC, and caches the reply. Another mount that is writing the file must flush it
  // first, unless `takesReport` lets that mount report the attributes instead (G15).
  Task<capnp::Response<schema::Session::RowsResults>> rows(InodeId ino, uint64_t first,
                                                           uint32_t count);
  Task<Outcome<FsStat>> statfs(InodeId ino = {}, bool afterQueued = true,
                               StoragePolicy policy = {});
  // Without an inode, it reports on the whole cluster, as far as that policy can use it.

  Attr attrOf(schema::Attr::Reader attr);
  // Converts attributes from the wire. All attributes on their way to the kernel must pass through
  // here, because this advances the clock and tells KernelTimeouts of new permissions (V5).
  const View& view() { return session_.view(); }
  ClusterClock& clock() { return session_.clock(); }

 private:
  Session& session_;
  KernelCache& kernel_;
  MetadataCache& cache_;
  OpLog& oplog_;
};

template <typename Results, typename Make>
Task<Outcome<capnp::Response<Results>>> askChecked(MetadataClient& metadata, Make make) {
  // Returns the reply's error, or the call's failure, as a value.
  auto tried =
      co_await attempt(kj::Promise<capnp::Response<Results>>(metadata.ask<Results>(kj::mv(make))));
  KJ_IF_MAYBE(failure, tried.failure) co_return errnoOf(*failure);
  auto& answer = KJ_ASSERT_NONNULL(tried.value);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  co_return kj::mv(answer);
}

}  // namespace dfs
