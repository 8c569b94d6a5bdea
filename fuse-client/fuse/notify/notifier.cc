#include "fuse-client/fuse/notify/notifier.h"

#include "common/text/split.h"

namespace dfs {
namespace {

constexpr uint32_t kFeedWaitMs = 3'000;
constexpr auto kFeedRetry = 5 * kj::SECONDS;
constexpr uint64_t kTrustedAgeUs = 15'000'000;
constexpr int64_t kGapMarginSec = 10;  // changes are stamped before they are committed

constexpr auto kScanGapMin = 50 * kj::MILLISECONDS;
constexpr auto kScanGapMax = 5 * kj::SECONDS;  // while programs use the mount
constexpr auto kScanGapIdle = 10 * kj::SECONDS;
constexpr auto kScanCreditMax = 300 * kj::MILLISECONDS;
constexpr int64_t kTimePerScanTime = 100;

constexpr auto kEchoBurst = 200 * kj::MILLISECONDS;  // for so long a user's mount may be busy
constexpr auto kStormRest = 100 * kj::MILLISECONDS;
constexpr auto kEchoPatienceMin = 200 * kj::MILLISECONDS,
               kEchoPatienceMax = 3200 * kj::MILLISECONDS;

int64_t sleptMs(Clock& clock) {
  return static_cast<int64_t>(clock.bootMs()) -
         (clock.timer().now() - kj::origin<kj::TimePoint>()) / kj::MILLISECONDS;
}

}  // namespace

Notifier::Notifier(Clock& clock, Vfs& vfs, FuseOps& ops, KernelCaches& caches,
                   const MountLine& mount, int device, NotifyOptions options)
    : clock_(clock),
      timer_(clock.timer()),
      vfs_(vfs),
      ops_(ops),
      mount_(mount),
      options_(kj::mv(options)),
      sleptAtStartMs_(sleptMs(clock)),
      watches_(ops.places(), vfs.kernelEntries(), vfs.root()),
      thread_(mount, device),
      replies_(vfs, ops, timer_),
      echoer_(vfs, ops, caches, watches_, thread_, replies_, timer_),
      scanCredit_(kScanCreditMax),
      patience_(kEchoPatienceMin) {
  ops.setObserver(*this);
}

Notifier::~Notifier() noexcept(false) = default;

kj::TimePoint Notifier::now() {
  return timer_.now() + (sleptMs(clock_) - sleptAtStartMs_) / 1000 * kj::SECONDS;
}

void Notifier::start(Recorder recorder) {
  recorder_ = recorder;
  if (cursor_.isSet()) record();
  running_ = kj::Promise<void>(run()).eagerlyEvaluate(
      [](kj::Exception&& e) { KJ_LOG(ERROR, "there are no more inotify events", e); });
}

Task<void> Notifier::run() {
  if (vfs_.isReadOnly()) {
    KJ_LOG(WARNING, "`-o notify` has no effect on a read-only mount; `dfs watch` works there");
    co_return;
  }
  while (!cursor_.isSet()) {
    auto err = co_await readOnce();
    if (err != Errno::OK) co_await timer_.afterDelay(kFeedRetry);
  }
  co_await scan({kj::origin<kj::TimePoint>(), cursor_.position});
  co_await kj::Promise<void>(follow()).exclusiveJoin(findWatches()).exclusiveJoin(echoAll());
}

void Notifier::end() {
  running_ = nullptr;
  isEchoing_ = false;
  (void)thread_.close();
}

void Notifier::setPaused(bool isPaused) {
  isPaused_ = isPaused;
  queueChanged_.wake();
}

// --- the feed ---

Task<void> Notifier::follow() {
  for (;;) {
    while (queue_.isFull()) co_await queueChanged_.next();
    auto err = co_await readOnce();
    if (err != Errno::OK) co_await timer_.afterDelay(kFeedRetry);
  }
}

Task<Errno> Notifier::readOnce() {
  auto& feed = vfs_.changes();
  if (ownSessions_.empty() || ownSessions_.back() != feed.session())
    ownSessions_.push_back(feed.session());
  if (ownSessions_.size() > kOwnSessionsMax) ownSessions_.erase(ownSessions_.begin());
  ChangeQuery query{
      .cursor = cursor_, .waitMs = cursor_.isSet() ? kFeedWaitMs : 0, .ownSessions = ownSessions_};
  // A storm may go on in new directories, which get their watches only after its echoes.
  bool isStorm = queue_.isStorm(now());
  watches_.subscribe(query, isStorm);
  auto asked = cursor_;
  auto version = subscriptions_;
  auto outdated = resubscribe_.next().then([]() { return Outcome<ChangePage>(Errno::INTR); });
  auto page = co_await feed.read(kj::mv(query)).exclusiveJoin(kj::mv(outdated));
  if (version != subscriptions_) co_return Errno::OK;
  if (!page.ok()) co_return page.err();
  auto at = now();
  for (auto& change : page->changes) {
    // A little less, for clocks that run at different rates.
    auto ageUs = change.ageUs < kTrustedAgeUs ? change.ageUs - change.ageUs / 100 : 0;
    ChangeStamp stamp{change.next, at - static_cast<int64_t>(ageUs) * kj::MICROSECONDS};
    if (watches_.concerns(change, stamp)) {
      queue_.push({kj::mv(change), stamp}, at);
    } else if (isStorm) {
      queue_.countUnwatched(at);
    }
  }
  auto since = page->isAtEnd ? std::exchange(readUpTo_, feed.now()) : readUpTo_;
  cursor_ = page->next;
  if (page->isGap) {
    lastGap_ = cursor_.position;
    if (cursor_.position < asked.position) watches_.startAgain();  // the metadata was restored
    co_await guessAfterGap({since.sec - kGapMarginSec, 0});
  }
  queueChanged_.wake();
  if (queue_.empty()) record();
  co_return Errno::OK;
}

Task<void> Notifier::guessAfterGap(Time since) {
  auto nodes = watches_.watchedNodes();
  if (nodes.empty()) co_return;
  KJ_LOG(
      WARNING,
      "some changes of other mounts are not known; watches get MODIFY or ATTRIB for what is newer");
  for (auto node : nodes) {
    bool isDirectory = node == kRootNode || ops_.places().placeOf(node) != nullptr;
    Change::Subject subject{ops_.inode(node),
                            isDirectory ? schema::Kind::DIRECTORY : schema::Kind::FILE};
    queue_.push(
        {{.kind = isDirectory ? Change::Kind::CHANGED : Change::Kind::WRITTEN, .subject = subject},
         {}},
        now());
    for (uint64_t cookie = 0; isDirectory;) {
      while (queue_.isFull()) co_await queueChanged_.next();
      auto newer = co_await vfs_.changes().newerEntries(subject.ino, cookie, since);
      if (!newer.ok()) break;
      for (auto& change : newer->changes) queue_.push({kj::mv(change), {}}, now());
      queueChanged_.wake();
      cookie = newer->next;
      if (cookie == 0) break;
    }
  }
}

// --- watches ---

void Notifier::attributesTold(uint64_t node) {
  if (!watches_.mayHaveNew()) told_.wake();
  watches_.attributesTold(node, now());
}

Task<void> Notifier::findWatches() {
  for (WatchTable::ScanStart previous{kj::origin<kj::TimePoint>(), cursor_.position};;) {
    auto restBegan = timer_.now();
    if (!watches_.mayHaveNew())
      co_await told_.next().exclusiveJoin(timer_.afterDelay(kScanGapIdle));
    co_await timer_.afterDelay(kScanGapMin);
    co_await timer_.atTime(restBegan + std::min(kScanGapMax, -kTimePerScanTime * scanCredit_));
    while (isPaused_) co_await queueChanged_.next();
    scanCredit_ = std::clamp(scanCredit_ + (timer_.now() - restBegan) / kTimePerScanTime,
                             -1 * kScanCreditMax, kScanCreditMax);
    WatchTable::ScanStart start{now(), cursor_.position};
    previous.position = std::min(std::max(previous.position, lastGap_), cursor_.position);
    co_await scan(previous);
    previous = start;
  }
}

Task<void> Notifier::scan(WatchTable::ScanStart previous) {
  auto began = now();
  auto found = std::make_shared<WatchScan>();
  if (options_.findsWatches) {
    auto scanning = scanThread_.run(
        [found, mount = mount_](bool) { *found = scanWatches(mount.major, mount.minor); });
    co_await kj::mv(scanning);
  }
  scanCredit_ -= static_cast<int64_t>(found->cpuNs) * kj::NANOSECONDS;
  bool hasNew = watches_.setTrees(resolveDirectories());
  hasNew = watches_.update(found->masks, previous, began) || hasNew;
  if (!hasNew) co_return;
  cursor_.position = std::min(cursor_.position, std::max(previous.position, lastGap_));
  queue_.dropAfter(cursor_.position);
  ++subscriptions_;
  resubscribe_.wake();
}

std::vector<InodeId> Notifier::resolveDirectories() {
  // By the kernel's names: nothing is watched in a directory that it has not looked up.
  std::vector<InodeId> trees;
  for (const auto& path : options_.directories) {
    auto at = vfs_.root();
    for (auto& name : split(path, '/'))
      at = at && name != "." ? vfs_.kernelEntries().inodeAt({at, name}) : at;
    if (at) trees.push_back(at);
  }
  return trees;
}

// --- echoes ---

Task<void> Notifier::echoAll() {
  for (;;) {
    while (queue_.empty() || isPaused_) co_await queueChanged_.next();
    if (queue_.isStorm(now())) {
      co_await timer_.afterDelay(kStormRest);
      continue;
    }
    isEchoing_ = true;
    co_await echoFor(kEchoBurst);
    co_await thread_.close();
    isEchoing_ = false;
    record();
    queueChanged_.wake();
    if (patience_ > kEchoPatienceMin) co_await timer_.afterDelay(2 * patience_);
  }
}

Task<void> Notifier::echoFor(kj::Duration time) {
  for (auto end = timer_.now() + time;
       !queue_.empty() && !isPaused_ && timer_.now() < end && !queue_.isStorm(now());) {
    auto entry = queue_.front();
    auto version = subscriptions_;
    bool isDone = co_await echoer_.echo(entry.change, entry.stamp, patience_);
    patience_ = isDone ? kEchoPatienceMin : std::min(2 * patience_, kEchoPatienceMax);
    if (!isDone) break;
    watches_.served(entry.change, entry.stamp);
    if (version == subscriptions_ ||
        (!queue_.empty() && queue_.front().stamp.next == entry.stamp.next))
      queue_.pop();
  }
}

// --- remounts and crashes ---

void Notifier::save(schema::FuseState::Notify::Builder to) const {
  auto cursor = cursor_;
  if (!queue_.empty()) {
    // Position 0 is in no name server's memory, so the next program guesses again.
    auto next = queue_.front().stamp.next.value_or(ChangePosition{0, 1});
    cursor.position = {next.index, next.ordinal - 1};
  }
  toWire(cursor, to.initCursor());
  auto sessions = to.initSessions(ownSessions_.size());
  for (unsigned i = 0; i < sessions.size(); ++i) sessions.set(i, ownSessions_[i].value);
  toWire(queue_.empty() ? readUpTo_ : echoedUpTo_, to.initUpTo());
}

void Notifier::record() {
  if (queue_.empty()) echoedUpTo_ = readUpTo_;
  recorder_.put<schema::FuseState::Notify>(RecordKind::NOTIFY, 0, [this](auto to) { save(to); });
}

void Notifier::restore(schema::FuseState::Notify::Reader from) {
  cursor_ = fromWire(from.getCursor());
  for (auto id : from.getSessions()) ownSessions_.emplace_back(id);
  readUpTo_ = echoedUpTo_ = fromWire(from.getUpTo());
}

}  // namespace dfs
