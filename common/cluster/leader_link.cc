#include "common/cluster/leader_link.h"

#include "common/async/background_tasks.h"
#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/net/trust.h"

#include <rpc-schema/cluster.capnp.h>

#include <algorithm>
#include <list>

namespace dfs {
namespace {

constexpr uint64_t kMemberDialMs = 3'000;
constexpr uint64_t kRedialFirstMs = 20, kRedialLastMs = 1'000;
constexpr uint64_t kRememberedAfterMs = 1'000;
constexpr uint64_t kLeaderSpeaksMs = 500;  // after another member has named it

using Rank = std::pair<uint32_t, uint64_t>;  // leap, term

kj::Exception unreachable(kj::StringPtr why) {
  return kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::str(why));
}

}  // namespace

class LeaderLink::Impl final {
 public:
  Impl(Env& env, std::vector<std::string> addresses, GroupMemory memory)
      : env_(env), configured_(kj::mv(addresses)), memory_(kj::mv(memory)) {}

  Task<capnp::Capability::Client> connected() {
    start();
    while (leader_ == nullptr) co_await changed_.next();
    co_return handOut();
  }

  Task<capnp::Capability::Client> reach(uint64_t electionMs) {
    start();
    bool late = false;
    auto timer = delay(electionMs)
                     .then([this, &late]() {
                       late = true;
                       changed_.wake();
                     })
                     .eagerlyEvaluate(nullptr);
    while (leader_ == nullptr) {
      if (std::all_of(contacts_.begin(), contacts_.end(),
                      [](auto& c) { return !c.error.empty(); })) {
        kj::throwFatalException(unreachable(lastError()));
      }
      if (auto member = bestAnswering(); late && member != nullptr) co_return member->door;
      co_await changed_.next();
    }
    co_return handOut();
  }

  Task<std::string> refused() {
    start();
    for (;;) {
      auto fails = [](auto& c) { return !c.error.empty(); };
      auto denies = std::find_if(contacts_.begin(), contacts_.end(),
                                 [](auto& c) { return isDenial(c.error); });
      if (denies != contacts_.end() && std::all_of(contacts_.begin(), contacts_.end(), fails)) {
        co_return denies->error.substr(denies->error.find(kDenied));
      }
      co_await changed_.next();
    }
  }

  void disconnect() {
    if (leader_ == nullptr || !handedOut_) return;
    hangUp(*leader_);
    choose();
  }

  bool knowsGroup() const {
    return memory_.remembered.cluster == cluster_ && memory_.remembered.addresses.size() > 1;
  }

  std::string lastError() const {
    std::string all;
    if (leader_ != nullptr) return all;
    for (auto& contact : contacts_) {
      auto why = contact.answers ? contact.address + " does not lead" : contact.error;
      all += (all.empty() || why.empty() ? "" : "; ") + why;
    }
    return all;
  }

 private:
  struct Contact {
    Contact(Env& env, std::string at, Uuid of)
        : address(kj::mv(at)), onlyOf(of), backoff(env, kRedialFirstMs, kRedialLastMs) {}

    const std::string address;
    const Uuid onlyOf;  // the cluster; zero: the address is configured
    Backoff backoff;
    Signal redial;
    std::string error;  // of the last connection, until the next one answers
    // What the member has said on this connection:
    bool answers = false;
    bool serves = false;
    bool knowsLeader = false;
    bool mustRecover = false;  // only the halted leader knows: its followers report good health
    uint64_t member = 0;
    Uuid cluster;
    Rank rank;
    capnp::Capability::Client door = nullptr;
    kj::Promise<void> keeping = nullptr;
  };

  kj::Promise<void> delay(uint64_t ms) { return env_.clock.sleep(ms); }

  capnp::Capability::Client handOut() {
    handedOut_ = true;
    return leader_->door;
  }

  void start() {
    if (std::exchange(started_, true)) return;
    if (auto trust = env_.network.trust()) trust->useClusterAt(configured_);
    for (auto& address : configured_) add(address, Uuid());
    if (memory_.remembered.addresses.empty()) return;
    tasks_.add(delay(kRememberedAfterMs).then([this]() {
      if (!cluster_) tryRemembered();
    }));
  }

  void tryRemembered() {
    // Not before: a configured address may belong to a new cluster by now.
    if (cluster_ && cluster_ != memory_.remembered.cluster) return;
    for (auto& address : memory_.remembered.addresses) add(address, memory_.remembered.cluster);
  }

  void add(const std::string& address, Uuid onlyOf) {
    auto isIt = [&address](auto& contact) { return contact.address == address; };
    if (std::any_of(contacts_.begin(), contacts_.end(), isIt)) return;
    auto& contact = contacts_.emplace_back(env_, address, onlyOf);
    contact.keeping = keep(contact);
  }

  Task<void> keep(Contact& contact) {
    for (;;) {
      auto beganMs = env_.clock.bootMs();
      auto given = contact.redial.next();
      auto failure = co_await attempt(given.exclusiveJoin(watch(contact)));
      bool lasted = contact.answers && env_.clock.bootMs() - beganMs >= kRedialLastMs;
      forget(contact);
      KJ_IF_MAYBE(e, failure) contact.error = e->getDescription().cStr();
      auto failed = [](auto& c) { return c.onlyOf || !c.error.empty(); };
      if (!cluster_ && std::all_of(contacts_.begin(), contacts_.end(), failed)) tryRemembered();
      choose();
      if (lasted) contact.backoff.reset();
      co_await contact.backoff.wait().exclusiveJoin(contact.redial.next());
    }
  }

  Task<void> watch(Contact& contact) {
    std::vector<std::string> address{contact.address};
    auto connection = co_await dial(env_, textsOf(address), kMemberDialMs);
    auto door = connection->bootstrap();
    auto group = door.castAs<schema::NameDoor>().groupRequest().send().getGroup();
    for (uint64_t known = 0;;) {
      auto request = group.watchRequest();
      request.setKnown(known);
      kj::Promise<capnp::Response<schema::Group::WatchResults>> sent = request.send();
      auto tried = co_await attempt(kj::mv(sent));
      KJ_IF_MAYBE(failure, tried.failure) {
        kj::throwFatalException(
            unreachable(kj::str(contact.address, ": ", failure->getDescription())));
      }
      auto state = KJ_ASSERT_NONNULL(tried.value).getState();
      if (contact.onlyOf && contact.onlyOf != fromWire(state.getCluster())) {
        kj::throwFatalException(
            unreachable(kj::str(contact.address, " belongs to another cluster")));
      }
      known = state.getStamp();
      contact.door = door;
      note(contact, state);
    }
  }

  void note(Contact& contact, schema::GroupState::Reader state) {
    contact.answers = true;
    contact.error.clear();
    contact.serves = state.getServing();
    contact.knowsLeader = state.getLeader() != 0;
    contact.mustRecover = state.getMustRecover();
    contact.member = state.getSelf();
    contact.cluster = fromWire(state.getCluster());
    contact.rank = {state.getLeap(), state.getTerm()};
    if (!cluster_) cluster_ = contact.cluster;
    choose();
    if (contact.cluster != cluster_) return;
    KnownGroup known{cluster_, {}};
    for (auto member : state.getMembers()) {
      auto addresses = callable(member);
      known.addresses.insert(known.addresses.end(), addresses.begin(), addresses.end());
      auto isIt = [id = member.getId()](auto& c) { return c.answers && c.member == id; };
      if (std::none_of(contacts_.begin(), contacts_.end(), isIt)) {
        for (auto& address : addresses) add(address, cluster_);
      }
      bool isNews = leader_ == nullptr || leader_->rank < contact.rank;
      if (isNews && member.getId() == state.getLeader() && member.getId() != contact.member) {
        expectLeader(member.getId(), kj::mv(addresses), contact.rank.second);
      }
    }
    if (known.addresses.empty()) {
      tryRemembered();  // it has never had a peer: it may be from a copy made before the group grew
    } else if (&contact == leader_) {
      keepOnly(known, state.getMembers().size() > 1);
    }
  }

  static std::vector<std::string> callable(schema::GroupMember::Reader member) {
    std::vector<std::string> all;
    for (auto address : member.getAddresses()) all.emplace_back(address);
    return callableFromAnywhere(all);
  }

  void expectLeader(uint64_t member, std::vector<std::string> addresses, uint64_t term) {
    // The connection to it may be from before its machine went down, or its dial may be waiting to be repeated.
    auto redialIfSilent = [this, member, addresses = kj::mv(addresses), term]() {
      for (auto& contact : contacts_) {
        bool isIt = contact.member == member ||
                    std::count(addresses.begin(), addresses.end(), contact.address);
        if (!isIt || (contact.answers && contact.rank.second >= term)) continue;
        contact.backoff.reset();
        hangUp(contact);
      }
      choose();
    };
    tasks_.add(delay(kLeaderSpeaksMs).then(kj::mv(redialIfSilent)));
  }

  void keepOnly(KnownGroup known, bool isGroup) {
    contacts_.remove_if([&](auto& contact) {
      bool listed =
          std::count(known.addresses.begin(), known.addresses.end(), contact.address) != 0;
      return contact.onlyOf && !listed && &contact != leader_;
    });
    if (!isGroup) known.addresses.resize(1);
    bool worthIt = isGroup || !memory_.remembered.addresses.empty();
    if (!worthIt || known == memory_.remembered) return;
    memory_.remembered = known;
    if (memory_.save) memory_.save(known);
  }

  static void forget(Contact& contact) {
    contact.answers = contact.serves = contact.knowsLeader = contact.mustRecover = false;
    contact.door = nullptr;
  }

  static void hangUp(Contact& contact) {
    forget(contact);
    contact.redial.wake();
  }

  Contact* bestAnswering() {
    Contact* best = nullptr;
    auto merit = [this](Contact& c) {
      return std::tuple(c.cluster == cluster_, c.serves, c.knowsLeader, c.rank, c.mustRecover);
    };
    for (auto& contact : contacts_) {
      if (contact.answers && (best == nullptr || merit(contact) > merit(*best))) best = &contact;
    }
    if (leader_ != nullptr && leader_->serves && merit(*leader_) == merit(*best)) return leader_;
    return best;
  }

  void choose() {
    auto best = bestAnswering();
    if (best != nullptr && !best->serves) best = nullptr;
    if (best != leader_) {
      // Its user notices by the calls that fail.
      if (leader_ != nullptr && leader_->answers) hangUp(*leader_);
      leader_ = best;
      handedOut_ = false;
    }
    changed_.wake();
  }

  Env& env_;
  const std::vector<std::string> configured_;
  GroupMemory memory_;
  bool started_ = false;
  Uuid cluster_;  // of the first member that answered
  Contact* leader_ = nullptr;
  bool handedOut_ = false;
  Signal changed_;
  std::list<Contact> contacts_;
  BackgroundTasks tasks_{"while looking for the leader"};
};

LeaderLink::LeaderLink(Env& env, std::vector<std::string> addresses, GroupMemory memory)
    : impl_(kj::heap<Impl>(env, kj::mv(addresses), kj::mv(memory))) {}

LeaderLink::~LeaderLink() noexcept(false) = default;

kj::Promise<capnp::Capability::Client> LeaderLink::connected() {
  return impl_->connected();
}

Task<capnp::Capability::Client> LeaderLink::reach(uint64_t electionMs) {
  return impl_->reach(electionMs);
}

Task<std::string> LeaderLink::refused() {
  return impl_->refused();
}

void LeaderLink::disconnect() {
  impl_->disconnect();
}

bool LeaderLink::knowsGroup() const {
  return impl_->knowsGroup();
}

std::string LeaderLink::lastError() const {
  return impl_->lastError();
}

}  // namespace dfs
