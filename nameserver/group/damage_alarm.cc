#include "nameserver/group/damage_alarm.h"

#include "common/storage/damaged_file.h"
#include "common/storage/forwarding_kv.h"
#include "common/text/sentence.h"

namespace dfs {

template <typename Call> void DamageAlarm::run(Call call) {
  KJ_IF_MAYBE(closing, closing_) kj::throwFatalException(kj::cp(*closing));
  auto failure = kj::runCatchingExceptions(call);
  KJ_IF_MAYBE(e, failure) rethrow(kj::mv(*e));
}

void DamageAlarm::rethrow(kj::Exception&& exception) {
  if (isDamage(exception)) raise(exception);
  KJ_IF_MAYBE(closing, closing_) kj::throwFatalException(kj::cp(*closing));
  kj::throwFatalException(kj::mv(exception));
}

class DamageAlarm::WatchedCursor final : public KvCursor {
 public:
  WatchedCursor(DamageAlarm& alarm, kj::Own<KvCursor> inner)
      : alarm_(alarm), inner_(kj::mv(inner)) {}

  bool valid() override {
    bool valid = false;
    alarm_.run([&]() { valid = inner_->valid(); });
    return valid;
  }
  bool hasPrefix(Bytes prefix) override {
    bool has = false;
    alarm_.run([&]() { has = inner_->hasPrefix(prefix); });
    return has;
  }
  Bytes key() override {
    Bytes key;
    alarm_.run([&]() { key = inner_->key(); });
    return key;
  }
  Bytes value() override {
    Bytes value;
    alarm_.run([&]() { value = inner_->value(); });
    return value;
  }
  void next() override {
    alarm_.run([&]() { inner_->next(); });
  }

 private:
  DamageAlarm& alarm_;
  kj::Own<KvCursor> inner_;
};

class DamageAlarm::WatchedKv final : public ForwardingKv {
 public:
  WatchedKv(DamageAlarm& alarm, kj::Own<Kv> inner) : ForwardingKv(kj::mv(inner)), alarm_(alarm) {}

  kj::Maybe<Bytes> get(KvTable table, Bytes key) override {
    kj::Maybe<Bytes> value;
    alarm_.run([&]() { value = ForwardingKv::get(table, key); });
    return value;
  }
  kj::Own<KvCursor> from(KvTable table, Bytes key) override {
    kj::Own<KvCursor> cursor;
    alarm_.run([&]() { cursor = ForwardingKv::from(table, key); });
    return kj::heap<WatchedCursor>(alarm_, kj::mv(cursor));
  }
  bool erase(KvTable table, Bytes key) override {
    bool erased = false;
    alarm_.run([&]() { erased = ForwardingKv::erase(table, key); });
    return erased;
  }
  kj::Promise<Errno> commit() override {
    KJ_IF_MAYBE(closing, alarm_.closing_) return kj::cp(*closing);
    return ForwardingKv::commit().catch_(
        [this](kj::Exception&& e) -> Errno { alarm_.rethrow(kj::mv(e)); });
  }

 private:
  DamageAlarm& alarm_;
};

kj::Own<Kv> DamageAlarm::watch(kj::Own<Kv> kv) {
  return kj::heap<WatchedKv>(*this, kj::mv(kv));
}

void DamageAlarm::raise(const kj::Exception& damage) {
  if (damage_.empty()) {
    damage_ = sentenceOf(damage);
    KJ_LOG(ERROR, "this name server has found damage", damage_);
  }
  if (closing_ != nullptr || !hasPeers_()) return;
  closing_ = kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__,
                           kj::str(damage.getDescription()));
  raised_.wake();
}

kj::Promise<void> DamageAlarm::mustClose() {
  KJ_IF_MAYBE(closing, closing_) return kj::cp(*closing);
  return raised_.next().then([this]() { return mustClose(); });
}

}  // namespace dfs
