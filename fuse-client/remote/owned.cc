#include "fuse-client/remote/owned.h"

#include "common/base/limits.h"
#include "fuse-client/remote/name_client.h"

namespace dfs {
namespace {

constexpr size_t kOwnedMax = 16'384;
constexpr uint64_t kIdleMs = 30'000;  // then a directory is given back
constexpr uint64_t kTidyMs = 5'000;
constexpr uint32_t kPagesAtOnce = 4;  // of a listing, while a program waits

}  // namespace

Owned::One* Owned::find(InodeId ino) {
  auto found = all_.find(ino);
  return found == all_.end() ? nullptr : &found->second;
}

bool Owned::hasRoom() const {
  return all_.size() < kOwnedMax;
}

void Owned::sessionEnded() {
  all_.clear();
  moved_.wake();
}

// --- grants ---

Owned::Question::Question(Owned& owned, bool wants)
    : owned_(owned), wants_(wants && owned.hasRoom()), era_(owned.names_.era()) {
  ++owned_.questions_;
}

Owned::Question::Question(Owned& owned, InodeId directory)
    : owned_(owned),
      directory_(directory),
      wants_(owned.hasRoom() && owned.holds(directory).orDefault(false)),
      era_(owned.names_.era()) {
  ++owned_.questions_;
}

Owned::Question::~Question() noexcept(false) {
  if (--owned_.questions_ == 0) owned_.refused_.clear();
}

void Owned::Question::take(InodeId ino, schema::Kind kind, uint64_t sequence) {
  auto refused = owned_.refused_.find(ino);
  bool overtaken = refused != owned_.refused_.end() && refused->second >= sequence;
  if (sequence == 0 || overtaken || era_ != owned_.names_.era()) return;
  owned_.put(ino, sequence, kind == schema::Kind::FILE ? directory_ : InodeId());
}

void Owned::Question::answered(schema::Session::ApplyResults::Reader answer) {
  take(InodeId(answer.getParent().getIno()), schema::Kind::DIRECTORY, answer.getParentGrant());
}

void Owned::Question::answered(schema::Session::LookupResults::Reader answer) {
  take(InodeId(answer.getAttr().getIno()), answer.getAttr().getKind(), answer.getGrant());
}

void Owned::Question::answered(schema::Session::ReaddirResults::Reader answer) {
  for (auto entry : answer.getEntries()) take(InodeId(entry.getIno()), entry.getKind(), entry.getGrant());
}

void Owned::take(InodeId directory, uint64_t sequence) {
  put(directory, sequence, InodeId());
}

void Owned::keep(InodeId file, uint64_t sequence) {
  put(file, sequence, InodeId());
}

void Owned::put(InodeId ino, uint64_t sequence, InodeId in) {
  One one;
  one.sequence = sequence;
  one.usedMs = env_.clock.bootMs();
  auto directory = find(in);
  if (directory != nullptr) {
    one.in = in;
    directory->files.push_back(ino);
  }
  all_[ino] = kj::mv(one);
  if (!std::exchange(tidying_, true)) names_.background(tidy());
}

kj::Promise<void> Owned::handOver(InodeId file) {
  auto one = find(file);
  if (one == nullptr) return kj::READY_NOW;
  if (one->leaving) return moved_.next().then([this, file]() { return handOver(file); });
  all_.erase(file);
  return kj::READY_NOW;
}

// --- giving back ---

void Owned::leave(InodeId ino, std::vector<Lease>& leaving) {
  auto& one = all_[ino];
  one.leaving = true;
  leaving.push_back({ino, one.sequence});
  for (auto file : std::exchange(one.files, {})) {
    auto inside = find(file);
    if (inside != nullptr && inside->in == ino && !inside->leaving) leave(file, leaving);
  }
}

bool Owned::recall(InodeId ino, uint64_t sequence) {
  auto one = find(ino);
  if (one == nullptr || one->sequence != sequence) {
    if (questions_ > 0) refused_[ino] = sequence;
    return false;
  }
  if (one->leaving) return true;
  std::vector<Lease> leaving;
  leave(ino, leaving);
  names_.background(giveBack(kj::mv(leaving)));
  return true;
}

void Owned::removed(InodeId ino) {
  auto one = find(ino);
  if (one == nullptr || one->leaving) return;
  std::vector<Lease> leaving;
  leave(ino, leaving);
  leaving.erase(leaving.begin());
  all_.erase(ino);
  if (!leaving.empty()) names_.background(giveBack(kj::mv(leaving)));  // files that have another directory now
}

Task<void> Owned::giveBack(std::vector<Lease> leaving) {
  auto era = names_.era();
  co_await names_.ahead().caughtUp();
  // Where all had to be forgotten nobody will tell us of a change.
  co_await names_.memory().kernelAsksAll();
  for (size_t from = 0; from < leaving.size() && era == names_.era(); from += kClaimsPerCallMax) {
    auto count = kj::min(leaving.size() - from, size_t(kClaimsPerCallMax));
    co_await names_.ask<schema::Session::ReleaseResults>(
        [&leaving, from, count](schema::Session::Client& session) {
          auto request = session.releaseRequest();
          auto list = request.initLeases(static_cast<uint32_t>(count));
          for (uint32_t i = 0; i < count; ++i) {
            list[i].setIno(leaving[from + i].ino.value);
            list[i].setSequence(leaving[from + i].sequence);
          }
          return request;
        },
        Order::ANY);
  }
  if (era != names_.era()) co_return;
  // Not before: a lease that was asked for meanwhile would be this one, and end with it.
  for (auto& lease : leaving) {
    auto one = find(lease.ino);
    if (one != nullptr && one->sequence == lease.sequence) all_.erase(lease.ino);
  }
  moved_.wake();
}

Task<void> Owned::tidy() {
  KJ_DEFER(tidying_ = false);
  while (!all_.empty()) {
    co_await env_.clock.timer().afterDelay(kTidyMs * kj::MILLISECONDS);
    auto now = env_.clock.bootMs();
    auto idle = hasRoom() ? kIdleMs : kTidyMs;
    std::vector<Lease> leaving;
    for (auto& [ino, one] : all_) {
      bool inside = one.in && all_.count(one.in) != 0;
      if (!one.leaving && !inside && now >= one.usedMs + idle) leave(ino, leaving);
    }
    if (!leaving.empty()) names_.background(giveBack(kj::mv(leaving)));
  }
}

// --- what is known ---

kj::Maybe<bool> Owned::holds(InodeId ino) {
  auto one = find(ino);
  if (one == nullptr) return nullptr;
  one->usedMs = env_.clock.bootMs();
  return !one->leaving;
}

std::vector<Owned::Lease> Owned::all() const {
  std::vector<Lease> leases;
  for (auto& [ino, one] : all_) leases.push_back({ino, one.sequence});
  return leases;
}

kj::Maybe<kj::Promise<void>> Owned::learn(schema::Command::Reader command) {
  auto what = command.getDo();
  bool within = what.isRename() && what.getRename().getFromParent() == what.getRename().getToParent();
  if (!what.isUnlink() && !within) return nullptr;
  InodeId directory(within ? what.getRename().getFromParent() : what.getUnlink().getParent());
  auto name = textOf(within ? what.getRename().getFromName() : what.getUnlink().getName());
  auto one = find(directory);
  if (one == nullptr || one->leaving || one->listed || !hasRoom()) return nullptr;
  auto& memory = names_.memory();
  InodeId ino = memory.named(directory, name).orDefault(InodeId());
  if (ino && memory.attributes(ino) != nullptr && names_.holds(ino)) return nullptr;
  return kj::Promise<void>(list(directory));
}

Task<void> Owned::list(InodeId directory) {
  auto one = find(directory);
  if (one->listing) {
    co_await moved_.next();
    co_return;
  }
  one->listing = true;
  KJ_DEFER({
    auto left = find(directory);
    if (left != nullptr) left->listing = false;
    moved_.wake();
  });
  for (uint32_t page = 0; page < kPagesAtOnce && one != nullptr && !one->listed; ++page) {
    auto got = co_await names_.lookAhead().page(directory, one->listedTo);
    one = find(directory);
    if (one == nullptr) break;
    if (got.kept) one->listedTo = got.upTo;
    one->listed = got.answer.getErr() != Errno::OK || (got.kept && got.answer.getAtEnd());
    if (got.kept || one->listed) continue;
    // Others of this mount were at work there. Those who come now wait too.
    co_await env_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
    one = find(directory);
  }
}

}  // namespace dfs
