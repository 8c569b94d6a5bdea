#pragma once
// Where a mount keeps unsaved files on its own machine, if the cluster refuses a copy of them (S8).
//
// Thread: the loop's.

#include "common/base/env.h"

#include <string>

namespace dfs {

class LocalCopies {
 public:
  struct Made {
    kj::Own<DiskFile> file;
    std::string path;
  };
  virtual ~LocalCopies() noexcept(false) = default;
  virtual kj::Promise<Outcome<Made>> create(std::string name, uint32_t uid) = 0;
  // Creates an empty file with a durable name, which only that user can read.
};

}  // namespace dfs
