#include "common/host/mounts.h"
#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/split.h"
#include "fuse-client/vfs/vfs.h"
#include "tools/dfs/aside.h"
#include "tools/dfs/verb.h"
#include "tools/files/policies.h"
#include "tools/status/store_text.h"

#include <errno.h>
#include <kj/debug.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <nlohmann/json.hpp>

#include <algorithm>
#include <cstring>
#include <iostream>
#include <memory>
#include <sstream>

namespace dfs {
namespace {

using Json = nlohmann::json;

constexpr uint64_t kNone = 0;  // no inode has that number

void noteSymbolicLink(const std::string& path) {
  std::cerr << "dfs: " << shown(path) << " is a symbolic link; this is not about its target\n";
}

[[noreturn]] void failUnknown(const std::string& path, const std::string& otherwise) {
  bool isPast = std::ranges::count(split(path, '/'), kSnapName) > 0;
  failCommand(kExitNotFound,
              isPast ? path + ": only current files can be shown, not those in .snap" : otherwise);
}

uint64_t inodeInMount(const std::string& given) {
  auto path = placeOf(given);
  auto mount = dfsMountHolding(path).orDefault(MountLine());
  if (given.ends_with("/")) path += "/";
  Aside asking([&path]() {
    struct stat st {};
    int error = lstat(path.c_str(), &st) == 0 ? 0 : errno;
    return std::string(kj::str(error, ' ', st.st_dev, ' ', st.st_ino, ' ', st.st_mode).cStr());
  });
  auto told = asking.within(kGlanceMs);
  if (told == nullptr) {
    failCommand(kExitTimeout, "the mount of " + path +
                                  " does not answer; `dfs status` shows which servers are down");
  }
  int error = 0;
  struct stat st {};
  std::istringstream(KJ_ASSERT_NONNULL(told)) >> error >> st.st_dev >> st.st_ino >> st.st_mode;
  if (error == ENOENT || error == ENOTDIR) return kNone;
  if (error != 0) failOnPath(path, error);
  // Another file system's inode number may be that of some file here.
  if (st.st_dev != makedev(mount.major, mount.minor))
    failCommand(kExitNotFound, given + ": a symbolic link on the way leaves the mount");
  if (S_ISLNK(st.st_mode)) noteSymbolicLink(given);
  return st.st_ino;
}

uint64_t inodeOf(ClusterClient& cluster, const Where& where) {
  // Inside a mount the inode number is the file's own; otherwise the path is one of the cluster, from its root.
  if (where.root.empty() && where.nameservers.empty()) return inodeInMount(where.path);
  auto request = cluster.admin().resolveRequest();
  request.setPath(kj::StringPtr(where.path.c_str()).asBytes());
  auto answer = cluster.ask(request.send());
  if (answer.getErr() == Errno::NO_ENT || answer.getErr() == Errno::NOT_DIR) return kNone;
  KJ_REQUIRE(answer.getErr() == Errno::OK, "the name server refuses this path", where.path.c_str(),
             nameOf(answer.getErr()));
  if (answer.getAttr().getKind() == schema::Kind::SYMLINK) noteSymbolicLink(where.path);
  return answer.getAttr().getIno();
}

struct FileBlock {
  uint64_t index;
  BlockId id;
  uint32_t bytes;
  std::optional<ErasureCode> code = {};  // none: no store has told whether it is cold
};

std::optional<ErasureCode> askCode(ClusterClient& cluster, const View& view, BlockId block,
                                   std::set<NodeId>& silent) {
  auto* chain = view.chain(block.chain());
  if (chain == nullptr || chain->stripes.empty()) return ErasureCode();
  for (auto& member : chain->members) {
    if (member.state != MemberState::SERVING || silent.contains(member.node)) continue;
    ErasureCode code;
    auto failure = kj::runCatchingExceptions([&]() {
      auto store = cluster.store(view.nodes.at(member.node));
      auto request = store.adminRequest().send().getAdmin().blocksRequest();
      request.setAbove(block.value - 1);
      request.setBlocksMax(1);
      auto answer = cluster.ask(request.send());
      for (auto state : answer.getBlocks()) {
        if (state.getBlock() == block.value) code = fromWire(state.getCode());
      }
    });
    if (failure == nullptr) return code;
    silent.insert(member.node);
  }
  return std::nullopt;
}

std::vector<StripeMember> holdersOf(const ChainInfo& chain, ErasureCode code) {
  auto* stripe = chain.stripe(code);
  if (stripe == nullptr) return {};
  auto members = stripe->members;
  std::ranges::stable_sort(members, {}, &StripeMember::position);
  return members;
}

Json placementJson(StorageClass storageClass, uint8_t replicas, const char* ofAny) {
  return {{"class", storageClass == StorageClass::ANY ? ofAny : className(storageClass)},
          {"replicas", replicas}};
}

const char* classOfStore(const NodeInfo* node) {
  bool isKnown = node != nullptr && node->storageClass != StorageClass::ANY;
  return isKnown ? className(node->storageClass) : "?";
}

Json coldJson(const View& view, const ChainInfo& chain, ErasureCode code) {
  auto fragments = Json::array();
  for (auto& member : holdersOf(chain, code)) {
    auto* node = view.node(member.node);
    fragments.push_back({{"position", member.position},
                         {"store", node == nullptr ? "?" : node->name},
                         {"host", node == nullptr ? "?" : node->host},
                         {"class", classOfStore(node)},
                         {"online", node != nullptr && node->online}});
  }
  return {{"code", code.text()}, {"fragments", fragments}};
}

void printCold(const View& view, const ChainInfo& chain, ErasureCode code) {
  std::cout << "\n    cold " << code.text();
  for (auto& member : holdersOf(chain, code)) {
    auto* node = view.node(member.node);
    std::cout << "  " << int{member.position} << ":" << (node == nullptr ? "?" : shown(node->name))
              << (node != nullptr && node->online ? "" : " (offline)");
  }
}

Json blockJson(const View& view, const FileBlock& row, const PlacementRule& rule) {
  auto id = row.id;
  Json block = {{"index", row.index},
                {"block", id.value},
                {"chain", id.chain().value},
                {"bytes", row.bytes},
                {"copies", Json::array()}};
  if (auto chain = view.chain(id.chain())) {
    block["epoch"] = chain->epoch;
    block["pool"] = placementJson(chain->pool.storageClass, chain->pool.replicas, "any");
    if (!row.code) block["mayBeCold"] = true;
    if (row.code && *row.code) block["cold"] = coldJson(view, *chain, *row.code);
    block["misplaced"] = !rule.isMetBy(chain->pool, row.bytes);
    for (auto& m : chain->members) {
      auto node = view.node(m.node);
      block["copies"].push_back({{"store", node == nullptr ? "?" : node->name},
                                 {"host", node == nullptr ? "?" : node->host},
                                 {"class", classOfStore(node)},
                                 {"state", wordOf(m.state)}});
    }
  }
  return block;
}

void printBlock(const View& view, const FileBlock& block, const PlacementRule& rule) {
  std::cout << "  block " << block.index << "  id " << block.id.value << "  " << block.bytes
            << " bytes  chain " << block.id.chain().value;
  if (auto chain = view.chain(block.id.chain())) {
    auto pool = chain->pool;
    std::cout << "  pool "
              << (pool.storageClass == StorageClass::ANY ? "any" : className(pool.storageClass))
              << "/" << (pool.replicas == 0 ? "default" : std::to_string(pool.replicas));
    for (auto& m : chain->members) {
      auto node = view.node(m.node);
      std::cout << "  " << (node == nullptr ? "?" : node->name) << " (" << memberStateText(m.state)
                << ")";
      if (node != nullptr && node->storageClass != StorageClass::ANY)
        std::cout << " " << className(node->storageClass);
    }
    if (!rule.isMetBy(pool, block.bytes)) std::cout << "  MISPLACED";
    if (!block.code) std::cout << "  (may be cold)";
    if (block.code && *block.code) printCold(view, *chain, *block.code);
  }
  std::cout << "\n";
}

int run(const Where& where, bool json) {
  ClusterClient cluster(where);
  auto ino = inodeOf(cluster, where);
  if (ino == kNone) failUnknown(where.path, "there is no " + where.path);
  auto view = cluster.viewWithStripes();
  std::vector<FileBlock> blocks;
  PlacementRule rule;
  uint64_t next = 0;
  for (bool atEnd = false; !atEnd;) {
    auto request = cluster.admin().rowsRequest();
    request.setIno(ino);
    request.setFirst(next);
    request.setCount(kRowsPerAnswerMax);
    auto answer = cluster.ask(request.send());
    if (answer.getErr() == Errno::NO_ENT || answer.getErr() == Errno::STALE) {
      failUnknown(where.path, "the name server does not know " + where.path + " (yet); `sync` it");
    }
    KJ_REQUIRE(answer.getErr() == Errno::OK, "the name server does not know this inode", ino);
    if (next == 0)
      rule = {fromWire(answer.getPolicy()), view.clusterReplicas(), answer.getColdAboveBytes()};
    for (auto row : answer.getRows()) {
      blocks.push_back({row.getIndex(), BlockId(row.getBlock()), row.getEnd()});
      next = row.getIndex() + 1;
    }
    atEnd = answer.getAtEnd() || answer.getRows().size() == 0;
  }
  std::set<NodeId> silent;
  for (auto& block : blocks) block.code = askCode(cluster, view, block.id, silent);
  if (json) {
    auto list = Json::array();
    for (auto& block : blocks) list.push_back(blockJson(view, block, rule));
    Json all = {{"schema", 1}, {"path", where.path}, {"inode", ino}, {"blocks", list}};
    all["policy"] = placementJson(rule.policy.storageClass, rule.policy.replicas, "auto");
    std::cout << dumped(all) << "\n";
    return kExitOk;
  }
  std::cout << shown(where.path) << ": inode " << ino << ", "
            << counted(blocks.size(), "block", "blocks") << "\n";
  std::cout << "  policy: " << describePolicy(rule.policy) << "\n";
  for (auto& block : blocks) printBlock(view, block, rule);
  return kExitOk;
}

}  // namespace

const char* wordOf(MemberState state) {
  switch (state) {
    case MemberState::SERVING:
      return "serving";
    case MemberState::SYNCING:
      return "catching up";
    case MemberState::WAITING:
      return "waiting to catch up";
    case MemberState::OFFLINE:
      return "away";
    case MemberState::LAST_SERVING:
      return "away, and the only one with all of it";
  }
  return "in a state of a newer version";
}

void addWhere(Tool& tool) {
  auto json = std::make_shared<bool>(false);
  auto verb = tool.app.add_subcommand(
      "where", "Show a file's policy, its blocks, and the stores that hold them");
  addClusterOptions(tool, verb, false);
  verb->add_option(
          "path", tool.where.path,
          "A file inside a mount; with --root or --nameserver, a path from the cluster's root")
      ->required();
  verb->add_flag("--json", *json, "Print JSON");
  verb->footer(
      "Data that has not been synced yet is not shown. A block is MISPLACED if its pool\n"
      "(class/replicas) does not meet the policy; `dfs policy apply` converts it.\n"
      "For a cold block, a second line has its code and the stores for its fragments.\n"
      "Example:\n"
      "  dfs where /mnt/dfs/file");
  tool.setAction(verb, [&tool, json]() { return run(tool.where, *json); });
}

}  // namespace dfs
