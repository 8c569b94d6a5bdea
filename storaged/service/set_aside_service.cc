#include "storaged/service/set_aside_service.h"

namespace dfs {
namespace {

constexpr uint32_t kReportedBlocksMax = 32;  // of each kind; tools list them all

SetAsideKey setAsideKeyOf(schema::SetAsideVersion::Reader r) {
  return {BlockId(r.getBlock()), r.getEpoch(), r.getVersion()};
}

void sample(const std::set<SetAsideKey>& keys, schema::Registration::BlockSample::Builder b) {
  b.setCount(keys.size());
  auto list = b.initFirst(std::min<size_t>(keys.size(), kReportedBlocksMax));
  auto next = keys.begin();
  for (uint32_t i = 0; i < list.size(); ++i) list.set(i, next++->block.value);
}

Outcome<std::vector<BlockId>> withoutFreed(const std::vector<BlockId>& blocks,
                                           Outcome<BlockFates> fates) {
  if (!fates.ok()) return fates.err();
  std::vector<BlockId> left;
  for (size_t i = 0; i < blocks.size(); ++i) {
    if ((*fates)[i] != BlockFate::FREED) left.push_back(blocks[i]);
  }
  return left;
}

Task<Outcome<SetAsideBytes>> readColdContents(StripeReader* reader, Manifest manifest) {
  auto bytes = co_await reader->readUpTo(manifest, manifest.length);
  if (!bytes.ok()) co_return bytes.err();
  co_return SetAsideBytes{kj::heapArray<kj::byte>(bytes->data.slice(0, manifest.length)),
                          bytes->lost};
}

}  // namespace

LateComparison::Sources lateSources(ColdData& cold, AskFates askFates) {
  return {[askFates = kj::mv(askFates)](const std::vector<BlockId>& blocks) mutable {
            return askFates(blocks).then([blocks](Outcome<BlockFates> fates) {
              return withoutFreed(blocks, kj::mv(fates));
            });
          },
          [&cold](Manifest manifest) { return readColdContents(&cold.reader, kj::mv(manifest)); }};
}

std::set<SetAsideKey> SetAsideService::rolledBack() {
  std::set<SetAsideKey> keys;
  for (auto [block, at] : store_.rolledBack()) {
    if (keeper_.serves(block.chain())) keys.insert({block, at.epoch, at.version});
  }
  return keys;
}

void SetAsideService::report(schema::Registration::Report::Builder b) {
  if (!shelf_.all().empty()) sample(shelf_.all(), b.initSetAside());
  if (auto keys = rolledBack(); !keys.empty()) sample(keys, b.initRolledBack());
}

void SetAsideService::list(Admin::SetAsideParams::Reader params,
                           Admin::SetAsideResults::Builder results) {
  std::pair after(setAsideKeyOf(params.getAfter()), params.getAfter().getIsRolledBack());
  std::set<std::pair<SetAsideKey, bool>> next;
  auto add = [&](const std::set<SetAsideKey>& keys, bool isRolledBack) {
    auto at = keys.lower_bound(after.first);
    for (uint32_t seen = 0; at != keys.end() && seen <= kInventoryBlocksMax; ++at, ++seen) {
      if (std::pair(*at, isRolledBack) > after) next.emplace(*at, isRolledBack);
    }
  };
  add(shelf_.all(), false);
  add(rolledBack(), true);
  auto at = next.begin();
  for (auto one : results.initVersions(std::min<size_t>(next.size(), kInventoryBlocksMax))) {
    one.setBlock(at->first.block.value);
    one.setEpoch(at->first.epoch);
    one.setVersion(at->first.version);
    one.setIsRolledBack(at++->second);
  }
}

Task<Errno> SetAsideService::read(Admin::ReadSetAsideParams::Reader params,
                                  Admin::ReadSetAsideResults::Builder results) {
  if (params.getBytes() > kReadBytesMax) co_return Errno::INVAL;
  if (params.getVersion().getIsRolledBack()) co_return Errno::NO_BLOCK;
  auto contents = co_await shelf_.get(setAsideKeyOf(params.getVersion()));
  if (!contents.ok()) co_return contents.err();
  auto& data = contents->data;
  auto from = std::min<size_t>(params.getOffset(), data.size());
  results.setData(data.slice(from, std::min(data.size(), from + params.getBytes())));
  results.setLost(toBitmap(contents->lost));
  co_return Errno::OK;
}

Task<Errno> SetAsideService::drop(capnp::List<schema::SetAsideVersion>::Reader versions) {
  if (versions.size() > kInventoryBlocksMax) co_return Errno::INVAL;
  auto listed = rolledBack();
  std::vector<BlockId> dismissed;
  for (auto version : versions) {
    auto key = setAsideKeyOf(version);
    if (version.getIsRolledBack()) {
      if (listed.contains(key)) dismissed.push_back(key.block);
      continue;
    }
    auto err = co_await shelf_.drop(key);
    if (err != Errno::OK) co_return err;
  }
  store_.forgetRolledBack(dismissed);
  co_return co_await shelf_.sync();
}

}  // namespace dfs
