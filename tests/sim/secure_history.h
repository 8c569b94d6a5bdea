#pragma once
// A fixture for a cluster with real TLS. It runs the administrator's commands, and lets machines
// join.

#include "common/cluster/enrollment.h"
#include "common/net/trust.h"
#include "tests/sim/history.h"

#include <rpc-schema/storage.capnp.h>
#include <nlohmann/json.hpp>

namespace dfs {

struct SecureHistory : History {
  using Security = schema::Security;

  explicit SecureHistory(uint32_t members = 1, SecurityMode mode = SecurityMode::CLOSED,
                         bool begun = true)
      : History({.stores = 3,
                 .clients = 2,
                 .replicas = 2,
                 .delaysNames = true,
                 .nameservers = members,
                 .security = mode},
                begun) {
    if (begun) pass(3'000);  // Wait until the cluster lists the servers as its machines.
  }
  SecureHistory(const SimShape& shape, uint64_t seed, bool begun = true) : History(shape, begun, seed) {
    if (begun) pass(3'000);
  }
  ~SecureHistory() noexcept(false) { EXPECT_EQ(unexpectedEnds, std::vector<std::string>()); }

  struct Caller {
    // A program that makes its own RPCs.
    kj::Own<SimProcess> process;
    kj::Own<Connection> connection;
    schema::NameDoor::Client names() { return connection->bootstrap().castAs<schema::NameDoor>(); }
    schema::StoreDoor::Client store() {
      return connection->bootstrap().castAs<schema::StoreDoor>();
    }
    Security::Client security() { return names().securityRequest().send().getSecurity(); }
  };
  std::string leaderAddress() {
    KJ_REQUIRE(passUntil([this]() { return leader().has_value(); }, 60'000));
    return nameAddress(leader().value());
  }
  Caller connect(const std::string& machine, const std::string& address) {
    Caller caller{machineOf(machine).process("/caller"), {}};
    caller.connection = get(dial(caller.process->env, textsOf({address}), 1'000));
    return caller;
  }
  template <typename Params, typename Results>
  capnp::Response<Results> send(capnp::Request<Params, Results> request) {
    return get<capnp::Response<Results>>(request.send());
  }
  template <typename Params, typename Results>
  std::string failureOf(capnp::Request<Params, Results> request) {
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { send(kj::mv(request)); }))
      return e->getDescription();
    return "";
  }
  template <typename Make> auto administer(Make make) {
    // `make` gets the leader's Security, and returns a request.
    auto admin = connect("admin", leaderAddress());
    return send(make(admin.security()));
  }

  Invitation invite(Role role, const Restrictions& restrictions = {}, uint32_t count = 1) {
    auto answer = administer([&](Security::Client security) {
      auto request = security.inviteRequest();
      request.setRole(role);
      toWire(restrictions, request.initRestrictions());
      request.setCount(count);
      request.setSeconds(3'600);
      return request;
    });
    KJ_REQUIRE(answer.getErr() == Errno::OK, answer.getText());
    return parseInvitation(answer.getInvitation().cStr()).value();
  }
  kj::Promise<Enrollment> joining(const std::string& machine, const Invitation& invitation,
                                  const std::string& key = newPrivateKey()) {
    auto process = machineOf(machine).process("/join");
    kj::Promise<Enrollment> enrolled =
        enroll(process->plainEnv(), invitation, key, machine, 20'000);
    return enrolled.attach(kj::mv(process))
        .then([this, machine](Enrollment&& done) {
          auto& keys = machineOf(machine).keys;
          if (done.err == Errno::OK) (keys ? *keys : keys.emplace()).all = {done.keys};
          return kj::mv(done);
        })
        .eagerlyEvaluate(nullptr);
  }
  void join(const std::string& machine, Role role, const Restrictions& restrictions = {}) {
    auto done = get(joining(machine, invite(role, restrictions)));
    KJ_REQUIRE(done.err == Errno::OK, done.why);
  }
  void restartClientAs(uint32_t i, Role role, const Restrictions& restrictions = {}) {
    done(10'000, vfs(i).detach());
    killClient(i);
    join(clientName(i), role, restrictions);
    startClient(i);
    KJ_REQUIRE(passUntil([&]() { return client(i).attached; }, 30'000));
  }
  capnp::Response<Security::RevokeResults> revoke(const std::string& machine, bool force = false) {
    auto make = [&](Security::Client security) {
      auto request = security.revokeRequest();
      request.setMachine(shortId(machineOf(machine).keys.value().id()));
      request.setForce(force);
      return request;
    };
    for (int tries = 0; tries < 3; ++tries) {
      // Retry, as `dfs machine revoke` does after a leader change or a key rotation.
      kj::Maybe<capnp::Response<Security::RevokeResults>> answer;
      kj::runCatchingExceptions([&]() { answer = administer(make); });
      KJ_IF_MAYBE(got, answer) {
        if (got->getErr() != Errno::NOT_LEADER) return kj::mv(*got);
      }
      pass(100);
    }
    return administer(make);
  }
  nlohmann::json securityStatus() {
    return nlohmann::json::parse(
        administer([](auto s) { return s.statusRequest(); }).getJson().cStr());
  }
};

}  // namespace dfs
