#pragma once
// The interface through which the rest of the FUSE edge uses `-o notify` (fuse/notify).
//
// Thread: the loop's.

#include "common/base/ids.h"

#include <string>

namespace dfs {

class EdgeObserver {
 public:
  // These are called before a reply to a program.
  virtual void attributesTold(uint64_t node) = 0;
  virtual bool nameTold(uint64_t parent, const std::string& name,
                        InodeId ino) = 0;  // Returns false if the name must get no timeout.

  // These are used for a remount (U2).
  virtual bool isOwnThread(int32_t tid) = 0;
  virtual void setPaused(bool isPaused) = 0;
  virtual bool idle() = 0;
  // Returns whether its threads are idle and it has nothing open on the mount.

 protected:
  ~EdgeObserver() = default;
};

}  // namespace dfs
