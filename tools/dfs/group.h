#pragma once
// What `dfs group` and `dfs upgrade` share: calls that change the group of name servers.
//
// Thread: main's.

#include "common/outcome.h"
#include "tools/dfs/verb.h"

namespace dfs {

struct GroupAnswer {
  Errno err = Errno::OK;
  std::string text;
};

template <typename Request> kj::Promise<GroupAnswer> sendToGroup(Request request) {
  return request.send().then([](auto&& answer) {
    return GroupAnswer{answer.getErr(), answer.getText()};
  });
}

using GroupCall = std::function<kj::Promise<GroupAnswer>(schema::Group::Client)>;
GroupAnswer askLeader(ClusterClient& cluster, const GroupCall& call);
// Repeats the call while the leader changes or asks for that. Throws (unreachable) without a quorum, (timeout) after kAnswerMs.

int reportGroupAnswer(const GroupAnswer& answer, bool planOnly);
// Prints it and returns the exit code. Throws (unsafe, not found, failed) if it is a refusal.

int recoverGroup(const Where& where, bool planOnly);  // in group_recover.cc

}  // namespace dfs
