#pragma once
// Records what the latest versions of the view have changed, so that stores and clients are sent
// only the differences (C12).
//
// Thread: the loop's. Owner: ViewPublisher. It keeps only ids, for a bounded number of versions.

#include "common/cluster/view.h"

#include <deque>

namespace dfs {

enum class Audience { STORE, CLIENT };  // A client is not told the keys of other clients.

class ViewChanges {
 public:
  bool advance(View& view, View next);
  // Replaces `view` by `next`, which may omit unchanged chains. Returns whether any store or chain
  // has changed.

  void write(const View& view, uint64_t base, Audience audience, schema::View::Builder b,
             NodeId store = {}) const;
  // Writes the delta from the version `base`, or the whole view if that version is not kept. If
  // `store` is set, the stripes of that store's chains are included.
  // REQUIRES: `view` has been changed only by advance().

 private:
  struct Change {
    uint64_t base;
    std::vector<NodeId> nodes;
    std::vector<ChainId> chains;
    std::vector<SessionId> sessions;
    bool roster;
  };
  std::deque<Change> changes_;
};

}  // namespace dfs
