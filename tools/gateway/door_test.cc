
#include "tools/gateway/door.h"
#include "tools/gateway/http/refusal.h"
#include "tools/gateway/login.h"
#include "tools/gateway/routes/json.h"

#include <gtest/gtest.h>

namespace dfs::gateway {
namespace {

std::string outcomeOf(const Door& door, const char* peer, const Query& fields) {
  Request request;
  request.method = "PUT";
  request.peer = peer;
  for (auto& [name, value] : fields) request.fields.add(name, value);
  std::string secret;
  KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { secret = secretOf(request, door); })) {
    return std::to_string(refusalIn(*e).value().status);
  }
  return secret;
}

TEST(GatewayDoor, TakesNoTokenInTheClearFromAfar) {
  Query basic{{"Authorization", "basic dTpzOnQ="}};
  for (auto peer : {"127.0.0.1", "::1", ""}) EXPECT_EQ(outcomeOf({}, peer, basic), "s:t");
  EXPECT_EQ(outcomeOf({}, "192.0.2.1", basic), "403");
  EXPECT_EQ(outcomeOf({}, "192.0.2.1", {}), "403");  // a 401 would ask for it
  EXPECT_EQ(outcomeOf({true, false, false, {}}, "192.0.2.1", basic), "s:t");
  EXPECT_EQ(outcomeOf({false, false, false, {"192.0.2.1"}}, "192.0.2.1", basic), "s:t");
  for (auto value : {"", "Bearer", "Basic !", "Basic dTo=", "Digest dTpzOnQ="}) {
    EXPECT_EQ(outcomeOf({}, "::1", {{"Authorization", value}}), "401") << value;
  }
}

TEST(GatewayDoor, KeepsOtherSitesOut) {
  Door open{false, true, true, {}};
  EXPECT_EQ(outcomeOf(open, "::1", {{"Host", "localhost:1"}, {"Origin", "http://localhost:1"}}),
            "");
  EXPECT_EQ(outcomeOf(open, "::1", {{"Host", "localhost:1"}, {"Origin", "http://localhost:2"}}),
            "403");
  EXPECT_EQ(outcomeOf(open, "::1", {{"Origin", "null"}}), "403");
  EXPECT_EQ(outcomeOf(open, "::1", {{"Sec-Fetch-Site", "same-site"}}), "403");
  EXPECT_EQ(outcomeOf(open, "::1", {{"Host", "127.0.0.1.example:1"}}), "403");
}

TEST(GatewayDoor, TakesAnEmptyBearerForNoLogin) {
  Door open{false, true, true, {}};
  EXPECT_EQ(outcomeOf(open, "::1", {{"Authorization", "Bearer "}}), "");
  EXPECT_EQ(outcomeOf(open, "::1", {{"Authorization", "Bearer x"}}), "x");
}

TEST(GatewayDoor, TakesALoginCookieOnlyFromItsOwnPages) {
  auto from = [](const char* site, const char* cookie) {
    return Query{{"Sec-Fetch-Site", site}, {"Cookie", cookie}};
  };
  Door tls{true, false, false, {}};
  auto both = "a=\"; dfs-login=login_1; __Host-dfs-login=login_2";
  EXPECT_EQ(outcomeOf(tls, "192.0.2.1", from("same-origin", both)), "login_2");
  EXPECT_EQ(outcomeOf(tls, "192.0.2.1", from("same-site", both)), "403");
  EXPECT_EQ(outcomeOf(tls, "192.0.2.1", {{"Cookie", both}}), "403");
  EXPECT_EQ(outcomeOf({}, "192.0.2.1", from("same-origin", both)), "403");
  EXPECT_EQ(outcomeOf(tls, "::1", from("same-origin", "dfs-login=login_1")), "401");
  EXPECT_EQ(outcomeOf({}, "::1", from("same-origin", "dfs-login=login_1")), "login_1");
  EXPECT_EQ(outcomeOf({}, "::1", from("same-origin", "dfs-login=login_../x")), "401");
  EXPECT_EQ(outcomeOf(tls, "::1", {{"Cookie", both}, {"Authorization", "Bearer x"}}), "x");
}

TEST(GatewayLogin, LeadsToNoOtherHost) {
  Request request;
  request.url = "/.dfs/login?next=%2Fa%2520b%2F%3Fdeleted";
  EXPECT_EQ(urlAfterLogin(request), "/a%20b/?deleted");
  for (auto next :
       {"", "//a.invalid", "/%5Ca.invalid", "/%09/a.invalid", "http://a.invalid", "/%0d%0aX:y"}) {
    request.url = std::string("/.dfs/login?next=") + next;
    EXPECT_EQ(urlAfterLogin(request), "/") << next;
  }
}

TEST(GatewayShares, EachAccountLeavesRoomForTheNext) {
  FairShare share(100);
  std::vector<kj::Own<FairShare::Slot>> slots;
  auto takeAll = [&](const char* account) {
    while (kj::runCatchingExceptions([&]() { slots.push_back(share.take(account)); }) == nullptr) {
    }
    return slots.back()->heldByAccount();
  };
  EXPECT_EQ(takeAll("a"), 75u);
  EXPECT_EQ(takeAll("b"), 18u);
  slots.clear();
  EXPECT_EQ(takeAll("b"), 75u);
}

TEST(GatewayStatus, TellsNoPaths) {
  auto told = publicStatus(R"({"later": "secret", "recalls": [{"path": "secret"}],
      "sessions": [{"host": "client1", "what": "secret"}], "health": {"issues": [
      {"code": "RECALL_WAITING", "what": "secret"}, {"what": "cannot write /a secret"},
      {"code": "POLICY_NOT_MET", "what": "in /a secret, /b"}]},
      "policies": {"count": 1, "cold": {}, "directories": [{"path": "secret", "cold": {"code": "4+2"}}]}})",
                           true);
  EXPECT_EQ(told.find("secret"), told.npos) << told;
  EXPECT_NE(told.find("client1"), told.npos);
  EXPECT_NE(told.find("4+2"), told.npos);
  EXPECT_EQ(publicStatus(told, false).find("4+2"), told.npos);
  EXPECT_EQ(publicStatus(told, false).find("client1"), told.npos);
}

TEST(PublicStatus, HidesWhatTheLeaderMarksWhateverItLooksLike) {
  auto told = publicStatus(R"({"health": {"issues": [{"what": "cannot write 'secret': disk full",
      "confidential": ["'secret'"]}]}})",
                           true);
  EXPECT_EQ(told.find("secret"), told.npos) << told;
  EXPECT_NE(told.find("cannot write ...: disk full"), told.npos) << told;
}

TEST(PublicStatus, HasNoAddressInItsAdvice) {
  auto told = publicStatus(R"({"health": {"issues": [{"since": "2026-01-31T12:00:00Z",
      "advice": "run `dfs join 10.0.0.7:7400 --with-nameserver`", "what": "[fd00::7]:7400: refused"}]}})",
                           true);
  EXPECT_EQ(told.find("7400"), told.npos) << told;
  EXPECT_NE(told.find("`dfs join ADDRESS --with-nameserver`"), told.npos) << told;
  EXPECT_NE(told.find("2026-01-31T12:00:00Z"), told.npos) << told;
}

}  // namespace

}  // namespace dfs::gateway
