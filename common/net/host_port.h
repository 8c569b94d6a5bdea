#pragma once
// The two halves of "HOST:PORT". An IPv6 number keeps its brackets.
//
// Thread: any.

#include <string>

namespace dfs {

inline std::string hostOf(const std::string& address) {
  return address.substr(0, address.rfind(':'));
}

inline std::string portOf(const std::string& address) {
  return address.substr(address.rfind(':') + 1);
}

}  // namespace dfs
