#pragma once
// The file of an upload that may yet fail. If it does, its space is free again within seconds.
//
// Blocks that were written and never published are freed only when the session ends (R3), and a
// gateway's lasts for months. So a draft that is given up is synced before it is let go.
//
// Thread: the loop's. Owner: the route.

#include "tools/tree/held.h"

namespace dfs::gateway {

class Draft {
 public:
  Draft(TreeHost& host, OpenFile file) : host_(host), file_(kj::mv(file)) {}
  ~Draft() noexcept(false);
  KJ_DISALLOW_COPY(Draft);

  OpenFile& file() { return file_; }
  void saved() { saved_ = true; }  // all that was written has been synced

 private:
  TreeHost& host_;
  OpenFile file_;
  bool saved_ = false;
};

}  // namespace dfs::gateway
