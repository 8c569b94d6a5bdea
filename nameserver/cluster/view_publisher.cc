#include "nameserver/cluster/view_publisher.h"

#include "nameserver/cluster/fence.h"

namespace dfs {

void ViewPublisher::refresh() {
  if (state_.viewVersion() == view_.version) return;
  bool changed = changes_.advance(view_, state_.changedView());
  if (auto settings = state_.poolSettings(); changed || settings != settings_) {
    settings_ = kj::mv(settings);
    pools_.reset();
    trigger.schedule();
  }
  viewWaiters_.reached(view_.version);
  if (ready()) readyWaiters_.reached(0);
}

const Pools& ViewPublisher::pools() {
  if (!pools_) pools_.emplace(view_, settings_);
  return *pools_;
}

void ViewPublisher::write(uint64_t base, Audience audience, schema::View::Builder b, NodeId store) {
  refresh();
  changes_.write(view_, base, audience, b, store);
}

kj::Promise<void> ViewPublisher::viewAfter(uint64_t version) {
  refresh();
  if (view_.version > version) return kj::READY_NOW;
  return viewWaiters_.wait(version + 1);
}

kj::Promise<void> ViewPublisher::settled(uint64_t version) {
  if (unsettledBecause(version).empty()) return kj::READY_NOW;
  auto promise = fenceWaiters_.wait(version);
  trigger.fire();
  return promise;
}

std::string ViewPublisher::unsettledBecause(uint64_t version) {
  refresh();
  return unsettled(view_, registry_, version);
}

void ViewPublisher::checkFences() {
  fenceWaiters_.forgetCancelled();
  while (!fenceWaiters_.empty()) {
    auto least = fenceWaiters_.least();
    if (!unsettled(view_, registry_, least).empty()) return;
    fenceWaiters_.reached(least);
  }
}

}  // namespace dfs
