#pragma once
// Splits the response to an RPC that several commands have shared into one reply per command.
//
// Thread: the loop's. Each part keeps the whole response alive.

#include <rpc-schema/namespace.capnp.h>

#include <memory>
#include <vector>

namespace dfs {

using ApplyResponse = capnp::Response<schema::Session::ApplyResults>;

template <typename Results>
std::vector<ApplyResponse> splitResponse(
    capnp::Response<Results> response, capnp::List<schema::Session::ApplyResults>::Reader replies) {
  using Whole = std::shared_ptr<capnp::Response<Results>>;
  struct Part final : capnp::ResponseHook {
    explicit Part(Whole of) : whole(kj::mv(of)) {}
    Whole whole;
  };
  auto whole = std::make_shared<capnp::Response<Results>>(kj::mv(response));
  std::vector<ApplyResponse> parts;
  for (auto reply : replies) parts.emplace_back(reply, kj::heap<Part>(whole));
  return parts;
}

}  // namespace dfs
