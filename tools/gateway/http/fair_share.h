#pragma once
// Divides a number of slots among accounts so that none can take them all.
//
// Thread: the loop's. Owner: the gateway. The object outlives its slots.
// Rule: an account always gets its first slot, and at most three quarters of the slots that the
// other accounts leave.

#include <kj/memory.h>

#include <map>
#include <string>

namespace dfs::gateway {

class FairShare {
  using Counts = std::map<std::string, size_t>;

 public:
  explicit FairShare(size_t slots) : slots_(slots) {}
  static size_t shareOf(size_t slots) { return slots * 3 / 4; }

  class Slot {
   public:
    Slot(FairShare& share, Counts::iterator account);
    ~Slot();
    KJ_DISALLOW_COPY(Slot);
    size_t heldByAccount() const { return account_->second; }

   private:
    FairShare& share_;
    const Counts::iterator account_;
  };

  kj::Own<Slot> take(const std::string& account);
  // Refuses (429) if the account has used up its share.

 private:
  const size_t slots_;
  size_t used_ = 0;
  Counts held_;
};

}  // namespace dfs::gateway
