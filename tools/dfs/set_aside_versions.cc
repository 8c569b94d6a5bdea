#include "tools/dfs/set_aside_versions.h"

#include <format>

namespace dfs {
namespace {

std::vector<SetAsideVersion> versionsAt(ClusterClient& cluster, const NodeInfo& node) {
  auto admin = cluster.store(node).adminRequest().send().getAdmin();
  std::vector<SetAsideVersion> versions;
  for (;;) {
    auto request = admin.setAsideRequest();
    if (!versions.empty()) versions.back().toWire(request.initAfter());
    auto page = cluster.ask(request.send());
    if (page.getVersions().size() == 0) return versions;
    for (auto one : page.getVersions()) {
      versions.push_back(
          {BlockId(one.getBlock()), one.getEpoch(), one.getVersion(), one.getIsRolledBack()});
    }
  }
}

void addPlace(ClusterClient& cluster, schema::Admin::BlockUse::Reader use,
              std::vector<VersionPlace>& places) {
  auto paths = cluster.admin().blockPathsRequest();
  paths.setUse(use);
  auto found = cluster.ask(paths.send());
  if (found.getPaths().size() == 0) return;
  auto resolve = cluster.admin().resolveRequest();
  auto path = found.getPaths()[0];
  resolve.setPath(path);
  auto resolved = cluster.ask(resolve.send());
  auto attr = resolved.getAttr();
  if (resolved.getErr() != Errno::OK || attr.getIno() != use.getIno()) return;
  places.push_back({{path.asChars().begin(), path.size()},
                    InodeId(use.getIno()),
                    use.getIndex() * attr.getBlockBytes(),
                    use.getEnd()});
}

std::vector<VersionPlace> placesOf(ClusterClient& cluster, BlockId block) {
  std::vector<VersionPlace> places;
  auto request = cluster.admin().blockUsesRequest();
  request.initAfter().setBlock(block.value);
  for (;;) {
    auto page = cluster.ask(request.send());
    if (page.getUses().size() == 0) return places;
    for (auto use : page.getUses()) {
      if (use.getBlock() != block.value) return places;
      if (!use.getNotLive()) addPlace(cluster, use, places);
    }
    request = cluster.admin().blockUsesRequest();
    request.setAfter(page.getUses()[page.getUses().size() - 1]);
  }
}

}  // namespace

void SetAsideVersion::toWire(schema::SetAsideVersion::Builder b) const {
  b.setBlock(block.value);
  b.setEpoch(epoch);
  b.setVersion(version);
  b.setIsRolledBack(isRolledBack);
}

std::string blockFileName(const SetAsideVersion& version) {
  return kj::str(kj::hex(version.block.value), "-", kj::hex(version.epoch), "-",
                 kj::hex(version.version))
      .cStr();
}

SetAsideSurvey surveySetAside(ClusterClient& cluster, const std::string& top) {
  SetAsideSurvey survey;
  auto isOutside = [&top](const VersionPlace& place) {
    return place.path != top && !place.path.starts_with(top.ends_with('/') ? top : top + "/");
  };
  for (auto& entry : cluster.view().nodes) {
    auto& node = entry.second;
    if (!node.online) {
      survey.down.push_back(node.name);
      continue;
    }
    std::vector<SetAsideVersion> versions;
    auto failure = kj::runCatchingExceptions([&]() { versions = versionsAt(cluster, node); });
    KJ_IF_MAYBE(e, failure) {
      survey.silent.push_back(std::format("{} ({})", node.name, e->getDescription().cStr()));
    }
    for (auto& version : versions) {
      cluster.acrossFailovers([&]() { version.places = placesOf(cluster, version.block); });
      if (!top.empty()) version.hasOtherPlaces = std::erase_if(version.places, isOutside) != 0;
    }
    if (!top.empty()) std::erase_if(versions, [](auto& version) { return version.places.empty(); });
    if (!versions.empty()) survey.stores.push_back({node, kj::mv(versions)});
  }
  return survey;
}

}  // namespace dfs
