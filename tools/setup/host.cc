#include "tools/setup/host.h"

#include "common/host/launch.h"
#include "common/host/own_address.h"
#include "common/host/whole_file.h"
#include "common/net/address.h"
#include "common/net/host_port.h"
#include "common/net/resolver.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"

#include <arpa/inet.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

namespace dfs {
namespace {

std::string sourceOfRouteTo(const std::string& number) {
  sockaddr_storage storage{};
  auto* v4 = reinterpret_cast<sockaddr_in*>(&storage);
  auto* v6 = reinterpret_cast<sockaddr_in6*>(&storage);
  if (number.starts_with("[")) {
    v6->sin6_family = AF_INET6;
    inet_pton(AF_INET6, number.substr(1, number.size() - 2).c_str(), &v6->sin6_addr);
  } else {
    v4->sin_family = AF_INET;
    inet_pton(AF_INET, number.c_str(), &v4->sin_addr);
  }
  auto* address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t length = sizeof storage;
  kj::AutoCloseFd fd(socket(storage.ss_family, SOCK_DGRAM | SOCK_CLOEXEC, 0));
  if (connect(fd, address, length) != 0 || getsockname(fd, address, &length) != 0) return "";
  return usableNumber(address);
}

std::string defaultInterface() {
  for (auto& line : split(readWholeFile("/proc/net/route"), '\n')) {
    auto fields = split(line, '\t');
    if (fields.size() > 1 && fields[1] == "00000000") return fields[0];
  }
  for (auto& line : split(readWholeFile("/proc/net/ipv6_route"), '\n')) {
    auto fields = split(line, ' ');
    if (fields.size() > 1 && fields[1] == "00" && fields.back() != "lo") return fields.back();
  }
  return "";
}

bool isContainerBridge(const std::string& interface) {
  constexpr std::array kPrefixes{"docker", "br-", "virbr", "podman", "cni", "lxcbr", "lxdbr"};
  return std::ranges::any_of(kPrefixes, [&](auto* one) { return interface.starts_with(one); });
}

std::string bestInterfaceAddress() {
  auto named = lookUpHost(hostName()).numbers;
  auto routed = defaultInterface();
  auto rank = [&](const LocalAddress& one) {
    bool isRouted = one.interface == routed;
    return std::tuple(isRouted || !isContainerBridge(one.interface), !one.isIpv6(),
                      std::ranges::count(named, one.number) > 0, isRouted);
  };
  auto all = localAddresses();
  return all.empty() ? "" : std::ranges::max(all, {}, rank).number;
}

}  // namespace

void rewriteFile(const std::string& path, const std::string& text) {
  auto target = std::filesystem::weakly_canonical(path);
  auto before = std::filesystem::status(target);
  replaceFile(target, text);
  if (std::filesystem::exists(before)) std::filesystem::permissions(target, before.permissions());
}

std::vector<std::string> entriesOf(const std::string& directory) {
  std::vector<std::string> names;
  if (!std::filesystem::is_directory(directory)) return names;
  for (auto& entry : std::filesystem::directory_iterator(directory)) {
    if (entry.path().filename() != "lost+found") names.push_back(entry.path().filename());
  }
  std::sort(names.begin(), names.end());
  return names;
}

void mustRun(const std::vector<std::string>& argv, const std::string& failure) {
  auto result = runProgram(argv);
  if (!result.ok()) failCommand(kExitFailed, failure + ": " + result.lastLine);
}

std::string ownAddress(const std::string& peer) {
  if (!peer.empty() && !isLoopback(peer.c_str())) {
    auto host = hostOf(peer);
    for (auto& number : host.starts_with("[") ? std::vector{host} : lookUpHost(host).numbers) {
      auto source = sourceOfRouteTo(number);
      if (!source.empty()) return source;
    }
  }
  return bestInterfaceAddress();
}

bool isCalledFromElsewhere(const std::string& port) {
  for (auto* table : {"/proc/net/tcp", "/proc/net/tcp6"}) {
    for (auto& line : split(readWholeFile(table), '\n')) {
      // Slot, local and remote ADDRESS:PORT in hexadecimal, state.
      auto fields = split(line, ' ');
      if (fields.size() < 4 || fields[3] != "01" || hostOf(fields[1]) == hostOf(fields[2]))
        continue;
      if (std::to_string(std::stoul(portOf(fields[1]), nullptr, 16)) == port) return true;
    }
  }
  return false;
}

std::string joined(const std::vector<std::string>& list) {
  return kj::strArray(list, ",").cStr();
}

}  // namespace dfs
