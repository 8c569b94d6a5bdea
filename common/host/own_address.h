#pragma once
// This machine's IP addresses, and how a daemon follows a change of the one that it advertises (N11).
//
// Thread: any one. IPv6 numbers are in brackets.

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
// Empty for loopback, link-local addresses of IPv6, and other families.
std::vector<LocalAddress> localAddresses();  // the usable ones of the interfaces that are up
uint64_t interfaceBytes(const std::vector<std::string>& addresses);
// Received and sent so far on the interface of the first HOST:PORT; if that is unknown, on all with a usable address.

class AddressFollower {
  // Remembers on which interface an address was seen, in the file `interfaces` of a data directory.
  // One that never was local, as behind NAT, is therefore left alone.
 public:
  explicit AddressFollower(const std::string& directory);

  std::vector<std::string> current(std::vector<std::string> addresses,
                                   const std::vector<LocalAddress>& local = localAddresses());
  // Replaces the host of each HOST:PORT that has left its interface by one that is new there.
  void save();  // blocks on the disk if something is new; after a failure the next call tries again
  const std::string& path() const { return path_; }

 private:
  std::string path_;
  std::map<std::string, std::string> interfaces_, saved_;  // by number; also of those beside it
  std::map<std::string, std::string> successors_;
};

}  // namespace dfs
