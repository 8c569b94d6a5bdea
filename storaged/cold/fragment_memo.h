#pragma once
// What a member remembers of its fragments, so that neither a start nor a head's pass reads all their records (Z7).
//
// It keeps, for each range of ids, that a head has found just these fragments to be right for its blocks in some state. That stays true
// for ever, and counts only while both digests are as they were. So the file `fragment-memo` is a cache: it may be old, damaged or absent.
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

  Task<void> load();  // also the FragmentStore
  Task<void> save();  // if it has changed; otherwise that happens after a while

  // These two as in schema::Fragments. REQUIRES: whole ranges of one chain.
  Task<Outcome<FragmentSummary>> summary(FragmentRef above, BlockId upTo);
  Task<void> confirm(FragmentRef above, BlockId upTo, FragmentRanges ranges);

 private:
  Task<Outcome<FragmentSummary>> digestsOf(FragmentRef above, BlockId upTo);
  Task<uint64_t> digestOf(ChainId number);  // of all its fragments; 0: none, or not known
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
