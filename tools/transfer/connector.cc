#include "tools/transfer/connector.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/view.h"
#include "common/host/descriptors.h"
#include "common/host/launch.h"
#include "common/host/real_env.h"
#include "common/host/subprocess.h"
#include "common/net/wire.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/sentence.h"

#include <rpc-schema/cluster.capnp.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>

namespace dfs {
namespace {

constexpr uint64_t kViewMs = 5'000;
constexpr std::string_view kUnixPrefix = "unix:";

Task<View> fetchView(Env& env, std::vector<std::string> nameservers) {
  LeaderLink link(env, kj::mv(nameservers));
  auto door = co_await link.reach(kViewMs / 2);
  auto admin = door.castAs<schema::NameDoor>().adminRequest().send().getAdmin();
  auto answer = co_await admin.viewRequest().send();
  co_return fromWire(answer.getView());
}

std::vector<std::string> socketsOfCluster(const std::vector<std::string>& nameservers) {
  auto io = kj::setupAsyncIo();
  RealEnv real(io, {"", "", 1});
  auto asked = withTimeout<View>(real.env, kViewMs, fetchView(real.env, nameservers));
  auto view = attempt(kj::mv(asked)).wait(io.waitScope);
  KJ_IF_MAYBE(e, view.failure) {
    failCommand(kExitUnreachable,
                "the cluster's name server cannot be reached (" + sentenceOf(*e) + ")");
  }
  std::vector<std::string> paths;
  auto add = [&paths](const std::vector<std::string>& addresses) {
    for (auto& address : addresses) {
      if (address.starts_with(kUnixPrefix)) paths.push_back(address.substr(kUnixPrefix.size()));
    }
  };
  add(nameservers);
  for (auto& [id, node] : KJ_ASSERT_NONNULL(view.value).nodes) add(node.addresses);
  return paths;
}

}  // namespace

class Connector::Dialer final : public Network {
 public:
  Dialer(Connector& connector, kj::AsyncIoContext& io, Network& direct)
      : connector_(connector), io_(io), direct_(direct) {}

  kj::Promise<kj::Own<kj::AsyncIoStream>> connect(kj::StringPtr address) override {
    auto& paths = connector_.paths_;
    if (!address.startsWith("unix:")) return direct_.connect(address);
    size_t index =
        std::find(paths.begin(), paths.end(), address.cStr() + kUnixPrefix.size()) - paths.begin();
    // This blocks, briefly: the child waits for nobody else.
    KJ_SYSCALL(send(connector_.channel_, &index, sizeof index, MSG_NOSIGNAL));
    auto sockets = receiveDescriptors(connector_.channel_);
    if (sockets.empty()) return KJ_EXCEPTION(DISCONNECTED, "nobody answers", address);
    return io_.lowLevelProvider->wrapSocketFd(kj::mv(sockets[0]));
  }
  kj::Promise<kj::Own<Listener>> listen(kj::StringPtr address) override {
    return direct_.listen(address);
  }
  Trust* trust() override { return direct_.trust(); }

 private:
  Connector& connector_;
  kj::AsyncIoContext& io_;
  Network& direct_;
};

Connector::Connector(const std::vector<std::string>& nameservers)
    : paths_(socketsOfCluster(nameservers)) {
  int ends[2];
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends));
  channel_ = kj::AutoCloseFd(ends[0]);
  kj::AutoCloseFd theirs(ends[1]);
  std::vector<std::string> argv = {programBeside("dfs"), "--connector"};
  argv.insert(argv.end(), paths_.begin(), paths_.end());
  child_ = spawn(argv, {.input = theirs});
}

Connector::~Connector() noexcept(false) {
  channel_ = nullptr;
  waitpid(child_, nullptr, 0);
}

kj::Own<Network> Connector::network(kj::AsyncIoContext& io, Network& direct) {
  return kj::heap<Dialer>(*this, io, direct);
}

int serveAsConnector(const std::vector<std::string>& paths) {
  size_t index = 0;
  while (read(STDIN_FILENO, &index, sizeof index) == sizeof index) {
    auto socket =
        index < paths.size() ? connectUnix(paths[index], SOCK_NONBLOCK) : kj::AutoCloseFd();
    std::vector<int> answer;
    if (socket.get() >= 0) answer.push_back(socket);
    if (!sendDescriptors(STDIN_FILENO, answer)) break;
  }
  return kExitOk;
}

}  // namespace dfs
