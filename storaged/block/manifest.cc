#include "storaged/block/manifest.h"

#include "common/base/checksum.h"
#include "storaged/tree/codec.h"

namespace dfs {
namespace {

constexpr uint8_t kManifestVersion = 1;
constexpr size_t kFragmentHeadBytes = 9;

std::optional<Manifest> parseManifest(block::Decoder from) {  // throws if the bytes end early
  if (from.get<uint8_t>() != kManifestVersion) return std::nullopt;
  Manifest manifest{BlockId(from.get<uint64_t>()),
                    {from.get<uint8_t>(), from.get<uint8_t>()},
                    {from.get<uint64_t>(), from.get<uint64_t>()},
                    from.get<uint32_t>(),
                    from.getUnits(),
                    from.getUnits()};
  if (!manifest.block.chain() || isFragmentKey(manifest.block) || !manifest.code.isValid() ||
      manifest.length == 0 || manifest.length > kBlockBytes)
    return std::nullopt;
  manifest.chunkSums.resize(manifest.chunks());
  manifest.fragmentSums.resize(manifest.code.width());
  for (auto& sum : manifest.chunkSums) sum = from.get<uint64_t>();
  for (auto& sum : manifest.fragmentSums) sum = from.get<uint64_t>();
  return from.atEnd() ? std::optional(kj::mv(manifest)) : std::nullopt;
}

}  // namespace

std::string Manifest::encode() const {
  block::Encoder to;
  to.put(kManifestVersion).put(block.value).put(code.data).put(code.parity);
  to.put(tag.epoch).put(tag.version).put(length).putUnits(filled).putUnits(allocated);
  for (auto sum : chunkSums) to.put(sum);
  for (auto sum : fragmentSums) to.put(sum);
  return to.finish();
}

std::optional<Manifest> Manifest::decode(const std::string& label) {
  std::optional<Manifest> manifest;
  if (label.empty()) return manifest;
  kj::runCatchingExceptions(
      [&]() { manifest = parseManifest(block::Decoder(block::bytesOf(label))); });
  return manifest;
}

uint64_t Manifest::idOf(const std::string& label) {
  return checksum(block::bytesOf(label));
}

std::string FragmentLabel::encode() const {
  return block::Encoder().put(position).put(sealedIn).finish() + manifest.encode();
}

std::optional<FragmentLabel> FragmentLabel::decode(const std::string& label) {
  if (label.size() < kFragmentHeadBytes) return std::nullopt;
  block::Decoder from(block::bytesOf(label));
  auto position = from.get<uint8_t>();
  auto manifest = Manifest::decode(label.substr(kFragmentHeadBytes));
  if (!manifest || position >= manifest->code.width()) return std::nullopt;
  return FragmentLabel{kj::mv(*manifest), position, from.get<uint64_t>()};
}

bool isValidState(BlockId block, const StoredBlock& state) {
  auto manifest = Manifest::decode(state.label);
  return manifest ? manifest->block == block && manifest->length == state.length
                  : state.label.empty();
}

std::optional<Manifest> manifestOf(BlockStore& store, BlockId block) {
  if (isFragmentKey(block)) return std::nullopt;
  return Manifest::decode(store.find(block).orDefault(StoredBlock()).label);
}

}  // namespace dfs
