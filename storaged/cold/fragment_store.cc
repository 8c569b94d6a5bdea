#include "storaged/cold/fragment_store.h"

#include "common/base/checksum.h"
#include "storaged/chain/strays.h"
#include "storaged/replica/replica_client.h"

namespace dfs {
namespace {

constexpr uint32_t kFragmentsPerPage = 1024;
constexpr uint64_t kLoanShareOfReserve = 4;

}  // namespace

Task<void> FragmentStore::load(Numbers known) {
  numbers_ = kj::mv(known);
  for (auto [place, number] : numbers_) taken_.insert(number);
  std::vector<IdRange> gaps{{kLastBlock}};
  for (auto number : taken_) {
    gaps.back().upTo = BlockId(idsOf(number).above.value - 1);
    gaps.push_back({idsOf(number).upTo});
  }
  for (auto gap : gaps) {
    auto numbers = co_await chainsOn(store_, gap);
    for (auto number : numbers) {
      auto label = labelAt(store_.list(BlockId(number, 0), 1).at(0));
      KJ_REQUIRE(label.has_value(), "a fragment is of a version that this program does not know");
      numbers_[FragmentRef::of(label->manifest, label->position).place()] = number;
      taken_.insert(number);
    }
  }
  // A crash may have cut off the mark of a seal, which no chain's recovery would supply.
  for (auto key : store_.uncertain()) {
    if (isFragmentKey(key)) store_.commit(key, store_.find(key).orDefault(StoredBlock()).at);
  }
}

BlockId FragmentStore::keyOf(const FragmentRef& ref) const {
  auto found = numbers_.find(ref.place());
  return found == numbers_.end() ? BlockId() : BlockId(found->second, ref.block.sequence());
}

bool FragmentStore::hasBad(IdRange keys) const {
  auto hasAny = [keys](const auto& all) {
    return all.upper_bound(keys.above) != all.upper_bound(keys.upTo);
  };
  return hasAny(bad_.all()) || hasAny(marked_);
}

bool FragmentStore::addPosition(StripePosition place) {
  if (numbers_.contains(place)) return true;
  ChainId number(kLastBlock.chain().value + 1);
  while (taken_.contains(number)) ++number.value;
  if (number > BlockId(UINT64_MAX).chain()) return false;
  taken_.insert(numbers_[place] = number);
  return true;
}

std::optional<FragmentLabel> FragmentStore::labelAt(BlockId key) {
  return FragmentLabel::decode(store_.find(key).orDefault(StoredBlock()).label);
}

std::optional<FragmentLabel> FragmentStore::markBad(BlockId key) {
  auto label = labelAt(key);
  if (label && !bad_.all().contains(key)) marked_.insert(key);
  return label;
}

std::optional<FragmentLabel> FragmentStore::find(const FragmentRef& ref) {
  auto label = labelAt(keyOf(ref));
  if (label && FragmentRef::of(label->manifest, label->position) != ref) label.reset();
  return label;
}

Task<Outcome<BlockPiece>> FragmentStore::read(FragmentRef ref, BlockSpan span) {
  auto key = keyOf(ref);
  auto lock = co_await locks_.shared(key);
  if (!find(ref)) co_return Errno::NO_BLOCK;
  auto piece = co_await store_.read(key, span.offset, span.bytes);
  if (piece.err() == Errno::CORRUPT && !bad_.all().contains(key)) {
    KJ_LOG(ERROR, "a fragment does not match its checksums", ref.block, ref.position);
    bad_.found(key);
  }
  co_return kj::mv(piece);
}

Task<Outcome<Manifest>> FragmentStore::manifest(FragmentRef ref) {
  co_await store_.prefetch(keyOf(ref));
  auto label = find(ref);
  if (!label) co_return Errno::NO_BLOCK;
  co_return kj::mv(label->manifest);
}

Task<FragmentPage> FragmentStore::list(FragmentRef above, BlockId upTo) {
  auto key = keyOf(above);
  return listKeys({key, isFragmentKey(key) ? BlockId(key.chain(), upTo.sequence()) : key});
}

Task<FragmentPage> FragmentStore::listKeys(IdRange keys) {
  keys.above = std::max(keys.above, kLastBlock);
  auto stored = co_await readBlockPage(clock_, store_, keys, kFragmentsPerPage, Digests::WITHOUT);
  FragmentPage page{{}, stored.atEnd};
  for (const auto& [key, listed] : stored.blocks) {
    auto label = FragmentLabel::decode(listed.state.label).value();
    page.fragments.push_back({FragmentRef::of(label.manifest, label.position), label.manifest.tag,
                              label.sealedIn,
                              bad_.stillBad(key) != nullptr || marked_.contains(key), key});
  }
  co_return kj::mv(page);
}

FragmentBytes FragmentStore::held() {
  FragmentBytes held;
  if (numbers_.empty()) return held;
  auto bytes = store_.held().orDefault(ChainBytes());
  auto hasAny = [this](ChainId number) {
    auto first = store_.list(BlockId(number, 0), 1);
    return !first.empty() && first[0].chain() == number;
  };
  for (auto [place, number] : numbers_) {
    if (bytes[number] != 0 || hasAny(number)) held[place] = bytes[number];
  }
  return held;
}

Task<Errno> FragmentStore::put(FragmentLabel label, Bytes data, FragmentRoom room) {
  const auto& manifest = label.manifest;
  if (data.size() != manifest.fragmentBytes()) co_return Errno::CORRUPT;
  auto sums = unitSums(0, data);  // first, so that they are of the bytes that are verified
  if (checksum(data) != manifest.fragmentSums.at(label.position)) co_return Errno::CORRUPT;
  auto ref = FragmentRef::of(manifest, label.position);
  if (!addPosition(ref.place())) co_return Errno::NO_SPACE;
  auto key = keyOf(ref);
  auto lock = co_await locks_.exclusive(key);
  if (auto other = labelAt(key); other && !find(ref))
    co_return older(manifest.tag, other->manifest.tag) ? Errno::EXIST : Errno::BUSY;

  if (room == FragmentRoom::ABOVE_FLOOR && !store_.keepsFloorWith(data.size()) && !find(ref))
    co_return Errno::NO_SPACE;
  bool freesSpace = room == FragmentRoom::BORROWED;
  InstallOptions options{label.encode(),
                         freesSpace ? store_.reserveBytes() / kLoanShareOfReserve : 0};
  auto opened = co_await store_.install(key, data.size(), options);
  auto err = opened.err();
  if (err == Errno::OK) err = co_await (*opened)->write(0, data, sums);
  if (err == Errno::OK) err = co_await (*opened)->finish(manifest.tag, true, data.size(), {});
  if (err == Errno::OK && (marked_.erase(key) != 0 || bad_.all().contains(key))) bad_.repaired(key);
  co_return err;
}

Task<Errno> FragmentStore::seal(FragmentRef ref, uint64_t sealedIn) {
  auto key = keyOf(ref);
  auto lock = co_await locks_.exclusive(key);
  auto label = sealedIn == 0 ? labelAt(key) : find(ref);
  if (!label) co_return sealedIn == 0 ? Errno::OK : Errno::NO_BLOCK;
  if (std::exchange(label->sealedIn, sealedIn) == sealedIn) co_return Errno::OK;
  auto at = store_.find(key).orDefault(StoredBlock()).at;
  BlockWrite write{.block = key, .at = {at.epoch, at.version + 1}, .label = label->encode()};
  auto err = co_await store_.apply(write);
  if (err == Errno::OK) store_.commit(key, write.at);
  bad_.relabeled(key, at);
  co_return err;
}

Task<Errno> FragmentStore::remove(FragmentRef ref) {
  auto key = keyOf(ref);
  auto lock = co_await locks_.exclusive(key);
  if (!find(ref)) co_return Errno::OK;
  marked_.erase(key);
  co_return co_await store_.erase(key);
}

Task<Errno> FragmentStore::removeAllOf(BlockId freed) {
  auto err = Errno::OK;
  for (auto at = numbers_.lower_bound({{freed.chain(), {}}});
       at != numbers_.end() && at->first.stripe.chain == freed.chain() && err == Errno::OK; ++at) {
    BlockId key(at->second, freed.sequence());
    auto lock = co_await locks_.exclusive(key);
    marked_.erase(key);
    err = co_await store_.erase(key);
  }
  co_return err;
}

}  // namespace dfs
