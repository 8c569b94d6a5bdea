#pragma once
// Adds the stripes to a command's copy of the cluster view, because Admin.view leaves them out.
//
// Thread: main's, outside the loop. Errors: it throws what `await` throws.

#include "common/base/outcome.h"
#include "common/cluster/view.h"

#include <kj/debug.h>
#include <rpc-schema/admin.capnp.h>

namespace dfs {

template <typename Await> void queryStripes(View& view, schema::Admin::Client admin, Await await) {
  // `await` turns a call into its response. The stripes may be newer than the view. If the name
  // server does not support the call, no stripes are added.
  auto failure = kj::runCatchingExceptions([&]() {
    for (uint32_t after = 0;;) {
      auto request = admin.stripesRequest();
      request.setAfterChain(after);
      auto page = await(request.send());
      if (page.getStripes().size() == 0) return;
      for (schema::Stripe::Reader listed : page.getStripes()) {
        after = listed.getChain();
        auto stripe = fromWire(listed);
        KJ_REQUIRE(stripe.isValid(), "a malformed stripe", after);
        auto chain = view.chains.find(ChainId(after));
        if (chain != view.chains.end()) chain->second.stripes.push_back(kj::mv(stripe));
      }
    }
  });
  KJ_IF_MAYBE(e, failure) {
    if (errnoOf(*e) != Errno::NOT_SUP) kj::throwFatalException(kj::mv(*e));
  }
}

}  // namespace dfs
