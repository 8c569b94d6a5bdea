#pragma once
// Records that a member's metadata database is damaged, whichever component has found that (N12).
//
// Thread: the loop's. Owner: Member. The alarm outlives the Kv that it watches.
// Invariant: once the alarm is raised in a member that has peers, every call of the Kv throws
// DISCONNECTED, so that callers turn to the next leader and nothing is answered from a partly
// applied command. A lone member goes on reading what is intact.

#include "common/async/waiting.h"
#include "common/base/kv.h"

#include <functional>
#include <string>

namespace dfs {

class DamageAlarm {
 public:
  explicit DamageAlarm(std::function<bool()> hasPeers) : hasPeers_(kj::mv(hasPeers)) {}
  KJ_DISALLOW_COPY(DamageAlarm);

  kj::Own<Kv> watch(kj::Own<Kv> kv);
  void raise(const kj::Exception& damage);  // REQUIRES: isDamage()

  const std::string& damage() const { return damage_; }
  // Describes the first damage that was found. Empty if there is none.

  kj::Promise<void> mustClose();
  // Throws the damage once the alarm is raised in a member that has peers.

 private:
  class WatchedKv;
  class WatchedCursor;
  template <typename Call> void run(Call call);
  [[noreturn]] void rethrow(kj::Exception&& exception);

  const std::function<bool()> hasPeers_;
  std::string damage_;
  kj::Maybe<kj::Exception> closing_;
  Signal raised_;
};

}  // namespace dfs
