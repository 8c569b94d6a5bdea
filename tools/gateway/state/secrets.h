#pragma once
// Random names that nobody can guess, and what is stored in the place of a secret.
//
// Thread: any.

#include <string>
#include <string_view>

namespace dfs::gateway {

std::string randomHex(size_t bytes);  // from the kernel
std::string sha256Hex(std::string_view text);

}  // namespace dfs::gateway
