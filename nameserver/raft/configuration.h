#pragma once
// The membership of the group of name servers. A configuration is a log entry, and takes effect as
// soon as it is appended.
//
// PERSISTED in libraft's encoding. A member's "address" there consists of lines of text: id, group
// id, flags (1 marks a tie-breaker), name, address of the status pages, and then the RPC addresses.
// A name server that has never had a peer stores only its id.
// Thread: any; values only.

#include "common/base/kv.h"

#include <rpc-schema/group.capnp.h>

#include <string>
#include <vector>

namespace dfs {

using MemberId = uint64_t;  // Zero means no member.

struct MemberInfo {
  MemberId id = 0;
  std::string name = {};
  std::vector<std::string> addresses = {};
  std::string http = {};
  bool voter = false;
  bool tieBreaker = false;
  bool operator==(const MemberInfo&) const = default;
};
MemberInfo fromWire(schema::GroupMember::Reader r);
void toWire(const MemberInfo& member, schema::GroupMember::Builder b);

struct Configuration {
  uint64_t group = 0;
  // A random id. Members of different groups do not talk to each other. Zero means that this name
  // server has never had a peer.

  std::vector<MemberInfo> members = {};  // In order of joining.
  bool operator==(const Configuration&) const = default;

  const MemberInfo* find(MemberId id) const;  // Returns null if there is no such member.
  size_t voters() const;
  size_t quorum() const { return voters() / 2 + 1; }
  bool isSoleVoter(MemberId id) const;
  Configuration with(const MemberInfo& member) const;
  // Returns a copy in which `member` is added, or replaces the member with the same id.

  Configuration without(MemberId id) const;
};

kj::Array<kj::byte> encode(const Configuration& configuration);
// Returns an empty array if the encoding is larger than kConfigurationBytesMax.
// REQUIRES: no text has a line break.

Configuration decodeConfiguration(Bytes bytes);
// Returns a configuration without members if the bytes are malformed.

}  // namespace dfs
