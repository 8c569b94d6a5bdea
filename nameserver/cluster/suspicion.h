#pragma once
// How likely a store is the cause of the failures between it and others (H4). The fields are
// compared in their order.

#include <compare>
#include <cstddef>

namespace dfs {

struct Suspicion {
  bool diskStalls = false;
  size_t hosts = 0, stores = 0;  // The numbers of hosts and stores to which it has a faulty link.
  size_t accusers = 0;           // The number of stores that report a faulty link to it.
  // NOLINTNEXTLINE(modernize-use-nullptr): clang-tidy 14 misreads the generated comparison with 0
  auto operator<=>(const Suspicion&) const = default;
};

}  // namespace dfs
