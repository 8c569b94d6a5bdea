#pragma once
// Is notified when the files that describe a store's blocks turn out to be damaged.
//
// Thread: the loop's.

#include <string>

namespace dfs::block {

class DamageListener {
 public:
  virtual void survived(std::string what) = 0;
  // Reports damage that has destroyed only data of which another copy exists. `what` is a complete
  // message.

  virtual void cannotGoOn(std::string what) = 0;

 protected:
  ~DamageListener() = default;
};

}  // namespace dfs::block
