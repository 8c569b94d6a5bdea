#pragma once
// The ids of volumes and snapshots. They are derived from the names that Kubernetes chooses, which
// makes creation idempotent, and they are safe as file names. Kubernetes stores the ids, so the
// derivation must never change.
//
// Thread: any.

#include "common/crypto/secrets.h"

#include <kj/encoding.h>

#include <algorithm>
#include <cctype>

namespace dfs::csi {

inline constexpr size_t kIdBytesMax = 128;  // the specification's limit for strings

inline bool isId(std::string_view text) {
  auto allowed = [](unsigned char c) {
    return isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  };
  return !text.empty() && text.size() <= kIdBytesMax && text[0] != '.' && text[0] != '-' &&
         std::all_of(text.begin(), text.end(), allowed);
}

inline std::string idOfName(const std::string& name) {
  // Returns the name itself if it is a valid id that does not begin with "_", or else "_" and the
  // name's hash.
  if (isId(name) && name[0] != '_') return name;
  return kj::str("_", kj::encodeHex(asBytes(sha256(name)))).cStr();
}

inline std::string temporaryName(const std::string& id) {
  return id + "@" + newToken();
}
inline std::string idOfTemporaryName(const std::string& name) {
  return name.substr(0, name.find('@'));
}

}  // namespace dfs::csi
