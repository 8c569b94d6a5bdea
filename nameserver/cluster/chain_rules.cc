#include "nameserver/cluster/chain_rules.h"

#include "nameserver/meta/may_be_behind.h"

#include <kj/debug.h>

#include <algorithm>
#include <tuple>

namespace dfs {
namespace {

bool here(Presence presence) {
  return presence == Presence::ALIVE || presence == Presence::RESTARTED;
}

bool behind(const ChainMember& m) {
  return m.servedFrom == kMayBeBehind;
}

const MemberReport& reportOf(const ChainReports& reports, NodeId node) {
  static const MemberReport kUnknown;
  auto found = reports.find(node);
  return found == reports.end() ? kUnknown : found->second;
}

bool isAwaited(const ChainMember& m, const MemberReport& report) {
  // It is absent, and its disk should have every synced write.
  return m.state == MemberState::LAST_SERVING && !behind(m) && report.presence == Presence::GONE &&
         !report.otherDisk;
}

class Step {
  // One transition in the making.
 public:
  Step(const ChainInfo& chain, const ChainReports& reports) : next_(chain), reports_(reports) {
    if (any(MemberState::SERVING) || !any(MemberState::LAST_SERVING)) return;
    for (auto& m : next_.members) {
      if (m.state == MemberState::SYNCING) chosen_ = m.node;
    }
  }

  ChainInfo run(const ChainInfo& before) {
    forgetCompared();
    judgeUpToDate();
    forgetLostMemory();
    bool moved = judgeChosen();
    moved |= judgeServing();
    moved |= chooseFirst();
    moved |= partNeighbours();
    judgeOthers(moved);
    startSyncing();
    forgetLatecomersInService();
    return finish(before);
  }

 private:
  const MemberReport& report(NodeId node) const { return reportOf(reports_, node); }
  Presence presence(const ChainMember& m) const { return report(m.node).presence; }

  bool any(MemberState state) const {
    return std::any_of(next_.members.begin(), next_.members.end(),
                       [&](auto& m) { return m.state == state; });
  }

  void retire(ChainMember& m) {
    m.state = here(presence(m)) ? MemberState::WAITING : MemberState::OFFLINE;
    m.servedFrom = 0;
  }

  void forgetCompared() {
    std::erase_if(next_.latecomers, [this](auto& late) { return report(late.node).hasCompared; });
  }

  void forgetLatecomersInService() {
    // A restore or a command can make a latecomer one of the last serving members again. If the
    // chain then resumes with it, its replicas are the chain's. Otherwise it still has to compare.
    std::erase_if(next_.latecomers, [this](auto& late) {
      return takesUpdates(next_.stateOf(late.node).orDefault(MemberState::OFFLINE));
    });
  }

  void judgeUpToDate() {
    bool blocked =
        std::ranges::any_of(next_.members, [this](auto& m) { return report(m.node).blocked; });
    for (auto& m : next_.members) {
      if (m.servedFrom != kUpToDate) continue;
      bool returns = presence(m) == Presence::RESTARTED ||
                     (presence(m) == Presence::ALIVE && m.state == MemberState::OFFLINE);
      // After a crash it may lack writes that the others have synced since.
      bool isOutdated = blocked || report(m.node).otherDisk;
      bool hasCrashed = returns && !report(m.node).untouched;
      if (isOutdated || hasCrashed) m.servedFrom = 0;
      if (returns) m.state = MemberState::WAITING;
      if (hasCrashed && !isOutdated && report(m.node).canCompare) joinOutage(m);
    }
  }

  void joinOutage(ChainMember& crashed) {
    // If the others are away too, they may return without what it has synced.
    auto serves = [](auto& m) { return m.state == MemberState::SERVING; };
    auto goesOn = [&](auto& m) { return serves(m) && presence(m) == Presence::ALIVE; };
    if (std::ranges::any_of(next_.members, goesOn)) return;
    for (auto& m : next_.members) {
      if (serves(m)) m.state = MemberState::LAST_SERVING;
    }
    crashed = {crashed.node, MemberState::LAST_SERVING, kMayBeBehind};
  }

  bool serveUpToDate() {
    auto found = std::ranges::find_if(
        next_.members, [this](auto& m) { return m.servedFrom == kUpToDate && here(presence(m)); });
    if (found == next_.members.end()) return false;
    serveWithout(*found);
    return true;
  }

  void forgetLostMemory() {
    for (auto& m : next_.members) {
      if (m.servedFrom == kUpToDate) continue;
      if (presence(m) == Presence::RESTARTED && report(m.node).sinceChanged && !behind(m))
        m.servedFrom = 0;
    }
  }

  bool judgeServing() {
    // True if the set of serving members is no longer the same.
    size_t alive = 0;
    size_t lost = 0;
    bool othersIdle = true;
    for (auto& m : next_.members) {
      if (m.state != MemberState::SERVING) continue;
      alive += presence(m) == Presence::ALIVE;
      othersIdle = othersIdle && (presence(m) == Presence::GONE || report(m.node).idle);
      lost += presence(m) == Presence::GONE || presence(m) == Presence::RESTARTED;
    }
    if (lost == 0) return false;
    for (auto& m : next_.members) {
      if (m.state != MemberState::SERVING) continue;
      if (alive == 0) {
        m.state = MemberState::LAST_SERVING;
      } else if (presence(m) == Presence::GONE || presence(m) == Presence::RESTARTED) {
        retire(m);
        if (othersIdle && presence(m) == Presence::GONE && !report(m.node).otherDisk)
          m.servedFrom = kUpToDate;
      }
    }
    return true;
  }

  template <typename Is> bool anyLastHere(Is is) const {
    return std::any_of(next_.members.begin(), next_.members.end(), [&](auto& m) {
      return m.state == MemberState::LAST_SERVING && here(presence(m)) && is(m);
    });
  }

  bool givesWay(const ChainMember& chosen) const {
    if (behind(chosen) && !anyLastHere([](auto& m) { return !behind(m); })) return true;
    return report(chosen.node).lacksRoom &&
           anyLastHere([this](auto& m) { return !report(m.node).lacksRoom; });
  }

  bool hasNobodyToCompareWith(const ChainMember& chosen) const {
    return !report(chosen.node).awaitsNobody && std::ranges::none_of(next_.members, [&](auto& m) {
      return m.state == MemberState::LAST_SERVING && presence(m) != Presence::GONE &&
             !report(m.node).isOffline;
    });
  }

  bool judgeChosen() {
    // True if it serves now.
    for (auto& m : next_.members) {
      if (m.node != chosen_) continue;
      bool isDone = presence(m) == Presence::ALIVE && report(m.node).asksToServe;
      if (presence(m) == Presence::GONE || presence(m) == Presence::RESTARTED || givesWay(m) ||
          (!isDone && hasNobodyToCompareWith(m))) {
        m.state = MemberState::LAST_SERVING;
        chosen_ = NodeId();
      } else if (isDone) {
        serveWithout(m);
        return true;
      }
    }
    return false;
  }

  void serveWithout(ChainMember& first) {
    for (auto& m : next_.members) {
      if (m.state == MemberState::LAST_SERVING && &m != &first) retire(m);
    }
    first.state = MemberState::SERVING;
  }

  bool serveUncompared(ChainMember& lone) {
    // It has lost its memory, and cannot know what its disk has dropped. True if somebody serves now.
    if (serveUpToDate()) return true;
    auto& own = report(lone.node);
    auto awaited = [this](auto& m) { return isAwaited(m, report(m.node)); };
    if (!own.awaitsNobody && !own.mayServeAlone && std::ranges::any_of(next_.members, awaited))
      return false;
    for (auto& m : next_.members) {
      bool hadAll = (m.servedFrom == kUpToDate || behind(m)) && !report(m.node).otherDisk;
      if (!own.awaitsNobody && (awaited(m) || hadAll) && next_.latecomer(m.node) == nullptr)
        next_.latecomers.push_back({m.node, next_.epoch + 1});
    }
    serveWithout(lone);
    return true;
  }

  bool chooseFirst() {
    // True if somebody serves now.
    if (any(MemberState::SERVING) || chosen_) return false;
    std::vector<ChainMember*> back;
    for (auto& m : next_.members) {
      if (m.state != MemberState::LAST_SERVING) continue;
      if (presence(m) == Presence::UNKNOWN) return false;  // invariant 3: not too early
      if (here(presence(m))) back.push_back(&m);
    }
    if (back.empty()) return serveUpToDate();
    auto all = [&](auto is) { return std::all_of(back.begin(), back.end(), is); };
    if (all([](auto m) { return behind(*m); })) return false;
    if (all([&](auto m) { return report(m->node).untouched && !behind(*m); })) {
      for (auto& m : next_.members) {
        if (m.state == MemberState::LAST_SERVING && !here(presence(m))) retire(m);
      }
      for (auto m : back) m->state = MemberState::SERVING;
      return true;
    }
    // Who has served longest covers most of what is not yet synced (Y3); 0 has lost its memory. Of equals one that has not been away: the
    // others are out of service until they are brought up, and who has just failed may fail again.
    auto rank = [&](const ChainMember* x) {
      auto& of = report(x->node);
      return std::tuple(behind(*x) ? UINT64_MAX : x->servedFrom - 1, behind(*x) && !of.canCompare,
                        of.lacksRoom, next_.latecomer(x->node) != nullptr, of.incarnation, x->node);
    };
    auto& first = **std::min_element(back.begin(), back.end(),
                                     [&](auto a, auto b) { return rank(a) < rank(b); });
    if ((first.servedFrom != 0 && !behind(first)) || !report(first.node).canCompare) {
      serveWithout(first);
      return true;
    }
    if (back.size() == 1) return serveUncompared(first);
    // Once the view tells where all of them are.
    if (all([&](auto m) {
          return presence(*m) == Presence::ALIVE && !report(m->node).isOffline;
        })) {
      first.state = MemberState::SYNCING;
      chosen_ = first.node;
    }
    return false;
  }

  bool apart(NodeId a, NodeId b) const { return report(a).apart.count(b) != 0; }

  bool partNeighbours() {
    // True if one that served waits now. It is the one that is apart from more: a store that reaches nobody must not put all others out.
    ChainMember* before = nullptr;
    for (auto& m : next_.members) {
      if (m.state != MemberState::SERVING && (m.state != MemberState::SYNCING || before == nullptr))
        continue;
      if (before != nullptr && apart(before->node, m.node)) {
        bool served = m.state == MemberState::SERVING;
        auto blame = [this](NodeId n) {
          return std::pair(report(n).suspicion, report(n).apart.size());
        };
        bool firstGoes = served && blame(before->node) > blame(m.node);
        // The one to blame may well be late with its heartbeats too.
        if (presence(firstGoes ? m : *before) == Presence::ALIVE) {
          retire(firstGoes ? *before : m);
          return served;
        }
      }
      before = &m;
    }
    return false;
  }

  void judgeOthers(bool servingMoved) {
    bool served = any(MemberState::SERVING);
    uint64_t tailServedFrom = 0;
    for (auto& m : next_.members) {
      switch (m.state) {
        case MemberState::SERVING:
          tailServedFrom = m.servedFrom;
          break;
        case MemberState::SYNCING:
          if (presence(m) == Presence::GONE || presence(m) == Presence::RESTARTED) {
            retire(m);
          } else if (!served) {
            if (m.node != chosen_) m.state = MemberState::WAITING;  // whoever fed it is away
          } else if (!servingMoved && presence(m) == Presence::ALIVE &&
                     report(m.node).asksToServe) {
            m.state = MemberState::SERVING;  // what it asks for is of this epoch, as that stood
            m.servedFrom = tailServedFrom;   // it has on its disk all that its predecessor had (Y6)
          }
          break;
        case MemberState::WAITING:
          if (presence(m) == Presence::GONE) retire(m);
          break;
        case MemberState::OFFLINE:
          if (here(presence(m))) retire(m);
          break;
        default:
          break;
      }
    }
  }

  void startSyncing() {
    if (!any(MemberState::SERVING) || any(MemberState::SYNCING)) return;
    for (auto& m : next_.members) {
      if (m.state != MemberState::WAITING || !here(presence(m)) ||
          next_.latecomer(m.node) != nullptr || apart(next_.tail().orDefault(NodeId()), m.node))
        continue;
      bool hasSource = report(KJ_ASSERT_NONNULL(next_.tail())).presence == Presence::ALIVE;
      if (m.servedFrom == kUpToDate && !hasSource) continue;
      m = {m.node, MemberState::SYNCING};
      return;
    }
  }

  ChainInfo finish(const ChainInfo& before) {
    auto rank = [](const ChainMember& m) {
      return m.state == MemberState::SERVING ? 0 : m.state == MemberState::SYNCING ? 1 : 2;
    };
    std::stable_sort(next_.members.begin(), next_.members.end(),
                     [&](auto& a, auto& b) { return rank(a) < rank(b); });
    bool restarted = std::any_of(next_.members.begin(), next_.members.end(),
                                 [&](auto& m) { return presence(m) == Presence::RESTARTED; });
    if (!restarted && next_ == before) return before;
    next_.epoch = before.epoch + 1;
    // One that begins to serve may commit what an outage has left.
    bool anyBegins = std::ranges::any_of(next_.members, [&](auto& m) {
      return m.state == MemberState::SERVING &&
             (presence(m) == Presence::RESTARTED ||
              KJ_ASSERT_NONNULL(before.stateOf(m.node)) != m.state);
    });
    for (auto& m : next_.members) {
      if (anyBegins && m.servedFrom == kUpToDate) m.servedFrom = 0;
      if (m.state == MemberState::SERVING && (m.servedFrom == 0 || behind(m)))
        m.servedFrom = next_.epoch;
    }
    return kj::mv(next_);
  }

  ChainInfo next_;
  const ChainReports& reports_;
  NodeId chosen_;  // of invariant 5; 0: none
};

}  // namespace

ChainInfo withAllThatIsLeft(const ChainInfo& chain) {
  auto next = chain;
  if (chain.servingCount() != 0) return next;
  for (auto& m : next.members) m = {m.node, MemberState::LAST_SERVING, 0};
  next.epoch += 1;
  for (auto& stripe : next.stripes) stripe.manifestsLostAt = next.epoch;
  return next;
}

ChainInfo withoutMember(const ChainInfo& chain, NodeId node) {
  auto next = chain;
  std::erase_if(next.members, [node](auto& m) { return m.node == node; });
  bool whole = false;
  for (auto& m : next.members) {
    if (m.state == MemberState::SYNCING && chain.servingCount() == 0)
      m.state = MemberState::LAST_SERVING;  // invariant 5
    whole = whole || m.state == MemberState::SERVING ||
            (m.state == MemberState::LAST_SERVING && !behind(m));
  }
  if (!whole) return withAllThatIsLeft(next);
  next.epoch += 1;
  return next;
}

ChainInfo withForgottenCopy(const ChainInfo& chain, NodeId node) {
  auto next = chain;
  if (chain.stateOf(node) == nullptr) next.members.push_back({node, MemberState::OFFLINE});
  for (auto& m : next.members) {
    if (m.state == MemberState::SYNCING && chain.servingCount() != 0)
      m.state = MemberState::WAITING;
    bool out = m.state == MemberState::WAITING || m.state == MemberState::OFFLINE;
    if (out) m.servedFrom = 0;
    if (!out || m.node == node) m = toBeCompared(chain, m);
  }
  next.epoch += 1;
  return next;
}

NodeId loneMember(const ChainInfo& chain, const ChainReports& reports) {
  std::vector<NodeId> back;
  bool awaitsAny = false;
  for (auto& m : chain.members) {
    auto& report = reportOf(reports, m.node);
    if (takesUpdates(m.state)) return {};
    awaitsAny = awaitsAny || isAwaited(m, report);
    if (m.state == MemberState::LAST_SERVING && !behind(m) && report.presence != Presence::GONE)
      back.push_back(m.node);
  }
  return awaitsAny && back.size() == 1 ? back[0] : NodeId();
}

ChainInfo nextChain(const ChainInfo& chain, const ChainReports& reports) {
  return Step(chain, reports).run(chain);
}

}  // namespace dfs
