#pragma once
// Caches recent answers of the user database, and queries it on threads of its own.
//
// Thread: the loop's. Owner: Logins. The object outlives its promises, which may be dropped.
// Invariants:
//   1. At most one lookup runs for a key. It is never cancelled, since that would block the loop.
//   2. No answer is older than the first call with its key.

#include "common/async/waiting.h"
#include "common/async/worker_pool.h"
#include "common/base/env.h"
#include "tools/gateway/state/identity.h"

#include <map>

namespace dfs::gateway {

inline constexpr uint64_t kAccountFreshMs = 3'000;  // An older answer is renewed in the background.
inline constexpr uint64_t kAccountStaleMs = 30'000;  // An answer of this age is not used.

struct AccountState {
  std::optional<Caller> caller;  // Not set if no account has both that name and that uid.
  bool leftPasswdFile = false;   // /etc/passwd certainly lacks the account.
  bool isExpired = false;
};

class AccountCache final : private kj::TaskSet::ErrorHandler {
 public:
  AccountCache(Clock& clock, uint64_t patienceMs) : clock_(clock), patienceMs_(patienceMs) {}

  Task<std::optional<AccountState>> find(std::string key, Identity identity, uint64_t ageMsMax);
  // Returns the account of that identity, or nothing if the database has failed or has not answered
  // within `patienceMs`.

  void dropStale();

 private:
  static constexpr uint32_t kThreads = 4;

  struct Entry {
    std::optional<AccountState> state;
    uint64_t askedMs = 0;  // When the lookup of `state` began.
    bool pending = false;
  };

  Task<void> renew(std::string key, Identity identity);
  Task<void> renewed(std::string key);
  void taskFailed(kj::Exception&& failure) override { KJ_LOG(ERROR, failure); }

  Clock& clock_;
  const uint64_t patienceMs_;
  std::map<std::string, Entry> entries_;
  Signal answered_;
  WorkerPool threads_{kThreads, "dfs-accounts"};
  kj::TaskSet lookups_{*this};
};

}  // namespace dfs::gateway
