#include "storaged/cold/fragment_memo.h"

#include "common/base/checksum.h"
#include "common/storage/whole_file.h"
#include "storaged/cold/leaf_digests.h"
#include "storaged/tree/codec.h"

namespace dfs {
namespace {

constexpr const char* kMemoFile = "fragment-memo";
constexpr uint8_t kMemoVersion = 1;
constexpr uint64_t kMemoBytesMax = 256U << 20;
constexpr uint64_t kMemoSaveMsMin = 5'000, kMemoBytesPerMs = 20;  // so a large one is saved seldom

struct MemoEntry {
  StripePosition place;
  ChainId number;
  uint64_t digest = 0;
  FragmentRanges ranges = {};
};

void encodeEntry(const MemoEntry& entry, block::Encoder& to) {
  auto [chain, code] = entry.place.stripe;
  to.put<uint32_t>(chain.value).put(code.data).put(code.parity).put(entry.place.position);
  to.put<uint32_t>(entry.number.value).put(entry.digest).put<uint32_t>(entry.ranges.size());
  for (const auto& [first, range] : entry.ranges)
    to.put(first.value).put(range.digest).put(range.chainState).put(range.coldBlocks);
}

std::vector<MemoEntry> decodeMemo(Bytes bytes) {
  std::vector<MemoEntry> entries;
  if (bytes.size() <= sizeof(uint64_t)) return entries;
  block::Decoder from(bytes);
  if (from.get<uint64_t>() != checksum(bytes.slice(sizeof(uint64_t), bytes.size())) ||
      from.get<uint8_t>() != kMemoVersion)
    return entries;
  while (!from.atEnd()) {
    auto& entry = entries.emplace_back();
    entry.place = {{ChainId(from.get<uint32_t>()), {from.get<uint8_t>(), from.get<uint8_t>()}},
                   from.get<uint8_t>()};
    entry.number = ChainId(from.get<uint32_t>());
    entry.digest = from.get<uint64_t>();
    for (auto count = from.get<uint32_t>(); count > 0; --count) {
      BlockId first(from.get<uint64_t>());
      entry.ranges[first] = {from.get<uint64_t>(), from.get<uint64_t>(), from.get<uint32_t>()};
    }
  }
  return entries;
}

Task<std::vector<MemoEntry>> readMemo(Disk& disk) {
  auto file = co_await disk.open(kMemoFile, OpenMode::MUST_EXIST);
  if (!file.ok() || (*file)->size() > kMemoBytesMax) co_return std::vector<MemoEntry>();
  auto bytes = kj::heapArray<kj::byte>((*file)->size());
  auto read = co_await (*file)->read(0, bytes);
  co_return decodeMemo(bytes.slice(0, read.ok() ? *read : 0));
}

}  // namespace

Task<uint64_t> FragmentMemo::digestOf(ChainId number) {
  auto parts = co_await store_.rangeDigests(BlockId(number, 0), kRangeBits[0]);
  uint64_t digest = 0;
  if (!parts.ok() || !*parts) co_return digest;
  for (auto [first, part] : **parts) digest ^= part;
  co_return digest;
}

Task<void> FragmentMemo::load() {
  auto entries = co_await readMemo(env_.disk);
  FragmentStore::Numbers known;
  for (auto& entry : entries) {
    auto digest = co_await digestOf(entry.number);
    if (digest == entry.digest) known[entry.place] = entry.number;
    confirmed_[entry.place] = kj::mv(entry.ranges);
  }
  hasChanged_ = known.size() != entries.size();
  co_await fragments_.load(kj::mv(known));
  co_await save();  // a number that is free now may go to another position
}

Task<void> FragmentMemo::save() {
  auto turn = co_await saving_.alone();
  if (!std::exchange(hasChanged_, false)) co_return;
  block::Encoder body;
  body.put(kMemoVersion);
  auto numbers = fragments_.numbers();
  for (const auto& one : numbers) {
    MemoEntry entry{one.first, one.second};
    entry.digest = co_await digestOf(entry.number);
    if (entry.digest == 0) continue;
    entry.ranges = confirmed_[entry.place];
    encodeEntry(entry, body);
  }
  auto text = body.finish();
  savedBytes_ = text.size();
  text.insert(0, block::Encoder().put(checksum(block::bytesOf(text))).finish());
  auto err =
      co_await replaceFile(env_.disk, kMemoFile, std::string(kMemoFile) + ".new", kj::mv(text));
  if (err != Errno::OK) (void)co_await env_.disk.remove(kMemoFile);
}

Task<void> FragmentMemo::saveLater() {
  auto ms = std::max(kMemoSaveMsMin, savedBytes_ / kMemoBytesPerMs);
  co_await env_.clock.sleep(ms);
  isSaveDue_ = false;
  co_await save();
}

Task<Outcome<FragmentSummary>> FragmentMemo::digestsOf(FragmentRef above, BlockId upTo) {
  FragmentSummary found{{}, upTo};
  auto key = fragments_.keyOf(above);
  if (!isFragmentKey(key)) co_return found;
  IdRange keys{key, BlockId(key.chain(), upTo.sequence())};
  auto leaves = co_await readLeafDigests(store_, keys);
  if (!leaves) co_return Errno::NOT_SUP;
  found.upTo = BlockId(upTo.chain(), leaves->upTo.sequence());
  for (auto [first, digest] : leaves->ranges)
    found.ranges[BlockId(upTo.chain(), first.sequence())].digest =
        fragments_.hasBad(idsOfLeaf(first)) ? kUnsureDigest : digest;
  co_return found;
}

Task<Outcome<FragmentSummary>> FragmentMemo::summary(FragmentRef above, BlockId upTo) {
  auto found = co_await digestsOf(above, upTo);
  if (!found.ok()) co_return found.err();
  const auto& known = confirmed_[above.place()];
  for (auto at = known.lower_bound(above.block); at != known.end() && at->first <= found->upTo;
       ++at) {
    auto now = found->ranges.find(at->first);
    if (at->second.digest == (now == found->ranges.end() ? 0 : now->second.digest))
      found->ranges[at->first] = at->second;
  }
  co_return kj::mv(found);
}

Task<void> FragmentMemo::confirm(FragmentRef above, BlockId upTo, FragmentRanges ranges) {
  // The head has listed them between its summary and now, so the digest must be the same at both times.
  auto now = co_await digestsOf(above, upTo);
  if (!now.ok()) co_return;
  auto& known = confirmed_[above.place()];
  known.erase(known.lower_bound(above.block), known.upper_bound(now->upTo));
  for (const auto& [first, range] : ranges) {
    bool isAsListed = range.digest == now->ranges[first].digest && range.digest != kUnsureDigest;
    if (isAsListed && first >= above.block && first <= now->upTo) known[first] = range;
  }
  hasChanged_ = true;
  if (!std::exchange(isSaveDue_, true)) tasks_.add(saveLater());
}

}  // namespace dfs
