#pragma once
// Who belongs to the group of name servers. A configuration is an entry of the log, and holds from the moment that it is appended.
//
// PERSISTED in libraft's encoding. A member's "address" there is lines of text: id, group id, flags (1: tie-breaker), name, status
// pages, then the addresses. A name server that has never had a peer has the id alone.
// Thread: any; values only.

#include "common/base/kv.h"

#include <rpc-schema/group.capnp.h>

#include <string>
#include <vector>

namespace dfs {

using MemberId = uint64_t;  // 0: nobody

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
  uint64_t group =
      0;  // random; members of different groups do not talk. 0: it has never had a peer
  std::vector<MemberInfo> members = {};  // in order of joining
  bool operator==(const Configuration&) const = default;

  const MemberInfo* find(MemberId id) const;  // null: no member
  size_t voters() const;
  size_t quorum() const { return voters() / 2 + 1; }
  bool isSoleVoter(MemberId id) const;
  Configuration with(const MemberInfo& member) const;  // added, or replaced by its id
  Configuration without(MemberId id) const;
};

kj::Array<kj::byte> encode(const Configuration& configuration);
// Empty if it is larger than kConfigurationBytesMax. REQUIRES: no text has a line break.
Configuration decodeConfiguration(Bytes bytes);
// Without members if the bytes are no configuration.

}  // namespace dfs
