#pragma once
// Puts block map entries into any reply that has a field `rows`.

#include "nameserver/meta/queries.h"

namespace dfs {

template <typename Results> void putRows(const std::vector<RowInfo>& rows, Results results) {
  auto list = results.initRows(static_cast<unsigned>(rows.size()));
  for (unsigned i = 0; i < rows.size(); ++i) toWire(rows[i], list[i]);
}

}  // namespace dfs
