#include "tools/security/security_client.h"

#include "common/async/retry.h"
#include "common/net/access.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/sentence.h"

namespace dfs {
namespace {

constexpr uint64_t kLeaderMs = 2'000;
constexpr uint64_t kReachMs = 8'000;
constexpr uint64_t kCallMs = 30'000;
constexpr uint64_t kRepeatMs = 30'000;
constexpr uint64_t kRefusedMs = 1'500;  // name servers may be reconnecting, or about to list a key
constexpr uint64_t kBusyMs = 5'000;
constexpr uint64_t kRepeatPauseMs = 100;

schema::Security::Client securityOf(schema::NameDoor::Client door) {
  return door.securityRequest().send().getSecurity();
}

template <typename Results> SecurityAnswer answerIn(const capnp::Response<Results>& response) {
  SecurityAnswer answer{response.getErr(), response.getText()};
  if constexpr (requires { response.getInvitation(); }) answer.value = response.getInvitation();
  if constexpr (requires { response.getPhrase(); }) answer.value = response.getPhrase();
  if constexpr (requires { response.getToken(); }) answer.value = response.getToken();
  if constexpr (requires { response.getJson(); }) answer.value = response.getJson();
  return answer;
}

template <typename Request> kj::Promise<SecurityAnswer> sent(Request request) {
  return request.send().then([](auto&& response) { return answerIn(response); });
}

int exitCodeOfAnswer(Errno err) {
  switch (err) {
    case Errno::NO_ENT:
    case Errno::NOT_DIR:
      return kExitNotFound;
    case Errno::ACCESS:
      return kExitDenied;
    case Errno::BUSY:
    case Errno::REFUSED:
      return kExitUnsafe;
    case Errno::TIMED_OUT:
      return kExitUnreachable;
    default:
      return kExitFailed;
  }
}

}  // namespace

const SecurityAnswer& SecurityAnswer::orFail() const {
  if (err != Errno::OK) failCommand(exitCodeOfAnswer(err), text);
  return *this;
}

SecurityClient::SecurityClient(Env& env, kj::WaitScope& scope, std::vector<std::string> nameservers,
                               GroupMemory memory)
    : env_(env), scope_(scope), link_(env, kj::mv(nameservers), kj::mv(memory)) {}

void SecurityClient::pause(uint64_t ms) {
  scope_.poll();  // the timer stands still while the loop does not run
  env_.clock.sleep(ms).wait(scope_);
}

SecurityAnswer SecurityClient::askOnce(const Call& call) {
  scope_.poll();
  kj::Promise<capnp::Capability::Client> reaching = link_.reach(kLeaderMs);
  auto door = withTimeout(env_, kReachMs, kj::mv(reaching)).wait(scope_);
  reached_ = true;
  return withTimeout(env_, kCallMs, call(door.castAs<schema::NameDoor>())).wait(scope_);
}

SecurityAnswer SecurityClient::ask(const Call& call) {
  uint64_t beganMs = env_.clock.bootMs(), acceptedMs = beganMs;
  for (;; pause(kRepeatPauseMs)) {
    SecurityAnswer answer;
    auto failure = kj::runCatchingExceptions([&]() { answer = askOnce(call); });
    auto nowMs = env_.clock.bootMs();
    bool late = nowMs - beganMs >= kRepeatMs;
    KJ_IF_MAYBE(e, failure) {
      auto why = e->getDescription().cStr();
      if (!mayRetry(*e) || isRevocation(why)) kj::throwFatalException(kj::mv(*e));
      if (reached_ && !isDenial(why)) acceptedMs = nowMs;
      if (!late && nowMs - acceptedMs < kRefusedMs) continue;
      if (isDenial(why)) kj::throwFatalException(kj::mv(*e));
      failCommand(kExitUnreachable,
                  "the cluster's name server cannot be reached; " + sentenceOf(*e));
    }
    if (answer.err != Errno::NOT_LEADER && answer.err != Errno::AGAIN) return answer;
    acceptedMs = nowMs;
    if (!late) continue;
    if (answer.err == Errno::AGAIN) failCommand(kExitTimeout, answer.text);
    failCommand(kExitUnreachable, "the cluster has no leader; `dfs status` says why");
  }
}

SecurityAnswer SecurityClient::whileBusy(const std::function<SecurityAnswer()>& call) {
  auto answer = call();
  for (auto beganMs = env_.clock.bootMs();
       answer.err == Errno::BUSY && env_.clock.bootMs() - beganMs < kBusyMs; answer = call()) {
    pause(kRepeatPauseMs);
  }
  return answer;
}

SecurityAnswer SecurityClient::askRotating(const Call& call) {
  auto before = status().authority;
  auto answer = ask(call);
  if (answer.err != Errno::OK) return answer;
  // A new connection shows the new authority. The command has succeeded even if none can be made.
  (void)kj::runCatchingExceptions([&]() {
    link_.disconnect();
    if (status().authority != before && answer.value.empty()) answer.value = phrase().value;
  });
  return answer;
}

SecurityAnswer SecurityClient::invite(Role role, const Restrictions& restrictions, uint32_t count,
                                      uint32_t seconds) {
  return ask([&](schema::NameDoor::Client door) {
    auto request = securityOf(door).inviteRequest();
    request.setRole(role);
    toWire(restrictions, request.initRestrictions());
    request.setCount(count);
    request.setSeconds(seconds);
    return sent(kj::mv(request));
  });
}

SecurityAnswer SecurityClient::leave() {
  return ask([](schema::NameDoor::Client door) { return sent(securityOf(door).leaveRequest()); });
}

SecurityAnswer SecurityClient::rename(const std::string& name) {
  return ask([&name](schema::NameDoor::Client door) {
    auto request = securityOf(door).renameRequest();
    request.setName(name);
    return sent(kj::mv(request));
  });
}

SecurityAnswer SecurityClient::prepare() {
  return ask([](schema::NameDoor::Client door) { return sent(securityOf(door).prepareRequest()); });
}

SecurityAnswer SecurityClient::phrase() {
  return ask([](schema::NameDoor::Client door) { return sent(securityOf(door).phraseRequest()); });
}

SecurityAnswer SecurityClient::token(bool renew) {
  return ask([renew](schema::NameDoor::Client door) {
    auto request = securityOf(door).tokenRequest();
    request.setRenew(renew);
    return sent(kj::mv(request));
  });
}

std::string SecurityClient::statusJson() {
  auto answer =
      ask([](schema::NameDoor::Client door) { return sent(securityOf(door).statusRequest()); });
  return answer.orFail().value;
}

status::Security SecurityClient::status() {
  return status::parse<status::Security>(statusJson());
}

status::Cluster SecurityClient::clusterStatus() {
  auto answer = ask([](schema::NameDoor::Client door) {
    return door.adminRequest().send().getAdmin().statusRequest().send().then([](auto&& response) {
      return SecurityAnswer{Errno::OK, "", response.getJson()};
    });
  });
  return status::parse<status::Cluster>(answer.value);
}

SecurityAnswer SecurityClient::revoke(const std::string& machine, bool planOnly, bool force,
                                      bool keepKey) {
  Call call = [&](schema::NameDoor::Client door) {
    auto request = securityOf(door).revokeRequest();
    request.setMachine(machine);
    request.setPlanOnly(planOnly);
    request.setForce(force);
    request.setKeepKey(keepKey);
    return sent(kj::mv(request));
  };
  return planOnly ? ask(call) : askRotating(call);
}

SecurityAnswer SecurityClient::close(bool force) {
  return askRotating([force](schema::NameDoor::Client door) {
    auto request = securityOf(door).closeRequest();
    request.setForce(force);
    return sent(kj::mv(request));
  });
}

SecurityAnswer SecurityClient::rotate() {
  return askRotating(
      [](schema::NameDoor::Client door) { return sent(securityOf(door).rotateRequest()); });
}

std::string recoveryPhraseNotice(const std::string& phrase, bool replacesAnother) {
  return std::string(replacesAnother ? "\nNEW RECOVERY PHRASE (the previous one no longer works):"
                                     : "\nRECOVERY PHRASE:") +
         "\n\n  " + phrase +
         "\n\nKeep it secret, and outside the cluster. It restores a backup or a lost key, and "
         "gives access to all data.\n";
}

}  // namespace dfs
