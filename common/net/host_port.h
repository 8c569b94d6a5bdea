#pragma once
// The two halves of "HOST:PORT". An IPv6 number keeps its brackets.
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

inline constexpr uint16_t kNamePort = 7400;  // of a name server that says nothing else

inline std::string withNamePort(const std::string& server) {
  if (server.empty() || server.starts_with("unix:")) return server;
  auto bracket = server.rfind(']');
  auto colon = server.rfind(':');
  bool has = colon != std::string::npos && (bracket == std::string::npos || colon > bracket);
  return has ? server : server + ":" + std::to_string(kNamePort);
}

}  // namespace dfs
