#include "nameserver/raft/configuration.h"

#include "common/base/limits.h"
#include "nameserver/raft/raft_core.h"

#include <algorithm>
#include <sstream>

namespace dfs {
namespace {

constexpr unsigned kTieBreakerFlag = 1;

std::string linesOf(const MemberInfo& member, uint64_t group) {
  std::ostringstream out;
  out << member.id;
  if (group == 0) return out.str();
  out << '\n' << group << '\n' << (member.tieBreaker ? kTieBreakerFlag : 0);
  out << '\n' << member.name << '\n' << member.http;
  for (auto& address : member.addresses) out << '\n' << address;
  return out.str();
}

void takeServer(void* context, RaftCoreServer server) {
  auto& configuration = *static_cast<Configuration*>(context);
  MemberInfo member{.voter = server.voter};
  std::istringstream in(server.text);
  unsigned flags = 0;
  in >> member.id >> configuration.group >> flags;
  member.id = server.id;
  member.tieBreaker = (flags & kTieBreakerFlag) != 0;
  in.ignore();
  std::getline(in, member.name);
  std::getline(in, member.http);
  for (std::string address; std::getline(in, address);) member.addresses.push_back(address);
  configuration.members.push_back(kj::mv(member));
}

}  // namespace

MemberInfo fromWire(schema::GroupMember::Reader r) {
  MemberInfo member{r.getId(), r.getName(), {}, r.getHttp(), r.getVoter(), r.getTieBreaker()};
  for (auto address : r.getAddresses()) member.addresses.emplace_back(address);
  return member;
}

void toWire(const MemberInfo& member, schema::GroupMember::Builder b) {
  b.setId(member.id);
  b.setName(member.name);
  b.setHttp(member.http);
  b.setVoter(member.voter);
  b.setTieBreaker(member.tieBreaker);
  auto addresses = b.initAddresses(member.addresses.size());
  for (unsigned i = 0; i < addresses.size(); ++i) addresses.set(i, member.addresses[i]);
}

const MemberInfo* Configuration::find(MemberId id) const {
  auto found = std::find_if(members.begin(), members.end(), [id](auto& m) { return m.id == id; });
  return found == members.end() ? nullptr : &*found;
}

size_t Configuration::voters() const {
  return std::count_if(members.begin(), members.end(), [](auto& m) { return m.voter; });
}

bool Configuration::isSoleVoter(MemberId id) const {
  return voters() == 1 && find(id) != nullptr && find(id)->voter;
}

Configuration Configuration::with(const MemberInfo& member) const {
  auto next = *this;
  if (find(member.id) == nullptr) next.members.push_back(member);
  for (auto& one : next.members) {
    if (one.id == member.id) one = member;
  }
  return next;
}

Configuration Configuration::without(MemberId id) const {
  auto next = *this;
  std::erase_if(next.members, [id](auto& m) { return m.id == id; });
  return next;
}

kj::Array<kj::byte> encode(const Configuration& configuration) {
  std::vector<std::string> texts;
  std::vector<RaftCoreServer> servers;
  texts.reserve(configuration.members.size());
  servers.reserve(configuration.members.size());
  for (auto& member : configuration.members) {
    texts.push_back(linesOf(member, configuration.group));
    servers.push_back({member.id, texts.back().c_str(), member.voter});
  }
  kj::byte bytes[kConfigurationBytesMax];
  auto size = raftCoreEncodeConfiguration(servers.data(), servers.size(), bytes, sizeof bytes);
  return kj::heapArray<kj::byte>(bytes, size);
}

Configuration decodeConfiguration(Bytes bytes) {
  Configuration configuration;
  raftCoreDecodeConfiguration(bytes.begin(), bytes.size(), takeServer, &configuration);
  return configuration;
}

}  // namespace dfs
