// Method: questions on a bare event loop to a peer that notes how they came and answers with the double.

#include "common/async/batcher.h"

#include <gtest/gtest.h>

#include <string>

namespace dfs {
namespace {

struct BatchWorld {
  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  std::string calls;  // as they came: the place, then what was asked
  bool gone = false;
  Batcher<std::string, int, int> questions{
      10,
      [this](const std::string& to, int& one) -> kj::Promise<int> {
        calls += to + std::to_string(one) + " ";
        return one * 2;
      },
      [this](const std::string& to, const std::vector<int*>& all) -> kj::Promise<std::vector<int>> {
        if (gone) return KJ_EXCEPTION(DISCONNECTED, "it has gone");
        calls += to;
        std::vector<int> answers;
        for (auto one : all) {
          calls += std::to_string(*one) + ",";
          answers.push_back(*one * 2);
        }
        calls += " ";
        return kj::mv(answers);
      }};

  kj::Promise<int> ask(const char* to, int one, size_t bytes = 1) {
    return questions.submit(to, one, bytes);
  }
};

TEST(Batcher, WhatIsAskedInOneTurnGoesInOneCallToEachPlaceAndEachHearsItsAnswer) {
  BatchWorld w;
  auto a1 = w.ask("a", 1), b = w.ask("b", 2), a2 = w.ask("a", 3);
  EXPECT_EQ(w.calls, "");
  EXPECT_EQ(a2.wait(w.scope), 6);
  EXPECT_EQ(a1.wait(w.scope), 2);
  EXPECT_EQ(b.wait(w.scope), 4);
  EXPECT_TRUE(w.calls == "a1,3, b2 " || w.calls == "b2 a1,3, ") << w.calls;
  EXPECT_EQ(w.ask("a", 4).wait(w.scope), 8);
}

TEST(Batcher, ACallTakesNoMoreThanItsBytes) {
  BatchWorld w;
  auto one = w.ask("a", 1, 6), two = w.ask("a", 2, 4), three = w.ask("a", 3, 1);
  EXPECT_EQ(one.wait(w.scope) + two.wait(w.scope) + three.wait(w.scope), 12);
  EXPECT_EQ(w.calls, "a1,2, a3 ");
}

TEST(Batcher, WhoeverHasGivenUpIsNotAskedFor) {
  BatchWorld w;
  auto one = w.ask("a", 1), three = w.ask("a", 3);
  { auto dropped = w.ask("a", 2); }
  EXPECT_EQ(one.wait(w.scope) + three.wait(w.scope), 8);
  EXPECT_EQ(w.calls, "a1,3, ");
}

TEST(Batcher, AFailureIsToldToAll) {
  BatchWorld w;
  w.gone = true;
  auto three = w.ask("a", 3), four = w.ask("a", 4);
  for (auto* each : {&three, &four}) {
    auto failed = kj::runCatchingExceptions([&]() { each->wait(w.scope); });
    EXPECT_EQ(KJ_ASSERT_NONNULL(failed).getType(), kj::Exception::Type::DISCONNECTED);
  }
}

}  // namespace
}  // namespace dfs
