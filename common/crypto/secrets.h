#pragma once
// Random secrets and their hashes. Secrets, keys and certificates are bytes in a std::string.
//
// Thread: any.

#include "common/base/identity.h"

#include <string>
#include <string_view>

namespace dfs {

inline constexpr size_t kSecretBytes = 16;

std::string newSecret(size_t bytes = kSecretBytes);  // from the system's generator
std::string newToken();                              // a secret in hexadecimal
std::string sha256(std::string_view bytes);
Uuid fingerprint(std::string_view bytes);  // the first 128 bits of sha256()

std::string bytesOfUuid(const Uuid& uuid);  // Returns 16 bytes, big-endian.
Uuid uuidOfBytes(std::string_view bytes);   // Reads the first 16 bytes, which must exist.

}  // namespace dfs
