#include "nameserver/session/base/last_users.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

TEST(LastUsers, WhatDoesNotFitIsUnknownAndNeverAnEarlierUser) {
  LastUsers users;
  const InodeId file(1);
  for (uint64_t session = 1; session <= 100; ++session) users.note(file, SessionId(session), true);
  EXPECT_LT(users.sharers(file).size(), 100U);
  users.note(file, SessionId(101));
  EXPECT_TRUE(users.sharers(file).empty());
  EXPECT_EQ(users.lastExcept(file, SessionId(1)), SessionId(101));
  for (uint64_t ino = 2; ino < 140'000; ++ino) users.note(InodeId(ino), SessionId(1));
  EXPECT_EQ(users.lastExcept(file, SessionId(1)), SessionId());
}

}  // namespace
}  // namespace dfs
