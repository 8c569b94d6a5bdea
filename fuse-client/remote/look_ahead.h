#pragma once
// Who looks up one file of a directory after the other is about to look up the rest: a part of the listing, with attributes and rows, is
// asked for meanwhile, and answers hundreds of them.
//
// Thread: the loop's. Owner: NameClient.

#include "common/async/task.h"
#include "common/base/ids.h"
#include "common/base/limits.h"

#include <capnp/capability.h>
#include <rpc-schema/namespace.capnp.h>

#include <map>

namespace dfs {

class NameClient;

class LookAhead {
 public:
  explicit LookAhead(NameClient& names) : names_(names) {}
  KJ_DISALLOW_COPY(LookAhead);

  void asked(InodeId directory);
  // The name server, for a name there.

  struct Page {
    capnp::Response<schema::Session::ReaddirResults> answer;
    bool kept;      // in memory; false: something changes there
    uint64_t upTo;  // the cookie of the last entry; where it began if there is none
  };
  Task<Page> page(InodeId directory, uint64_t from, uint32_t entriesMax = kDirEntriesPerAnswerMax, bool attrs = true);
  // Asks for a part of the listing, and keeps what may be kept of it.

 private:
  struct Seen {
    uint32_t questions = 0;
    uint32_t pages = 0;
    uint64_t listedTo = 0;
    bool listing = false;
  };

  Task<void> list(InodeId directory);

  NameClient& names_;
  std::map<InodeId, Seen> directories_;
};

}  // namespace dfs
