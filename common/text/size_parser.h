#pragma once
// Sizes as people type them.
//
// Thread: any; a pure function.

#include "common/base/outcome.h"

#include <string>
#include <string_view>

namespace dfs {

Outcome<uint64_t> parseSize(std::string_view text);
// Accepts "4096", "10G", "10 GiB", "1.5t" or "500MB", ignoring case, and rounds down to bytes. As
// in coreutils, K, Ki and KiB are 1024 and KB is 1000, and so on up to E. Fails with INVAL for any
// other form, and with RANGE for 8 EiB or more.

std::string warningIfUnitless(std::string_view quota);
// Returns a warning if `quota` is a bare number so small that gigabytes may have been meant, and
// otherwise an empty string.

}  // namespace dfs
