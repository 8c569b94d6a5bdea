#pragma once
// Addresses as people write them ("HOST:PORT", "unix:/path"), and whom they mean on which machine.
//
// Thread: any. Nothing is looked up.

#include <kj/async-io.h>
#include <kj/string.h>

#include <sys/socket.h>

#include <string>
#include <vector>

namespace dfs {

bool isLoopback(kj::StringPtr address);
// "127.x:p", "[::1]:p", "localhost:p" and "unix:..." are.

bool meansTheCaller(kj::StringPtr address);
// What leads whoever calls it to his own machine: a loopback address, or one that stands for all ("0.0.0.0:p").

bool onlyItCalls(const std::vector<std::string>& addresses);  // there are some, and all mean the caller

std::vector<std::string> callableFromAnywhere(const std::vector<std::string>& addresses);
// Without those that mean the caller, unless there are no others.

kj::Maybe<kj::String> wrongAddress(kj::StringPtr address);
// A sentence if that is no address to call: "HOST:PORT" with a port from 1 to 65535, or "unix:/path".

std::string peerAddressOf(kj::AsyncIoStream& stream);
// The IP address of the other end; empty if the stream does not tell.

enum class Origin { HERE, ELSEWHERE };  // which machine it is on
Origin originOf(kj::AsyncIoStream& stream);
// Who has connected. HERE if the stream does not tell.

std::string numericAddress(const sockaddr* address);  // "192.0.2.1:7410", "[::]:7410"

std::vector<std::string> possibleListeners(kj::AsyncIoStream& dialed);
// The numeric addresses to which the listener of a TCP connection may be bound, the most specific first. None if it is on another
// machine.

kj::String calledAt(kj::StringPtr listen, const sockaddr* bound, kj::StringPtr host);
// The address to call one that was told to listen on `listen` and is bound to `bound`: the host as it was written, with the port
// that was chosen. But a name that is loopback here becomes the number, by which others see that it is not for them; and "0.0.0.0"
// becomes `host`, this machine's name.

bool isOwnNameOnDebian(kj::StringPtr listen, kj::StringPtr found);
// Debian's /etc/hosts gives a machine's own name 127.0.1.1 where it has no address that always stays: whoever says that name, and does
// not write a number, means the machine, not loopback. `found`: the number that the name stands for here, with the port.

}  // namespace dfs
