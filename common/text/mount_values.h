#pragma once
// The values of the mount options that the CSI driver must check before there is a mount.
//
// Thread: any.

#include <cstdint>
#include <string>

namespace dfs {

// These three return 0 if the text is malformed.
uint64_t mountSecondsOf(const std::string& text);  // "30" or "30s"
uint64_t mountBytesOf(const std::string& text);    // as parseSize()
uint32_t mountCountOf(const std::string& text);

std::string whyWrongMountValue(const std::string& option, const std::string& value);
// Returns an error message, or an empty string if the value is acceptable. It checks the options
// mem, cache, cache_size, timeo, notify, recover and snapdir.

}  // namespace dfs
