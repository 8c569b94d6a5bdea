#pragma once
// The two halves of "HOST:PORT". A numeric IPv6 address keeps its brackets.
//
// Thread: any.

#include <cstdint>
#include <string>

namespace dfs {

inline std::string hostOf(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

inline std::string portOf(const std::string& address) {
  return address.substr(address.rfind(':') + 1);
}

inline constexpr uint16_t kNamePort = 7400;  // The default port of a name server.

inline std::string withNamePort(const std::string& server) {
  if (server.empty() || server.starts_with("unix:")) return server;
  auto bracket = server.rfind(']');
  auto colon = server.rfind(':');
  bool has = colon != std::string::npos && (bracket == std::string::npos || colon > bracket);
  return has ? server : server + ":" + std::to_string(kNamePort);
}

}  // namespace dfs
