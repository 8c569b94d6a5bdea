// Method: files in a folder of the test's own. That they are synced before they are renamed tests/cluster/83-put-get.sh looks at.

#include "common/host/whole_file.h"

#include "common/text/sentence.h"
#include "tests/support/common/test_folder.h"

#include <errno.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <iterator>

namespace dfs {
namespace {

std::string textOf(const std::string& path) {
  std::ifstream file(path);
  return {std::istreambuf_iterator<char>(file), {}};
}

TEST(WholeFile, IsReplacedAndLeavesNothingBesideIt) {
  TestFolder folder;
  auto path = folder.path + "/f";
  replaceFile(path, "first, and longer");
  replaceFile(path, "second");
  EXPECT_EQ(textOf(path), "second");
  EXPECT_FALSE(std::filesystem::exists(path + ".new"));
}

TEST(WholeFile, SaysWhatCannotBeWrittenAndWhy) {
  auto failure = kj::runCatchingExceptions([]() { replaceFile("/nonexistent/f", "x"); });
  KJ_IF_MAYBE(e, failure) {
    EXPECT_EQ(sentenceOf(*e),
              "a file cannot be written: /nonexistent/f, No such file or directory");
  } else {
    ADD_FAILURE();
  }
  EXPECT_EQ(syncDirectory("/nonexistent"), ENOENT);
}

}  // namespace
}  // namespace dfs
