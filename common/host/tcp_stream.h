#pragma once
// A connected TCP socket, or a store's local socket, as a stream with BulkIo.
//
// Thread: the loop's. Jobs use only the descriptor.

#include "common/async/worker_pool.h"

#include <kj/async-io.h>
#include <kj/io.h>

namespace dfs {

kj::Own<kj::AsyncIoStream> newTcpStream(kj::UnixEventPort& port, WorkerPool& pool,
                                        kj::AutoCloseFd socket);
// REQUIRES: the socket does not block; `port` and `pool` outlive the stream; no job of `pool`
// blocks.

}  // namespace dfs
