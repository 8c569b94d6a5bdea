#pragma once
// What the rest of the FUSE edge knows of `-o notify` (fuse/notify).
//
// Thread: the loop's.

#include "common/base/ids.h"

#include <string>

namespace dfs {

class EdgeObserver {
 public:
  // Before a reply to a program.
  virtual void attributesTold(uint64_t node) = 0;
  virtual bool nameTold(uint64_t parent, const std::string& name,
                        InodeId ino) = 0;  // false: it must get no timeout

  // For a remount (U2).
  virtual bool isOwnThread(int32_t tid) = 0;
  virtual void setPaused(bool isPaused) = 0;
  virtual bool idle() = 0;  // its threads are, and it has nothing open on the mount

 protected:
  ~EdgeObserver() = default;
};

}  // namespace dfs
