#pragma once
// Lists the fragments of a running store.
//
// Thread: the loop's. Errors: thrown.

#include "common/async/task.h"
#include "common/base/env.h"

#include <rpc-schema/storage.capnp.h>

#include <functional>

namespace dfs {

using FragmentVisitor = std::function<void(schema::FragmentState::Reader)>;

Task<void> listFragments(Env& env, schema::StoreAdmin::Client store, uint64_t answerMs,
                         FragmentVisitor visit);
// `env` outlives the promise. `answerMs` is the timeout for each page.

}  // namespace dfs
