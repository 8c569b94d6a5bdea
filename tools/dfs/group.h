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
// Repeats the call while the leader changes or answers AGAIN. Throws with kExitUnreachable if there
// is no quorum, and with kExitTimeout after kAnswerMs.

int reportGroupAnswer(const GroupReport& answer, bool planOnly);
// Prints the answer, and returns the exit code. If the answer is a refusal, throws with
// kExitUnsafe, kExitNotFound or kExitFailed.

int recoverGroup(const Where& where, bool planOnly);  // in group_recover.cc

}  // namespace dfs
