#pragma once
// This machine's IP addresses, and how a daemon follows a change of the address that it advertises
// (N11).
//
// Thread: any, but only one. Numeric IPv6 addresses are in brackets.

#include <sys/socket.h>

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace dfs {

std::string hostName();

struct LocalAddress {
  std::string number, interface;
  bool isIpv6() const { return number.starts_with('['); }
};
std::string usableNumber(const sockaddr* address);
// Returns the numeric address, or an empty string for loopback, IPv6 link-local addresses and other
// address families.

std::vector<LocalAddress> localAddresses();
// Returns the usable addresses of the interfaces that are up.

uint64_t interfaceBytes(const std::vector<std::string>& addresses);
// Returns the bytes received and sent so far on the interface of the first HOST:PORT. If that
// interface is unknown, counts all interfaces with a usable address.

class AddressFollower {
  // Remembers on which interface an address was seen, in the file `interfaces` of a data directory.
  // An address that never was local, as behind NAT, is therefore left alone.
 public:
  explicit AddressFollower(const std::string& directory);

  std::vector<std::string> current(std::vector<std::string> addresses,
                                   const std::vector<LocalAddress>& local = localAddresses());
  // In each HOST:PORT whose host has left its interface, replaces the host by an address that is
  // new on that interface.

  void save();
  // Blocks on the disk if there is something new to save. After a failure, the next call tries
  // again.

  const std::string& path() const { return path_; }

 private:
  std::string path_;
  std::map<std::string, std::string> interfaces_, saved_;
  // The interface of each numeric address, including the other addresses on the same interface.

  std::map<std::string, std::string> successors_;
};

}  // namespace dfs
