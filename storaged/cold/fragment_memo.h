#pragma once
// Remembers the results of checks on a member's fragments, so that neither a start nor a head's
// pass reads all their records (Z7).
//
// For each range of ids, the memo records that a head has found exactly these fragments correct for
// a certain state of its blocks. Such a record stays true for ever, and counts only while the
// digests of both the fragments and the blocks are unchanged. So the file `fragment-memo` is a
// cache, which may be old, damaged or absent.
//
// Thread: the loop's. Owner: ColdData.

#include "common/async/background_tasks.h"
#include "storaged/cold/fragment_store.h"

namespace dfs {

class FragmentMemo {
 public:
  FragmentMemo(Env& env, BlockStore& store, FragmentStore& fragments)
      : env_(env), store_(store), fragments_(fragments) {}
  KJ_DISALLOW_COPY(FragmentMemo);

  Task<void> load();  // Also loads the FragmentStore.
  Task<void> save();
  // Saves the memo now if it has changed. Without this call it is saved after a while.

  // These two implement the methods of schema::Fragments.
  // REQUIRES: the ids are whole ranges of one chain.
  Task<Outcome<FragmentSummary>> summary(FragmentRef above, BlockId upTo);
  Task<void> confirm(FragmentRef above, BlockId upTo, FragmentRanges ranges);

 private:
  Task<Outcome<FragmentSummary>> digestsOf(FragmentRef above, BlockId upTo);
  Task<uint64_t> digestOf(ChainId number);
  // Returns the digest of all fragments with that number, or 0 if there are none or it is unknown.
  Task<void> saveLater();

  Env& env_;
  BlockStore& store_;
  FragmentStore& fragments_;
  std::map<StripePosition, FragmentRanges> confirmed_;
  bool hasChanged_ = false, isSaveDue_ = false;
  size_t savedBytes_ = 0;
  FifoLock saving_;
  BackgroundTasks tasks_{"the memo of checked fragments was not saved"};
};

}  // namespace dfs
