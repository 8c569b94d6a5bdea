#include "common/text/sentence.h"

#include <errno.h>
#include <gtest/gtest.h>
#include <kj/debug.h>

namespace dfs {
namespace {

template <typename F> std::string said(F&& f) {
  KJ_IF_MAYBE(e, kj::runCatchingExceptions(kj::fwd<F>(f))) return sentenceOf(*e);
  return "nothing was thrown";
}

TEST(Sentence, AConditionGoesAndValuesLoseTheirExpressions) {
  std::string path = "/a; b";
  int stores = 0;
  EXPECT_EQ(said([&]() { KJ_REQUIRE(stores >= 1 && path != "; ", "from 1 to 64 stores", stores); }),
            "from 1 to 64 stores: 0");
  EXPECT_EQ(said([&]() { KJ_FAIL_REQUIRE("the disk is full", path.c_str(), stores); }),
            "the disk is full: /a; b, 0");
}

TEST(Sentence, ASentenceMayHaveASemicolonAndBeOfSeveralLines) {
  std::string path = "/a";
  EXPECT_EQ(said([&]() {
              KJ_REQUIRE(path.empty(),
                         "DFS is mounted there already; `dfs umount` "
                         "ends that",
                         path.c_str());
            }),
            "DFS is mounted there already; `dfs umount` ends that: /a");
}

TEST(Sentence, OfASystemCallItsNameAndTheReasonStay) {
  std::string path = "/nowhere";
  EXPECT_EQ(said([&]() {
              int fd;
              errno = ENOENT;
              KJ_FAIL_SYSCALL("open(path.c_str(), O_RDWR)", ENOENT, path);
              (void)fd;
            }),
            "open: No such file or directory: /nowhere");
  EXPECT_EQ(sentenceOf("fd = ::open(p(\")\"), 1): No such file or directory; p = /x"),
            "open: No such file or directory: /x");
}

TEST(Sentence, TheApostropheOfAWordOpensNoQuote) {
  EXPECT_EQ(sentenceOf("expected votes != nullptr [(can't stringify) != nullptr]; there is no cluster"),
            "there is no cluster");
}

TEST(Sentence, ReasonsInsideAValueAreReadToo) {
  EXPECT_EQ(sentenceOf("remote exception: nobody answers; text = h:1; e.getDescription() = "
                       "connect(fd, a, n): Connection refused"),
            "nobody answers: h:1, connect: Connection refused");
}

TEST(Sentence, InALogNumbersHaveNamesAndExceptionsAreSentences) {
  EXPECT_EQ(logSentence(
                "bringing up a member of a chain; chain = 5; goal.successor = 2; moved.size() = 7"),
            "bringing up a member of a chain: chain 5, successor 2, moved 7");
  EXPECT_EQ(logSentence("the disk is silent; why.c_str() = it hangs; kDiskSilentMs = 20000"),
            "the disk is silent: it hangs, disk silent ms 20000");
  EXPECT_EQ(logSentence("stopping; signal = 15"), "stopping: signal 15");
  EXPECT_EQ(
      logSentence(
          "the mount has ended; *e = a/b.cc:12: context: x = 1\na/b.cc:3: failed: expected n > 0 "
          "[0 > 0]; it must not be empty; n = 0\nstack: 7f01 7f02"),
      "the mount has ended: it must not be empty: n 0");
  kj::Exception thrown(kj::Exception::Type::DISCONNECTED, "a/b.cc", 1, kj::str("nobody is there"));
  EXPECT_EQ(logSentence(kj::str("trouble; what = beat; e = ", thrown)),
            "trouble: beat, nobody is there");
}

TEST(Sentence, ANameMakesNoLineOfItsOwn) {
  std::string name = "a\n2026 ERROR forged\xe9";
  EXPECT_EQ(said([&]() { KJ_FAIL_REQUIRE("it is not there", name); }),
            "it is not there: a\\x0a2026 ERROR forged\\xe9");
  EXPECT_EQ(logSentence(kj::str("it is not there; name = ", name)),
            "it is not there: a\\x0a2026 ERROR forged\\xe9");
}

TEST(Sentence, OfABugTheConditionIsTold) {
  EXPECT_EQ(said([&]() { KJ_ASSERT(1 > 2); }), "expected 1 > 2 [1 > 2]");
}

}  // namespace
}  // namespace dfs
