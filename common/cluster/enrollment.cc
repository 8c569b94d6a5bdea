#include "common/cluster/enrollment.h"

#include "common/async/retry.h"
#include "common/net/secure_network.h"
#include "common/net/trust.h"
#include "common/net/wire.h"
#include "common/text/sentence.h"

#include <rpc-schema/cluster.capnp.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kEnrollDialMs = 2'000;
constexpr uint64_t kEnrollAnswerMs = 5'000;
constexpr size_t kEnrollAddressesMax = 64;

class Enroller {
 public:
  Enroller(Env plain, Invitation invitation, std::string privateKey, std::string name)
      : invitation_(kj::mv(invitation)),
        privateKey_(kj::mv(privateKey)),
        name_(kj::mv(name)),
        addresses_(invitation_.addresses),
        network_(newSecureNetwork(plain.network, plain.clock, {}, {keysOfInvitation()})),
        env_{plain.clock, plain.random, *network_, plain.disk} {
    network_->trust()->useCluster(invitation_.cluster);
  }

  Task<Enrollment> run(uint64_t timeoutMs) {
    auto untilMs = env_.clock.bootMs() + timeoutMs;
    for (Backoff backoff(env_, 50, 1'000);;) {
      std::string reasons;
      size_t foreign = 0;
      for (size_t i = 0; i < addresses_.size(); ++i) {  // ask() adds the leader's
        auto address = addresses_[i];
        auto tried = co_await attempt(kj::Promise<Enrollment>(ask(address)));
        std::string why = address + " does not lead";
        KJ_IF_MAYBE(answer, tried.value) {
          if (answer->err != Errno::NOT_LEADER && answer->err != Errno::AGAIN)
            co_return kj::mv(*answer);
        }
        KJ_IF_MAYBE(failure, tried.failure) why = sentenceOf(*failure);
        foreign += isDenial(why);
        reasons += (reasons.empty() ? "" : "; ") + why;
      }
      if (foreign == addresses_.size()) co_return foreignServer();
      if (env_.clock.bootMs() >= untilMs) {
        co_return Enrollment{Errno::TIMED_OUT,
                             "no name server accepts the invitation (" + reasons +
                                 "). Check `dfs status` on a server and the firewall there, and "
                                 "repeat the command"};
      }
      co_await backoff.wait();
    }
  }

 private:
  MachineKeys keysOfInvitation() const {
    return {.cluster = invitation_.cluster,
            .invitation = invitation_.id(),
            .authority = invitation_.authority,
            .closed = !invitation_.converting,
            .addresses = invitation_.addresses};
  }

  Enrollment foreignServer() const {
    return {Errno::ACCESS,
            "the server at " + addresses_[0] +
                " does not have the certificate that the invitation names: it "
                "belongs to another cluster, or the cluster has a new key. Get a new "
                "invitation with `dfs invite` on a server"};
  }

  Task<Enrollment> ask(std::string address) {
    std::vector<std::string> one{address};
    auto connection = co_await dial(env_, textsOf(one), kEnrollDialMs);
    auto security =
        connection->bootstrap().castAs<schema::NameDoor>().securityRequest().send().getSecurity();
    auto request = security.enrollRequest();
    request.setSecret(asBytes(invitation_.secret));
    request.setPublicKey(asBytes(publicKeyOf(privateKey_)));
    request.setName(name_);
    kj::Promise<capnp::Response<schema::Security::EnrollResults>> sent = request.send();
    auto answer = co_await withTimeout(env_, kEnrollAnswerMs, kj::mv(sent));
    for (std::string leader : answer.getLeader()) {
      bool isNew = std::ranges::count(addresses_, leader) == 0;
      if (isNew && addresses_.size() < kEnrollAddressesMax) addresses_.push_back(leader);
    }
    if (answer.getErr() != Errno::OK) co_return Enrollment{answer.getErr(), answer.getText()};

    auto keys = keysOfInvitation();
    keys.privateKey = privateKey_;
    keys.role = answer.getRole();
    for (auto der : answer.getCertificates()) keys.certificates.push_back(asString(der));
    auto issuer = issuerOf(keys.certificates, invitation_.authority);
    if (!issuer ||
        subjectOf(keys.certificates[0]).value_or(Subject()).key != machineOf(privateKey_)) {
      co_return foreignServer();
    }
    keys.authority = issuer->key;
    keys.closed = keys.closed || issuer->kind == CertificateKind::AUTHORITY;
    co_return Enrollment{Errno::OK, "", kj::mv(keys), fromWire(answer.getRestrictions())};
  }

  const Invitation invitation_;
  const std::string privateKey_;
  const std::string name_;
  std::vector<std::string> addresses_;
  kj::Own<Network> network_;
  Env env_;
};

}  // namespace

Task<Enrollment> enroll(Env plain, Invitation invitation, std::string privateKey, std::string name,
                        uint64_t timeoutMs) {
  Enroller enroller(plain, kj::mv(invitation), kj::mv(privateKey), kj::mv(name));
  co_return co_await enroller.run(timeoutMs);
}

}  // namespace dfs
