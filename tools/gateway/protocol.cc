#include "tools/gateway/protocol.h"

namespace dfs::gateway {

Task<Tree> servedTree(TreeHost& host, const Identity& identity, bool isVisitor) {
  kj::Promise<Tree> tree = treeOf(host, identity);
  co_return co_await tree.catch_([isVisitor](kj::Exception&& failure) -> Tree {
    auto refusal = refusalIn(failure);
    if (!refusal || refusal->status != 404) kj::throwFatalException(kj::mv(failure));
    refuse(404, "NoSuchBucket",
           isVisitor ? "the directory for visitors was renamed or removed; log in, or ask an "
                       "administrator to put it back or to change --anonymous-path"
                     : "this token's directory was renamed or removed; have it put back, or "
                       "ask for a new token");
  });
}

}  // namespace dfs::gateway
