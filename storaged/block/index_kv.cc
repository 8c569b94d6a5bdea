#include "storaged/block/index_kv.h"

#include "storaged/block/identity.h"

namespace dfs::block {
namespace {

constexpr const char* kIndexDirectory = "index";
constexpr uint64_t kTurnMs = 10;

}  // namespace

class IndexKv::Backing final : public KvBacking {
 public:
  explicit Backing(IndexKv& index) : index_(index) {}

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override { return index_.tree_->get(table, key); }
  kj::Own<KvCursor> from(uint8_t table, Bytes key) override {
    return index_.tree_->from(table, key);
  }
  kj::Promise<Errno> commit(const KvDelta& delta) override { return index_.commitTree(delta); }
  void renew() override { index_.tree_->renew(); }

 private:
  IndexKv& index_;
};

IndexKv::IndexKv(Env& env, DamageListener& listener,
                 kj::Function<kj::Promise<Errno>()> beforeTreeCommit)
    : env_(env),
      listener_(listener),
      beforeTreeCommit_(kj::mv(beforeTreeCommit)),
      tree_(kj::heap<BTree>(env, listener)),
      treeKv_(newOverlayKv(kj::heap<Backing>(*this))) {}

Task<void> IndexKv::open(bool mayBeNew) {
  co_await verifyIdentity();
  identityNamesTree_ = co_await identityNamesTree(env_);
  if (identityNamesTree_) {
    bool found = co_await tree_->open();
    if (!found) {
      KJ_REQUIRE(mayBeNew,
                 "both files of the block index are lost or damaged. This store is left as it is. "
                 "Its data is on the other members of its chains: move the data directory away and "
                 "start the daemon on an empty one");
      auto err = co_await tree_->create();
      KJ_REQUIRE(err == Errno::OK, "the store cannot begin a new index", nameOf(err));
    }
    if (!LmdbIndex::isBeingConvertedInto(*treeKv_)) {
      (void)co_await env_.disk.removeKv(kIndexDirectory);  // or at the next start
      co_return;
    }
  }
  auto lmdb = co_await env_.disk.openKv(kIndexDirectory);
  lmdb_ = kj::heap<LmdbIndex>(kj::mv(lmdb), *treeKv_);
}

Task<void> IndexKv::verifyIdentity() {
  auto turn = co_await identity_.alone();
  bool wasDamaged = co_await repairIdentity(env_);
  if (wasDamaged)
    listener_.survived("the file `identity` or its copy was damaged, and was restored");
}

Kv& IndexKv::writable(KvTable table) {
  return hasLmdb() ? lmdb_->writable(table) : *treeKv_;
}

kj::Maybe<Bytes> IndexKv::get(KvTable table, Bytes key) {
  return hasLmdb() ? lmdb_->get(table, key) : treeKv_->get(table, key);
}

kj::Own<KvCursor> IndexKv::from(KvTable table, Bytes key) {
  return hasLmdb() ? lmdb_->from(table, key) : treeKv_->from(table, key);
}

bool IndexKv::erase(KvTable table, Bytes key) {
  return hasLmdb() ? lmdb_->erase(table, key) : treeKv_->erase(table, key);
}

kj::Promise<Errno> IndexKv::commit() {
  commitEndsLmdb_ = hasLmdb() && stage() == IndexStage::TREE;
  committing_ = &writable(kRecordTable);
  committingBytes_ = uncommittedBytes();
  return noteOutcome(committing_->commit());
}

kj::Promise<Errno> IndexKv::noteOutcome(kj::Promise<Errno> committed) {
  return committed.then([this](Errno err) {
    if (err == Errno::OK) committingBytes_ = 0;
    return err;
  });
}

Task<Errno> IndexKv::commitTree(const KvDelta& delta) {
  // If a later step fails, the same changes are applied once more.
  auto err = co_await beforeTreeCommit_();
  if (err == Errno::OK) err = co_await tree_->commit(delta);
  if (err == Errno::OK && !identityNamesTree_) {
    auto turn = co_await identity_.alone();
    err = co_await nameTreeInIdentity(env_);
  }
  if (err != Errno::OK) co_return err;
  identityNamesTree_ = true;
  if (!commitEndsLmdb_) co_return Errno::OK;
  lmdb_ = nullptr;
  (void)co_await env_.disk.removeKv(kIndexDirectory);  // or at the next start
  co_return Errno::OK;
}

bool IndexKv::isTurnOver() {
  auto nowMs = env_.clock.bootMs();
  if (std::exchange(turn_, env_.clock.timer().now()) != turn_) turnSeenMs_ = nowMs;
  return nowMs >= turnSeenMs_ + kTurnMs;
}

kj::Promise<void> IndexKv::prefetch(KvTable table, const std::string& first,
                                    const std::string& last, size_t entriesMax) {
  if (isTurnOver()) return prefetchLater(table, first, last, entriesMax);
  auto fetched =
      tree_->prefetch(static_cast<uint8_t>(table), bytesOf(first), bytesOf(last), entriesMax);
  auto erased = hasLmdb() ? lmdb_->erasedRunsFrom(table, bytesOf(first)) : std::nullopt;
  if (!erased) return fetched;
  return fetched.then([this, range = kj::mv(*erased)]() {
    return prefetch(kErasedTable, range.first, range.second, 2);
  });
}

Task<void> IndexKv::prefetchLater(KvTable table, std::string first, std::string last,
                                  size_t entriesMax) {
  co_await env_.clock.timer().afterDelay(kj::MICROSECONDS);
  co_await prefetch(table, first, last, entriesMax);
}

}  // namespace dfs::block
