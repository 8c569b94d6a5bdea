#include "common/storage/key_order.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <string>
#include <vector>

namespace dfs {
namespace {

TEST(KeyOrder, IsThatOfUnsignedBytes) {
  // Every length around a word's, with each kind of byte at each position.
  std::vector<std::string> keys;
  for (size_t size : {0, 1, 7, 8, 9, 15, 16, 17, 24}) {
    const std::string plain(size, 'a');
    keys.push_back(plain);
    for (size_t at = 0; at < size; ++at) {
      for (char byte : {'\x00', '\x7f', '\x80', '\xff'}) keys.emplace_back(plain)[at] = byte;
    }
  }
  for (const auto& a : keys) {
    for (const auto& b : keys) ASSERT_EQ(compareKeys(a, b), (a > b) - (a < b));
  }
}

}  // namespace
}  // namespace dfs
