#pragma once
// Addresses as people write them ("HOST:PORT", "unix:/path"), and which machine they lead to from
// where.
//
// Thread: any. Nothing is looked up.

#include <kj/async-io.h>
#include <kj/string.h>

#include <sys/socket.h>

#include <string>
#include <vector>

namespace dfs {

bool isLoopback(kj::StringPtr address);
// Returns true for "127.x:p", "[::1]:p", "localhost:p" and "unix:...".

bool meansTheCaller(kj::StringPtr address);
// Returns whether the address leads any caller to its own machine. That holds for a loopback
// address and for a wildcard ("0.0.0.0:p").

bool onlyItCalls(const std::vector<std::string>& addresses);
// Returns whether the list is not empty and all its addresses mean the caller, so that no other
// machine can reach their owner.

std::vector<std::string> callableFromAnywhere(const std::vector<std::string>& addresses);
// Returns the addresses that do not mean the caller, or all of them if there are no others.

kj::Maybe<kj::String> wrongAddress(kj::StringPtr address);
// Returns an error message unless the address can be dialed: "HOST:PORT" with a port from 1 to
// 65535, or "unix:/path".

std::string peerAddressOf(kj::AsyncIoStream& stream);
// Returns the IP address of the other end, or an empty string if the stream does not report it.

enum class Origin { HERE, ELSEWHERE };  // Whether a peer is on this machine.
Origin originOf(kj::AsyncIoStream& stream);
// Returns where the peer has connected from, or HERE if the stream does not report that.

std::string numericAddress(const sockaddr* address);  // "192.0.2.1:7410", "[::]:7410"

std::vector<std::string> possibleListeners(kj::AsyncIoStream& dialed);
// Returns the numeric addresses to which the listener of a TCP connection may be bound, the most
// specific first. Returns none if the listener is on another machine.

kj::String calledAt(kj::StringPtr listen, const sockaddr* bound, kj::StringPtr host);
// Returns the address to advertise for a server that was told to listen on `listen` and is bound to
// `bound`. That is the host as it was written, with the port that was chosen. But a name that
// resolves to loopback here becomes the numeric address, so that other machines see that they
// cannot use it. And "0.0.0.0" becomes `host`, this machine's name.

bool isOwnNameOnDebian(kj::StringPtr listen, kj::StringPtr found);
// Returns whether `listen` is this machine's own name, which Debian's /etc/hosts maps to 127.0.1.1
// if the machine has no permanent address. A user who gives that name instead of a number means the
// machine, not loopback. `found` is the numeric address that the name resolves to here, with the
// port.

}  // namespace dfs
