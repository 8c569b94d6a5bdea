#include "fuse-client/meta/quota_credits.h"

namespace dfs {
namespace {

constexpr Usage kCreditTarget{16U << 20, kOrderedMax};
constexpr uint64_t kReportEveryMs = 250;
constexpr uint64_t kCreditIdleMs = 1'000;  // then it is returned
constexpr uint64_t kAskAgainMs = 20;
constexpr uint64_t kOverdrawnBytesMax = kReservedBytesMax / 2;

}  // namespace

QuotaCharge::QuotaCharge(QuotaAccount& account, Usage amount)
    : account_(kj::addRef(account)), amount_(amount) {
  account.credit = account.credit.less(amount);
  account.charged = account.charged + amount;
}

QuotaCharge& QuotaCharge::operator=(QuotaCharge&& other) noexcept {
  std::swap(account_, other.account_);
  std::swap(amount_, other.amount_);
  return *this;
}

QuotaCharge::~QuotaCharge() noexcept {
  if (!isEmpty()) account_->charged = account_->charged.less(amount_);
}

bool QuotaCharge::absorb(QuotaCharge& other) {
  if (account_.get() != other.account_.get()) return false;
  amount_ = amount_ + std::exchange(other.amount_, {});
  return true;
}

QuotaAccount& QuotaCredits::accountOf(InodeId quota) {
  auto& account = accounts_[quota];
  if (account.get() == nullptr) {
    account = kj::refcounted<QuotaAccount>(quota);
    tasks_.add(keepReporting(kj::addRef(*account)));
  }
  return *account;
}

Usage QuotaCredits::targetOf(const QuotaAccount& account) {
  auto now = session_.clock().bootMs();
  auto isRecent = [now](uint64_t usedMs) { return usedMs != 0 && now < usedMs + kCreditIdleMs; };
  Usage target{isRecent(account.bytesUsedMs) ? kCreditTarget.bytes : 0,
               isRecent(account.inodesUsedMs) ? kCreditTarget.inodes : 0};
  return target.atMost(Usage{kReservedBytesMax, kReservedInodesMax}.less(account.charged));
}

kj::Maybe<QuotaCharge> QuotaCredits::tryCharge(InodeId quota, Usage amount) {
  if (!quota || amount.isZero()) return QuotaCharge();
  auto& account = accountOf(quota);
  (amount.bytes != 0 ? account.bytesUsedMs : account.inodesUsedMs) = session_.clock().bootMs();
  auto left = account.credit.less(amount);
  bool isLow = !(left + left).covers(targetOf(account));
  bool isEnough = account.credit.covers(amount);
  if (isLow && (!account.starved || (!isEnough && amount.inodes != 0))) account.low.wake();
  if (!isEnough) return nullptr;
  return QuotaCharge(account, amount);
}

Task<Outcome<QuotaCharge>> QuotaCredits::chargeBytes(InodeId quota,
                                                     kj::Function<uint64_t()> needed) {
  KJ_IF_MAYBE(charge, tryCharge(quota, {needed()})) co_return kj::mv(*charge);
  auto account = kj::addRef(accountOf(quota));
  ++account->waiters;
  KJ_DEFER(--account->waiters);
  for (std::optional<uint64_t> refusedMs;;) {
    auto turn = co_await account->reporting.alone();
    auto bytes = needed(), charged = account->charged.bytes;
    bool mayAsk = charged == 0 || charged + bytes <= kReservedBytesMax;
    Outcome<uint32_t> patienceMs = UINT32_MAX;
    if (account->credit.bytes < bytes && mayAsk) patienceMs = co_await report(*account, bytes);
    if (account->credit.bytes >= bytes) co_return QuotaCharge(*account, {bytes});
    if (!patienceMs.ok()) co_return patienceMs.err();
    turn = nullptr;
    auto now = session_.clock().bootMs();
    if (refusedMs && now >= *refusedMs + *patienceMs && needed() >= bytes) co_return Errno::QUOTA;
    if (refusedMs || !mayAsk) {
      co_await after(kAskAgainMs);
    } else {
      refusedMs = now;
      // The queue may also wait for this write.
      co_await listener().commitCharged(quota).exclusiveJoin(after(kPublishAfterMs));
    }
  }
}

Task<Outcome<QuotaCharge>> QuotaCredits::chargeOrOverdraw(InodeId quota,
                                                          kj::Function<uint64_t()> needed) {
  if (overdrawnBytes_.contains(quota)) {  // another refusal could take seconds
    KJ_IF_MAYBE(charge, tryOverdraw(quota, needed())) co_return kj::mv(*charge);
  }
  auto reserved = co_await chargeBytes(quota, needed.reference());
  if (reserved.err() == Errno::QUOTA) {
    KJ_IF_MAYBE(charge, tryOverdraw(quota, needed())) co_return kj::mv(*charge);
  }
  co_return kj::mv(reserved);
}

kj::Maybe<QuotaCharge> QuotaCredits::tryOverdraw(InodeId quota, uint64_t bytes) {
  KJ_IF_MAYBE(charge, tryCharge(quota, {bytes})) return kj::mv(*charge);
  auto& overdrawn = overdrawnBytes_[quota];
  if (overdrawn + bytes > kOverdrawnBytesMax) return nullptr;
  overdrawn += bytes;
  return QuotaCharge(accountOf(quota), {bytes});
}

Task<Outcome<uint32_t>> QuotaCredits::report(QuotaAccount& account, uint64_t neededBytes) {
  auto target = targetOf(account);
  account.credit = account.credit.atMost(target);
  if (neededBytes != 0) account.credit.bytes = 0;
  auto wanted = target.less(account.credit);
  auto make = [&](schema::Session::Client& session) {
    auto request = session.reserveRequest();
    request.setQuota(account.quota.value);
    toWire(account.credit + account.charged, request.initHeld());
    request.setNeededBytes(neededBytes);
    toWire(wanted, request.initWanted());
    return request;
  };
  auto answer = co_await session_.ask<schema::Session::ReserveResults>(make);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto granted = fromWire(answer.getGranted());
  if (granted.bytes != 0) overdrawnBytes_.erase(account.quota);
  account.tight = answer.getTight();
  account.credit = account.tight ? granted : account.credit + granted;
  account.starved = !granted.covers(wanted);
  if (account.tight || account.charged.bytes > kReservedBytesMax / 2)
    tasks_.add(listener().commitCharged(account.quota));
  co_return answer.getPatienceMs();
}

Task<void> QuotaCredits::keepReporting(kj::Own<QuotaAccount> account) {
  auto isUnused = [&account]() {
    return (account->credit + account->charged).isZero() && account->waiters == 0;
  };
  for (bool wasUnused = false; !wasUnused || !isUnused();) {
    co_await after(account->tight ? kAskAgainMs : kReportEveryMs)
        .exclusiveJoin(account->low.next());
    auto turn = co_await account->reporting.alone();
    wasUnused = isUnused();
    auto tried = co_await attempt(kj::Promise<Outcome<uint32_t>>(report(*account, 0)));
    KJ_IF_MAYBE(e, tried.failure) KJ_LOG(WARNING, "a quota reservation was not renewed", *e);
  }
  accounts_.erase(account->quota);
}

uint64_t QuotaCredits::uncommittedBytes(InodeId quota) const {
  auto found = accounts_.find(quota);
  return found == accounts_.end() ? 0 : found->second->charged.bytes;
}

bool QuotaCredits::returnCredit() {
  for (auto& [quota, account] : accounts_) {
    account->bytesUsedMs = account->inodesUsedMs = 0;
    account->low.wake();
  }
  return accounts_.empty();
}

void QuotaCredits::dropCredit() {
  for (auto& [quota, account] : accounts_) {
    account->credit = {};
    account->low.wake();
  }
}

kj::Promise<void> QuotaCredits::after(uint64_t ms) {
  return session_.clock().sleep(ms);
}

}  // namespace dfs
