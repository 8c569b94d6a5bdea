#include "common/net/address.h"

#include <arpa/inet.h>
#include <kj/debug.h>
#include <netinet/in.h>

#include <array>
#include <cstring>
#include <string>

namespace dfs {
namespace {

struct Ip {
  // The number of a machine's address; one of IPv4 within IPv6 is the same as alone.
  bool known = false;
  bool old = false;  // IPv4
  in6_addr number{};

  bool isLoopback() const {
    return known && (old ? number.s6_addr[12] == 127 : IN6_IS_ADDR_LOOPBACK(&number));
  }
  bool isAny() const {
    static const in6_addr kZero{};
    size_t from = old ? 12 : 0;
    return known && memcmp(number.s6_addr + from, kZero.s6_addr + from, 16 - from) == 0;
  }
  bool operator==(const Ip& other) const {
    return known && other.known && memcmp(&number, &other.number, sizeof number) == 0;
  }
};

Ip ipOf(const sockaddr* address) {
  Ip ip;
  if (address->sa_family == AF_INET6) {
    ip.number = reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
    ip.known = true;
    ip.old = IN6_IS_ADDR_V4MAPPED(&ip.number);
  } else if (address->sa_family == AF_INET) {
    ip.number.s6_addr[10] = ip.number.s6_addr[11] = 0xff;
    memcpy(ip.number.s6_addr + 12, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, 4);
    ip.known = ip.old = true;
  }
  return ip;
}

uint16_t portOf(const sockaddr* address) {
  if (address->sa_family == AF_INET6) {
    return ntohs(reinterpret_cast<const sockaddr_in6*>(address)->sin6_port);
  }
  return ntohs(reinterpret_cast<const sockaddr_in*>(address)->sin_port);
}

std::string textOf(const Ip& ip) {
  char text[INET6_ADDRSTRLEN] = "";
  if (ip.old) return inet_ntop(AF_INET, ip.number.s6_addr + 12, text, sizeof text);
  return std::string("[") + inet_ntop(AF_INET6, &ip.number, text, sizeof text) + "]";
}

}  // namespace

bool isLoopback(kj::StringPtr address) {
  std::string text = address.cStr();
  return text.starts_with("unix:") || text.starts_with("127.") || text.starts_with("[::1]") ||
         text.starts_with("localhost:");
}

bool meansTheCaller(kj::StringPtr address) {
  std::string text = address.cStr();
  return isLoopback(address) || text.starts_with("0.0.0.0:") || text.starts_with("[::]:") ||
         text.starts_with("*");
}

bool onlyItCalls(const std::vector<std::string>& addresses) {
  auto means = [](const std::string& address) { return meansTheCaller(address.c_str()); };
  return !addresses.empty() && std::all_of(addresses.begin(), addresses.end(), means);
}

std::vector<std::string> callableFromAnywhere(const std::vector<std::string>& addresses) {
  auto others = addresses;
  std::erase_if(others, [](auto& address) { return meansTheCaller(address.c_str()); });
  return others.empty() ? addresses : others;
}

kj::Maybe<kj::String> wrongAddress(kj::StringPtr address) {
  std::string text = address.cStr();
  if (text.starts_with("unix:") && text.size() > 5) return nullptr;
  auto colon = text.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    return kj::str("an address is HOST:PORT or unix:PATH, not \"", address, "\"");
  }
  if (text[0] == '[' && text[colon - 1] != ']') {
    return kj::str("an IPv6 address is [ADDRESS]:PORT, not \"", address, "\"");
  }
  auto port = text.substr(colon + 1);
  bool number = !port.empty() && port.size() <= 5 &&
                port.find_first_not_of("0123456789") == std::string::npos;
  if (!number || std::stoul(port) < 1 || std::stoul(port) > 65535) {
    return kj::str("the port in \"", address, "\" is not a number from 1 to 65535");
  }
  return nullptr;
}

std::string peerAddressOf(kj::AsyncIoStream& stream) {
  sockaddr_in6 peer{};
  auto* generic = reinterpret_cast<sockaddr*>(&peer);
  kj::uint size = sizeof peer;
  kj::runCatchingExceptions([&]() { stream.getpeername(generic, &size); });
  const void* number = &peer.sin6_addr;
  if (generic->sa_family == AF_INET) number = &reinterpret_cast<sockaddr_in*>(&peer)->sin_addr;
  std::array<char, INET6_ADDRSTRLEN> text{};
  return inet_ntop(generic->sa_family, number, text.data(), text.size()) != nullptr ? text.data()
                                                                                    : "";
}

Origin originOf(kj::AsyncIoStream& stream) {
  sockaddr_storage own{}, peer{};
  auto asked = kj::runCatchingExceptions([&]() {
    kj::uint length = sizeof own;
    stream.getsockname(reinterpret_cast<sockaddr*>(&own), &length);
    length = sizeof peer;
    stream.getpeername(reinterpret_cast<sockaddr*>(&peer), &length);
  });
  auto from = ipOf(reinterpret_cast<sockaddr*>(&peer));
  // Who calls an address of his own machine does so from that address.
  bool here = asked != nullptr || !from.known || from.isLoopback() ||
              from == ipOf(reinterpret_cast<sockaddr*>(&own));
  return here ? Origin::HERE : Origin::ELSEWHERE;
}

std::string numericAddress(const sockaddr* address) {
  return textOf(ipOf(address)) + ":" + std::to_string(portOf(address));
}

std::vector<std::string> possibleListeners(kj::AsyncIoStream& dialed) {
  sockaddr_storage storage{};
  auto* peer = reinterpret_cast<sockaddr*>(&storage);
  kj::uint size = sizeof storage;
  kj::runCatchingExceptions([&]() { dialed.getpeername(peer, &size); });
  auto ip = ipOf(peer);
  if (!ip.known || originOf(dialed) != Origin::HERE) return {};
  auto port = std::to_string(portOf(peer));
  if (!ip.old) return {numericAddress(peer), "[::]:" + port};
  return {numericAddress(peer), "0.0.0.0:" + port, "[::]:" + port};
}

kj::String calledAt(kj::StringPtr listen, const sockaddr* bound, kj::StringPtr host) {
  std::string text = listen.cStr();
  auto name = text.substr(0, text.rfind(':'));
  auto ip = ipOf(bound);
  if (ip.isAny() && meansTheCaller(listen)) name = host.cStr();
  if (ip.isLoopback() && !isLoopback(listen)) name = textOf(ip);
  return kj::str(name.c_str(), ":", portOf(bound));
}

bool isOwnNameOnDebian(kj::StringPtr listen, kj::StringPtr found) {
  return found.startsWith("127.0.1.1:") && !isLoopback(listen);
}

}  // namespace dfs
