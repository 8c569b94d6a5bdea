#pragma once
// What the last versions of the view have changed, so that its followers get only that (C12).
//
// Thread: the loop's. Owner: ViewPublisher. It keeps ids, of a bounded number of versions.

#include "common/cluster/view.h"

#include <deque>

namespace dfs {

enum class Audience { STORE, CLIENT };  // a client is not told the keys of other clients

class ViewChanges {
 public:
  bool advance(View& view, View next);
  // `next` may lack chains that are unchanged. True: stores or chains differ.
  void write(const View& view, uint64_t base, Audience audience, schema::View::Builder b,
             NodeId store = {}) const;
  // A delta from that version, or the whole view if it is not kept. REQUIRES: `view` has
  // changed only by advance(). `store` also gets the stripes of its chains.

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
