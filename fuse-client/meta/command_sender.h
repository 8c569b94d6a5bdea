#pragma once
// Sends one attempt of a command. Commits of files that are ready in the same turn of the loop
// share one RPC (Y4).
//
// Thread: the loop's. Owner: Mutations.
// Errors: those of the RPC. If a shared RPC fails, all its commands fail.

#include "common/async/batcher.h"
#include "fuse-client/meta/op_log.h"
#include "fuse-client/remote/session.h"

namespace dfs {

class CommandSender {
 public:
  using Request = capnp::Request<schema::Session::ApplyParams, schema::Session::ApplyResults>;
  using Response = ApplyResponse;

  CommandSender(Session& session, OpLog& oplog);

  kj::Promise<Response> send(schema::Session::Client server, Request request);
  // REQUIRES: the request was made from `server`, the session's current connection.
  bool mayJoinQueue(schema::Command::Reader command) const;
  Task<Response> sendBehindQueue(schema::Session::Client server, Request request);
  // Works like send(), but sends the command after those that are already queued (D3), and if
  // possible in their RPC.

 private:
  struct Attempt {
    schema::Session::Client server;
    Request request;
  };

  kj::Promise<Response> sendOne(Attempt& attempt);
  kj::Promise<std::vector<Response>> sendMany(const std::vector<Attempt*>& attempts);

  Session& session_;
  OpLog& oplog_;
  Batcher<uint64_t, Attempt, Response> commits_;  // Batched by connection.
};

}  // namespace dfs
