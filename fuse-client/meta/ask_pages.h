#pragma once
// Runs a query about a tree whose reply comes in pages.
//
// Thread: the loop's.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

template <typename Results, typename Make, typename Take>
Task<Errno> askPages(MetadataClient& metadata, InodeId directory, Caller caller, Make make,
                     Take take) {
  // `make` returns a request, in which this function sets `directory`, `credentials` and `after`.
  // `take` gets each page. Errors are those of askChecked(). `metadata` must outlive the task.
  uint64_t after = 0;
  auto makePage = [&](schema::Session::Client& session) {
    auto request = make(session);
    request.setDirectory(directory.value);
    toWire(caller, request.initCredentials());
    request.setAfter(after);
    return request;
  };
  do {
    auto page = co_await askChecked<Results>(metadata, makePage);
    if (!page.ok()) co_return page.err();
    take(*page);
    after = page->getNext();
  } while (after != 0);
  co_return Errno::OK;
}

}  // namespace dfs
