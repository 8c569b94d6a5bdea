#include "tools/rescue/fragment_list.h"

#include "common/async/retry.h"

namespace dfs {

Task<void> listFragments(Env& env, schema::StoreAdmin::Client store, uint64_t answerMs,
                         FragmentVisitor visit) {
  using Page = capnp::Response<schema::StoreAdmin::FragmentsResults>;
  for (uint64_t above = 0;;) {
    auto request = store.fragmentsRequest();
    request.setAboveKey(above);
    auto page = co_await withTimeout<Page>(env, answerMs, request.send());
    for (auto fragment : page.getFragments()) {
      above = fragment.getKey();
      visit(fragment);
    }
    if (page.getAtEnd()) co_return;
    KJ_REQUIRE(page.getFragments().size() != 0, "a store's list of fragments breaks off");
  }
}

}  // namespace dfs
