#pragma once
// The fragments on this store (Z2).
//
// Each position of a stripe gets a number of its own among the chain ids above kLastBlock. A
// fragment's key is that number with its block's sequence number. A start learns the numbers from
// the labels, unless FragmentMemo knows them. A fragment's version rises with each change of its
// seal, so that range digests show the change.
//
// Thread: the loop's. Owner: ColdData. Changes are durable with the store's next sync.
// Errors: as in schema::Fragments. If a fragment of another manifest is in the way, the error is
// EXIST if that fragment has a later tag, and BUSY otherwise.

#include "storaged/chain/bad_blocks.h"
#include "storaged/chain/block_page.h"
#include "storaged/cold/fragment.h"

namespace dfs {

class FragmentStore {
 public:
  FragmentStore(Clock& clock, BlockStore& store, UpdateLocks& locks, BadBlocks& bad)
      : clock_(clock), store_(store), locks_(locks), bad_(bad) {}
  KJ_DISALLOW_COPY(FragmentStore);

  using Numbers = std::map<StripePosition, ChainId>;
  Task<void> load(Numbers known = {});  // Call this before any other method.
  const Numbers& numbers() const { return numbers_; }
  BlockId keyOf(const FragmentRef& ref) const;
  // Returns 0 if this store has never had that position.
  bool hasBad(IdRange keys) const;

  Task<Outcome<BlockPiece>> read(FragmentRef ref, BlockSpan span);
  Task<Outcome<Manifest>> manifest(FragmentRef ref);
  Task<FragmentPage> list(FragmentRef above, BlockId upTo);
  // Lists the fragments of the position that `above` names.
  Task<FragmentPage> listKeys(IdRange keys);
  std::optional<FragmentLabel> markBad(BlockId key);
  // The mark stays until the fragment is replaced or removed.
  FragmentBytes held();

  Task<Errno> put(FragmentLabel label, Bytes data, FragmentRoom room = FragmentRoom::ANY);
  // The data outlives the call.
  Task<Errno> seal(FragmentRef ref, uint64_t sealedIn);
  Task<Errno> remove(FragmentRef ref);
  Task<Errno> removeAllOf(BlockId freed);

 private:
  bool addPosition(StripePosition place);  // Returns false if no number is left.
  std::optional<FragmentLabel> labelAt(BlockId key);
  std::optional<FragmentLabel> find(const FragmentRef& ref);

  Clock& clock_;
  BlockStore& store_;
  UpdateLocks& locks_;
  BadBlocks& bad_;
  Numbers numbers_;
  std::set<ChainId> taken_;   // The values of `numbers_`.
  std::set<BlockId> marked_;  // Bad fragments that BadBlocks lacks, since its list is bounded.
};

}  // namespace dfs
