// dfs group: the name servers of a cluster; to list them, move leadership and remove one.

#include "tools/dfs/group.h"

#include "common/async/retry.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/group_status.h"
#include "tools/status/group_text.h"

#include <iostream>

namespace dfs {
namespace {

constexpr uint64_t kGroupRetryMs = 100;

struct GroupRequest {
  std::string member;
  bool yes = false, json = false;
};

uint64_t memberCalled(ClusterClient& cluster, const std::string& word) {
  auto status = cluster.status();
  requireLeader(status);
  std::vector<uint64_t> meant;
  std::string list;
  for (auto& member : status.nameservers) {
    auto id = std::to_string(member.member);
    if (member.name != word && id != word) continue;
    meant.push_back(member.member);
    list += (list.empty() ? "" : ", ") + id + " (" + member.state.name() + ")";
  }
  if (meant.empty()) {
    failCommand(kExitNotFound,
                "there is no name server \"" + word + "\"; `dfs group ls` lists them");
  }
  if (meant.size() > 1) {
    failCommand(kExitUsage,
                "several name servers are called \"" + word + "\"; name one by its id: " + list);
  }
  return meant[0];
}

int listMembers(const Where& where, const GroupRequest& asked) {
  ClusterClient cluster(where, kGlanceMs);
  auto json = cluster.statusJson();
  auto report = status::parse<status::Cluster>(json);
  if (asked.json) {
    std::cout << status::groupExcerpt(json) << "\n";
  } else {
    std::cout << memberTable(report.nameservers) << shown(groupSummary(report.group.value()))
              << "\n";
  }
  return kExitOk;
}

int moveLeadership(const Where& where, const GroupRequest& asked) {
  ClusterClient cluster(where);
  auto member = memberCalled(cluster, asked.member);
  auto answer = askLeader(cluster, [member](schema::Group::Client group) {
    auto request = group.leadRequest();
    request.setMember(member);
    return sendToGroup(kj::mv(request));
  });
  return reportGroupAnswer(answer, false);
}

int removeMember(const Where& where, const GroupRequest& asked) {
  ClusterClient cluster(where);
  auto member = memberCalled(cluster, asked.member);
  auto answer = askLeader(cluster, [member, &asked](schema::Group::Client group) {
    auto request = group.removeRequest();
    request.setMember(member);
    request.setPlanOnly(!asked.yes);
    return sendToGroup(kj::mv(request));
  });
  // It was a member a moment ago: an attempt whose answer was lost has removed it.
  if (answer.err == Errno::NO_ENT && asked.yes) answer = {Errno::OK, asked.member + " is removed"};
  return reportGroupAnswer(answer, !asked.yes);
}

}  // namespace

GroupReport askLeader(ClusterClient& cluster, const GroupCall& call) {
  auto& clock = cluster.env().clock;
  for (auto endMs = clock.bootMs() + kAnswerMs;;) {
    GroupReport answer{Errno::NOT_LEADER, "the leader has changed"};
    auto failure =
        kj::runCatchingExceptions([&]() { answer = cluster.await(call(cluster.group())); });
    bool late = clock.bootMs() >= endMs;
    KJ_IF_MAYBE(e, failure) {
      if (late || !mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
    if (answer.err != Errno::NOT_LEADER && answer.err != Errno::AGAIN) return answer;
    if (late) failCommand(kExitTimeout, answer.text + "; try again. `dfs status` says more");
    cluster.pause(kGroupRetryMs);
    if (answer.err == Errno::AGAIN) continue;
    cluster.reconnect();
    requireLeader(cluster.status());
  }
}

int reportGroupAnswer(const GroupReport& answer, bool planOnly) {
  if (answer.err == Errno::BUSY) failCommand(kExitUnsafe, answer.text);
  if (answer.err == Errno::NO_ENT) failCommand(kExitNotFound, answer.text);
  if (answer.err != Errno::OK) failCommand(kExitFailed, answer.text);
  std::cout << (planOnly ? "plan: " : "") << shown(answer.text) << "\n";
  if (planOnly) sayPlanOnly();
  return kExitOk;
}

void addGroup(Tool& tool) {
  auto group = tool.addFamily("group", "List, remove or recover name servers");
  group->footer(
      "To add a name server, run `dfs join INVITATION --with-nameserver` on its machine;\n"
      "`dfs invite server` prints an invitation. In an open cluster, or on a server that has\n"
      "joined already, a member's address replaces it, and `dfs-nameserver --join` works too.\n"
      "Example:\n  dfs group ls; dfs group lead host2; dfs group remove host1 --yes");
  auto asked = std::make_shared<GroupRequest>();
  auto add = [&](const char* name, const char* help, bool ofMember,
                 int (*run)(const Where&, const GroupRequest&)) {
    auto verb = group->add_subcommand(name, help);
    if (ofMember) {
      verb->add_option("member", asked->member, "Name or id of the member")
          ->required()
          ->type_name("NAME");
    }
    tool.setAction(verb, [&tool, asked, run]() { return run(tool.where, *asked); });
    return addClusterOptions(tool, verb, true);
  };
  auto recover = [](const Where& where, const GroupRequest& request) {
    return recoverGroup(where, !request.yes);
  };
  add("ls", "Show each member's role, state and lag", false, listMembers)
      ->add_flag("--json", asked->json, "Print JSON");
  add("lead", "Make this member the leader", true, moveLeadership);
  for (auto verb :
       {add("remove", "Permanently remove a name server from the group", true, removeMember),
        add("recover", "Continue with one member after the quorum is permanently lost", false,
            recover)}) {
    verb->add_flag("-y,--yes", asked->yes, "Proceed; without this only the plan is shown");
  }
}

}  // namespace dfs
