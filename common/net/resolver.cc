#include "common/net/resolver.h"

#include "common/text/split.h"

#include <arpa/inet.h>
#include <netdb.h>
#include <sys/socket.h>

#include <thread>

namespace dfs {
namespace {

constexpr char kErrorMark =
    '!';  // a thread answers with this and a reason, or with addresses separated by blanks

bool isHostName(const std::string& host) {
  in_addr number{};
  return host != "unix" && host != "*" && host.find_first_of("[:") == std::string::npos &&
         inet_pton(AF_INET, host.c_str(), &number) != 1;
}

}  // namespace

HostAddresses lookUpHost(const std::string& host) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_ADDRCONFIG;
  addrinfo* list = nullptr;
  if (int code = getaddrinfo(host.c_str(), nullptr, &hints, &list)) return {{}, gai_strerror(code)};
  KJ_DEFER(freeaddrinfo(list));
  HostAddresses found;
  for (auto* one = list; one != nullptr; one = one->ai_next) {
    char text[NI_MAXHOST];
    if (getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0, NI_NUMERICHOST) !=
        0)
      continue;
    found.numbers.push_back(one->ai_family == AF_INET6 ? "[" + std::string(text) + "]" : text);
  }
  return found;
}

kj::Promise<std::string> Resolver::start(const std::string& host) {
  // The answer comes through a socket, so the thread may outlive the loop.
  int ends[2];
  KJ_SYSCALL(socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends));
  kj::AutoCloseFd ours(ends[0]), theirs(ends[1]);
  auto input = io_.wrapInputFd(kj::mv(ours));
  std::thread([host, lookUp = lookUp_, output = theirs.get()]() {
    kj::AutoCloseFd owned(output);
    auto found = lookUp(host);
    auto text = found.numbers.empty() ? kErrorMark + found.error : "";
    for (auto& number : found.numbers) text += number + " ";
    send(output, text.data(), text.size(), MSG_NOSIGNAL);
    shutdown(output, SHUT_WR);  // a forked child may hold a copy
  }).detach();
  theirs.release();
  auto text = input->readAllText();
  return text.attach(kj::mv(input))
      .then([](const kj::String& all) { return std::string(all.cStr()); },
            [](kj::Exception&& e) { return kErrorMark + std::string(e.getDescription().cStr()); });
}

Task<std::vector<std::string>> Resolver::resolve(std::string address) {
  auto host = address.substr(0, address.rfind(':'));
  if (!isHostName(host)) co_return std::vector<std::string>(1, address);
  std::erase_if(lookups_, [](auto& entry) { return !entry.second.running; });
  auto& lookup = lookups_[host];
  if (!lookup.running) {
    auto answered = start(host).then([&lookup](std::string text) {
      lookup.running = false;
      return text;
    });
    lookup = {answered.fork(), true};
  }
  auto answer = co_await lookup.answer.addBranch();
  if (answer.empty() || answer[0] == kErrorMark) {
    auto reason = answer.erase(0, 1);
    KJ_FAIL_REQUIRE("DNS lookup failed.", host.c_str(), reason.c_str());
  }
  auto addresses = split(answer, ' ');
  for (auto& number : addresses) number += address.substr(host.size());
  co_return addresses;
}

}  // namespace dfs
