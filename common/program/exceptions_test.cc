// The programs contain a C++ library, while the shared libraries that they use load the system's.

#include <gtest/gtest.h>
#include <toml++/toml.h>

#include <exception>

namespace dfs {
namespace {

TEST(Exceptions, OneFromASharedLibraryIsNotUncaughtAfterItsHandler) {
  // With a wrong count, KJ logs errors instead of throwing them.
  EXPECT_THROW((void)toml::parse("a = = 1"), toml::parse_error);
  EXPECT_EQ(std::uncaught_exceptions(), 0);
}

}  // namespace
}  // namespace dfs
