#pragma once
// Who is told when the files that describe a store's blocks turn out to be damaged.
//
// Thread: the loop's.

#include <string>

namespace dfs::block {

class DamageListener {
 public:
  virtual void survived(
      std::string what) = 0;  // a sentence; nothing is lost that others do not have
  virtual void cannotGoOn(std::string what) = 0;

 protected:
  ~DamageListener() = default;
};

}  // namespace dfs::block
