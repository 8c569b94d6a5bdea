#pragma once
// What `dfs group` and `dfs upgrade` share: calls that change the group of name servers.
//
// Thread: main's.

#include "common/base/outcome.h"
#include "tools/dfs/verb.h"

namespace dfs {

struct GroupReport {
  Errno err = Errno::OK;
  std::string text;
};

template <typename Request> kj::Promise<GroupReport> sendToGroup(Request request) {
  return request.send().then([](auto&& answer) {
    return GroupReport{answer.getErr(), answer.getText()};
  });
}

using GroupCall = std::function<kj::Promise<GroupReport>(schema::Group::Client)>;
GroupReport askLeader(ClusterClient& cluster, const GroupCall& call);
// Repeats the call while the leader changes or asks for that. Throws (unreachable) without a quorum, (timeout) after kAnswerMs.

int reportGroupAnswer(const GroupReport& answer, bool planOnly);
// Prints it and returns the exit code. Throws (unsafe, not found, failed) if it is a refusal.

int recoverGroup(const Where& where, bool planOnly);  // in group_recover.cc

}  // namespace dfs
