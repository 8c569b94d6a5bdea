#pragma once
// How likely a store is the cause of the failures between it and others (H4). Compared in this order.

#include <compare>
#include <cstddef>

namespace dfs {

struct Suspicion {
  bool diskStalls = false;
  size_t hosts = 0, stores = 0;  // with which it has a faulty link
  size_t accusers = 0;           // that report it
  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the generated comparison with 0
  auto operator<=>(const Suspicion&) const = default;
};

}  // namespace dfs
