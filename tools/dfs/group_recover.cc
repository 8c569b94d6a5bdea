// dfs group recover: when most name servers are lost for good, the cluster goes on with the newest log that is left.

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/host/group_memory.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/group.h"
#include "tools/files/report.h"

#include <iostream>
#include <map>
#include <set>

namespace dfs {
namespace {

constexpr uint64_t kSurveyMs = 3'000;     // for one member to answer
constexpr uint64_t kRecoverMs = 600'000;  // it waits out the leases, then reopens the metadata

struct Survivor {
  // A name server that has answered. The connection outlives what came through it.
  kj::Own<Connection> connection;
  schema::Group::Client group;
  capnp::Response<schema::Group::WatchResults> answer;

  schema::GroupState::Reader state() const { return answer.getState(); }
  auto position() const {
    return std::tuple(state().getLeap(), state().getLastTerm(), state().getLastIndex());
  }
  std::string name() const {
    // Empty if it is joining or was removed.
    for (auto member : state().getMembers()) {
      if (member.getId() == state().getSelf()) return member.getName();
    }
    return "";
  }
};

class Survey {
  // Asks every address at once, and each that an answer names.
 public:
  Survey(ClusterClient& cluster, Uuid uuid) : cluster_(cluster), uuid_(uuid) {}

  void ask(const std::vector<std::string>& addresses) {
    for (auto& address : addresses) note(address);
    while (!pending_.empty()) {
      kj::Vector<kj::Promise<void>> calls;
      for (auto& address : std::exchange(pending_, {})) {
        kj::Promise<void> call = askOne(address);
        calls.add(
            withTimeout(cluster_.env(), kSurveyMs, kj::mv(call)).catch_([](kj::Exception&&) {}));
      }
      kj::joinPromises(calls.releaseAsArray()).wait(cluster_.scope());
    }
  }

  Survivor* find(uint64_t id) {
    auto found = survivors_.find(id);
    return found == survivors_.end() ? nullptr : &found->second;
  }

  void refuseRivals() {
    std::map<uint32_t, std::string> halted;  // by leap
    for (auto& [id, one] : survivors_) {
      if (one.state().getMustRecover()) halted[one.state().getLeap()] = one.name();
    }
    if (halted.size() < 2) return;
    failCommand(kExitUnsafe,
                "there are two groups: the earlier one of " + halted.begin()->second +
                    " and the recovered one of " + halted.rbegin()->second +
                    ". Only one can keep its changes: stop the name servers and stores of the "
                    "other, and repeat the command");
  }

  Survivor& newest() {
    Survivor* best = nullptr;
    for (auto& [id, one] : survivors_) {
      if (best == nullptr || one.position() > best->position()) best = &one;
    }
    if (best == nullptr) {
      failCommand(kExitUnreachable,
                  "no member of the group answers; start one whose data is intact, or restore a "
                  "backup with `dfs load`");
    }
    return *best;
  }

 private:
  void note(const std::string& address) {
    if (seen_.insert(address).second) pending_.push_back(address);
  }

  Task<void> askOne(std::string address) {
    auto addresses = textsOf({address});
    auto connection = co_await dial(cluster_.env(), addresses, kSurveyMs);
    auto door = connection->bootstrap().castAs<schema::NameDoor>();
    auto group = door.groupRequest().send().getGroup();
    auto answer = co_await group.watchRequest().send();
    Survivor one{kj::mv(connection), kj::mv(group), kj::mv(answer)};
    if (fromWire(one.state().getCluster()) != uuid_) co_return;
    for (auto member : one.state().getMembers()) {
      for (auto its : member.getAddresses()) note(its);
    }
    auto id = one.state().getSelf();
    if (!one.name().empty()) survivors_.try_emplace(id, kj::mv(one));
  }

  ClusterClient& cluster_;
  const Uuid uuid_;
  std::set<std::string> seen_;
  std::vector<std::string> pending_;
  std::map<uint64_t, Survivor> survivors_;
};

Survivor* leaderToRecover(Survey& survey, schema::GroupState::Reader state) {
  // A leader that has stopped serving because somebody has seen a later state. Refuses if the group needs no recovery.
  size_t voters = 0, answering = 0;
  for (auto member : state.getMembers()) {
    auto* one = survey.find(member.getId());
    if (one != nullptr && one->state().getMustRecover()) return one;
    if (one != nullptr && one->state().getServing())
      failCommand(kExitUnsafe, one->name() + " leads the group: there is nothing to recover");
    voters += member.getVoter() ? 1 : 0;
    answering += member.getVoter() && one != nullptr ? 1 : 0;
  }
  if (answering * 2 <= voters) return nullptr;
  failCommand(kExitUnsafe,
              std::to_string(answering) + " of " + std::to_string(voters) +
                  " voters answer, which is a quorum. If they elect no leader, check the network "
                  "between them and their disks (`dfs status`); stop those that cannot be repaired "
                  "and try again");
}

std::string surveyTable(Survey& survey, schema::GroupState::Reader state) {
  std::vector<Cells> rows{{"NAME", "ROLE", "LOG"}};
  for (auto member : state.getMembers()) {
    std::string log = "no answer";
    if (auto* one = survey.find(member.getId())) {
      log = kj::str("up to entry ", one->state().getLastIndex(), " of term ",
                    one->state().getLastTerm())
                .cStr();
    }
    rows.push_back({member.getName(), member.getVoter() ? "voter" : "standby", log});
  }
  return tableText(kj::mv(rows));
}

std::string otherMembers(schema::GroupState::Reader state) {
  std::string names;
  for (auto member : state.getMembers()) {
    if (member.getId() == state.getSelf()) continue;
    names += (names.empty() ? "" : ", ") + shown(member.getName().cStr());
  }
  return names;
}

void explainRecovery(const Survivor& chosen, bool keepsMembers) {
  auto name = shown(chosen.name());
  if (keepsMembers) {
    std::cout
        << "plan: the group continues with the metadata that " << name
        << " has now, and keeps its members.\n"
           "A client or store has seen a later state: the changes in between are lost.\n"
           "If a newer copy of the name servers' data exists, start from that instead.\n"
           "If an earlier recovery has replaced this group, stop these name servers instead.\n";
    return;
  }
  std::cout
      << "plan: " << name
      << " becomes the only name server, with the newest log that is reachable.\n"
         "Changes that only the unreachable members have are lost, even if they were synced.\n"
         "If one of the unreachable members can be started again, do that instead: it loses "
         "nothing.\n"
         "These leave the group; stop any that still run: "
      << otherMembers(chosen.state()) << ". Two groups for one cluster would damage its files.\n";
}

void explainNextSteps(Survivor& chosen, bool keepsMembers) {
  std::cout << "Run `dfs fsck`: it reports files that the lost changes affect.\n";
  if (keepsMembers) return;
  std::cout << "The cluster has one name server now. Keep it running when these return: "
            << otherMembers(chosen.state())
            << ".\nTheir old group halts once it reaches this one. Then run `dfs join` on each.\n"
               "By hand: empty its data directory and start it with --join "
            << shown(chosen.connection->address().cStr()) << ".\n";
}

}  // namespace

int recoverGroup(const Where& where, bool planOnly) {
  ClusterClient cluster(where);
  auto status = cluster.status();
  auto addresses = findNameservers(where);
  auto remembered = groupMemoryFor(addresses).remembered.addresses;
  addresses.insert(addresses.end(), remembered.begin(), remembered.end());
  for (auto& member : status.nameservers) {
    for (auto& address : member.addresses) addresses.push_back(address);
  }
  Survey survey(cluster, status.uuid());
  survey.ask(addresses);
  survey.refuseRivals();

  auto& newest = survey.newest();
  auto* leader = leaderToRecover(survey, newest.state());
  auto& chosen = leader != nullptr ? *leader : newest;
  std::cout << surveyTable(survey, chosen.state());
  explainRecovery(chosen, leader != nullptr);
  if (planOnly) {
    sayPlanOnly();
    return kExitOk;
  }
  std::cout << "recovering; this takes 10 seconds or more" << std::endl;
  auto answer = withTimeout(cluster.env(), kRecoverMs, sendToGroup(chosen.group.recoverRequest()));
  reportGroupAnswer(answer.wait(cluster.scope()), false);
  explainNextSteps(chosen, leader != nullptr);
  return kExitOk;
}

}  // namespace dfs
