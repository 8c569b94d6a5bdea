#pragma once
// How files are copied, and how much of that is under way.

#include <cstdint>
#include <string>

namespace dfs {

struct TransferOptions {
  bool recursive = false;
  bool preserve = false;  // modes and times; for put, all of put_attributes.h and hard links
  bool resume = false;
  std::string at;  // of get: a name in `.snap`; empty: the present
  bool times() const {
    return preserve || resume;
  }  // it is by them that resume knows what is there
};

inline constexpr uint32_t kPieces = 16;  // of one file, each of kWriteBytesMax at most
inline constexpr uint32_t kFilesAtOnce = 8;

}  // namespace dfs
