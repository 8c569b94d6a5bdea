#include "common/host/own_address.h"

#include "common/host/whole_file.h"
#include "common/net/address.h"
#include "common/net/host_port.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <fstream>
#include <sstream>

namespace dfs {

std::string hostName() {
  char name[256] = "?";
  gethostname(name, sizeof name - 1);
  return name;
}

std::string usableNumber(const sockaddr* address) {
  char text[INET6_ADDRSTRLEN] = "";
  std::string number;
  if (address->sa_family == AF_INET) {
    number = inet_ntop(AF_INET, &reinterpret_cast<const sockaddr_in*>(address)->sin_addr, text,
                       sizeof text);
  } else if (address->sa_family == AF_INET6) {
    auto* ip = &reinterpret_cast<const sockaddr_in6*>(address)->sin6_addr;
    if (IN6_IS_ADDR_LINKLOCAL(ip)) return "";
    number = std::string("[") + inet_ntop(AF_INET6, ip, text, sizeof text) + "]";
  }
  return isLoopback(number.c_str()) ? "" : number;
}

std::vector<LocalAddress> localAddresses() {
  ifaddrs* list = nullptr;
  if (getifaddrs(&list) != 0) return {};
  KJ_DEFER(freeifaddrs(list));
  std::vector<LocalAddress> all;
  for (auto* one = list; one != nullptr; one = one->ifa_next) {
    if (one->ifa_addr == nullptr || (one->ifa_flags & IFF_UP) == 0) continue;
    auto number = usableNumber(one->ifa_addr);
    if (!number.empty()) all.push_back({number, one->ifa_name});
  }
  return all;
}

uint64_t interfaceBytes(const std::vector<std::string>& addresses) {
  auto local = localAddresses();
  auto isOther = [&](auto& one) { return addresses.empty() || one.number != hostOf(addresses[0]); };
  if (!std::ranges::all_of(local, isOther)) std::erase_if(local, isOther);
  uint64_t bytes = 0;
  std::ifstream table("/proc/self/net/dev");
  for (std::string line; std::getline(table, line);) {
    std::istringstream row(line);
    std::string name;
    std::getline(row >> std::ws, name, ':');
    if (std::ranges::count(local, name, &LocalAddress::interface) == 0) continue;
    std::array<uint64_t, 9> columns{};  // from the bytes received to the bytes sent
    for (auto& column : columns) row >> column;
    bytes += columns.front() + columns.back();
  }
  return bytes;
}

AddressFollower::AddressFollower(const std::string& directory) : path_(directory + "/interfaces") {
  std::ifstream file(path_);
  for (std::string number, interface; file >> number >> interface;) saved_[number] = interface;
  interfaces_ = saved_;
}

std::vector<std::string> AddressFollower::current(std::vector<std::string> addresses,
                                                  const std::vector<LocalAddress>& local) {
  for (auto& address : addresses) {
    auto host = hostOf(address);
    auto found = std::ranges::find(local, host, &LocalAddress::number);
    if (found != local.end()) {
      std::erase_if(interfaces_, [&](auto& known) { return known.second == found->interface; });
      for (auto& one : local) {
        if (one.interface == found->interface) interfaces_[one.number] = one.interface;
      }
    }
    if (!interfaces_.contains(host)) continue;
    auto& successor = successors_.try_emplace(host, host).first->second;
    auto fits = [&](const LocalAddress& one) {
      return one.interface == interfaces_[host] && one.isIpv6() == host.starts_with('[') &&
             !one.number.starts_with("169.254.");  // what a machine has while DHCP fails
    };
    auto succeeds = [&](auto& one) { return fits(one) && !interfaces_.contains(one.number); };
    if (found == local.end()) found = std::ranges::find(local, successor, &LocalAddress::number);
    if (found == local.end()) found = std::ranges::find_if(local, succeeds);
    if (found != local.end()) successor = found->number;
    // One that was there beside it may be a floating address, so it serves only until a new one comes.
    if (found == local.end()) found = std::ranges::find_if(local, fits);
    address.replace(0, host.size(), found == local.end() ? successor : found->number);
  }
  return addresses;
}

void AddressFollower::save() {
  if (interfaces_ == saved_) return;
  std::string text;
  for (auto& [number, interface] : interfaces_)
    text += kj::str(number, " ", interface, "\n").cStr();
  if (kj::runCatchingExceptions([&]() { replaceFile(path_, text); }) == nullptr)
    saved_ = interfaces_;
}

}  // namespace dfs
