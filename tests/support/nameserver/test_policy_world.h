#pragma once
// A PastWorld with a chain in each of several pools, and a tree that changes at random together
// with a model of it. The model knows nothing of the stored records.

#include "nameserver/meta/policy_records.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_past_world.h"

namespace dfs {

inline constexpr StoragePolicy kScratchPolicy{StorageClass::ANY, 1};
inline constexpr StoragePolicy kFastPolicy{StorageClass::SSD, 0};
inline constexpr StoragePolicy kSafePolicy{StorageClass::HDD, 3};

struct PolicyWorld : PastWorld {
  // Chain 7 belongs to the default pool. The cluster's replica count is 2.
  static constexpr uint32_t kUsualChain = 7, kScratchChain = 8, kFastChain = 9, kSafeChain = 10;

  explicit PolicyWorld(uint32_t format = kNameStoreFormat) : PastWorld(7, 60, format) {
    setReplicas(2);
    putPool(kUsualChain, {}, 2);
    putPool(kScratchChain, {StorageClass::HDD, 1}, 1);
    putPool(kFastChain, {StorageClass::SSD, 0}, 2);
    putPool(kSafeChain, {StorageClass::HDD, 3}, 3);
  }

  void setReplicas(uint8_t replicas) {
    EXPECT_EQ(run([=](auto d) { d.initPutChains().setReplicas(replicas); }).err, Errno::OK);
  }
  void putPool(uint32_t id, PoolId pool, uint8_t replicas) {
    ChainInfo chain{ChainId(id), index + 2, replicas, {{NodeId(1), MemberState::SERVING, 0}}, pool};
    auto command = [&](auto d) { toWire(chain, d.initPutChains().initChains(1)[0]); };
    EXPECT_EQ(run(command).err, Errno::OK);
  }
  Errno setPolicy(uint64_t directory, std::optional<StoragePolicy> policy,
                  std::optional<StoragePolicy> expected = {}) {
    auto command = [&](auto d) {
      d.initSetPolicy().setDirectory(directory);
      if (policy) toWire(*policy, d.getSetPolicy().initPolicy());
      if (expected) toWire(*expected, d.getSetPolicy().initExpected());
    };
    return run(command).err;
  }
  Errno setCold(uint64_t directory, ColdRule rule, std::optional<ColdRule> expected = {}) {
    auto command = [&, policy = policyOf(directory)](auto d) {
      d.initSetPolicy().setDirectory(directory);
      toWire(policy, d.getSetPolicy().initPolicy());
      toWire(rule, d.getSetPolicy().initCold());
      if (expected) toWire(*expected, d.getSetPolicy().initExpectedCold());
    };
    return run(command).err;
  }
  uint64_t policyDirectory(const std::string& name, StoragePolicy policy, uint64_t parent = kTop) {
    auto ino = mkdir(parent, name).ino;
    EXPECT_EQ(setPolicy(ino, policy), Errno::OK);
    return ino;
  }
  StoragePolicy policyOf(uint64_t ino) { return meta::policyOf(store, InodeId(ino)); }
  BlockId newBlock(uint32_t chain) { return BlockId(allot(100, 0, chain, 1).firsts.at(0)); }
  uint64_t writeOn(uint32_t chain, uint64_t ino, uint32_t size = 100) {
    EXPECT_EQ(publish(ino, size, {{0, newBlock(chain), size, false}}).err, Errno::OK);
    return ino;
  }
  uint64_t unnamedIn(uint64_t directory) {
    auto command = [=](auto d) {
      d.initCreate().setParent(directory);
      d.getCreate().setKind(schema::Kind::FILE);
      d.getCreate().setUnnamed(true);
    };
    return run(command).ino;
  }
  Errno relink(const std::function<void(schema::Command::Do::Builder)>& fill, bool acknowledged) {
    auto entry = command(fill);
    entry->getRoot<schema::Entry>().getCommands()[0].getCredentials().setAcknowledged(acknowledged);
    return apply(*entry).err;
  }
  Errno move(uint64_t from, const std::string& name, uint64_t to, const std::string& toName,
             bool acknowledged, bool exchange = false) {
    auto fill = [&](auto d) {
      auto r = d.initRename();
      r.setFromParent(from);
      r.setFromName(bytesOf(name));
      r.setToParent(to);
      r.setToName(bytesOf(toName));
      r.setExchange(exchange);
    };
    return relink(fill, acknowledged);
  }
  Errno addName(uint64_t ino, uint64_t parent, const std::string& name, bool acknowledged) {
    auto fill = [&](auto d) {
      d.initLink().setIno(ino);
      d.getLink().setParent(parent);
      d.getLink().setName(bytesOf(name));
    };
    return relink(fill, acknowledged);
  }

  meta::Store store{kv};  // for reading policies
};

struct ModelledPolicies : PolicyWorld {
  struct Name {
    uint64_t parent, ino;
  };
  struct File {
    uint32_t chain = 0, bytes = 0;
    bool isUnnamed = false;
    uint64_t home = 0;
    // The directory in which an unnamed file was created. It is 0 if no directory had a policy
    // then.

    StoragePolicy homePolicy = {};
  };
  // Ordered from the weakest to the strongest, given the cluster's replica count of 2.
  static constexpr StoragePolicy kRanked[] = {kScratchPolicy, {}, kFastPolicy, kSafePolicy};

  explicit ModelledPolicies(uint64_t seed) : random(seed) { watch = false; }

  uint64_t ownerOf(uint64_t directory) {
    while (directory != 0 && !own.contains(directory)) directory = parents.at(directory);
    return directory;
  }
  StoragePolicy modelled(uint64_t ino) {
    if (parents.contains(ino)) return ownerOf(ino) == 0 ? StoragePolicy() : own[ownerOf(ino)];
    auto policy = files.at(ino).homePolicy;
    for (auto candidate : kRanked) policy = hasNameUnder(ino, candidate) ? candidate : policy;
    return policy;
  }
  std::vector<uint64_t> directoriesOf(uint64_t ino) {
    std::vector<uint64_t> all;
    for (auto& [text, name] : names) {
      if (name.ino == ino) all.push_back(name.parent);
    }
    return all;
  }
  bool hasNameUnder(uint64_t ino, StoragePolicy policy) {
    return std::ranges::any_of(directoriesOf(ino), [&](auto at) { return modelled(at) == policy; });
  }

  void step() {
    auto directory = pick(parents).first;
    auto choice = random.below(12);
    if (choice == 0) {
      auto name = newName();
      auto ino = mkdir(directory, name).ino;
      names[name] = {directory, ino};
      parents[ino] = directory;
    } else if (choice == 1) {
      std::optional<StoragePolicy> policy;
      if (random.below(3) != 0) policy = kRanked[random.below(4)];
      ASSERT_EQ(setPolicy(directory, policy), Errno::OK);
      own.erase(directory);
      if (policy) own[directory] = *policy;
    } else if (choice <= 3 || names.empty() || files.empty()) {
      addFile(directory);
    } else if (choice <= 6) {
      moveSome(directory);
    } else if (choice <= 8) {
      linkSome(directory);
    } else if (choice <= 10) {
      removeSome();
    } else if (auto ino = pick(files).first; directoriesOf(ino).empty() && random.below(2) == 0) {
      reap(ino);
      files.erase(ino);
    } else {
      writeSome(ino);
    }
  }

  SimRandom random;
  std::map<uint64_t, uint64_t> parents{{kTop, 0}};  // The parent of each directory.
  std::map<uint64_t, StoragePolicy> own;
  std::map<std::string, Name> names;  // Names are unique in the whole tree.
  std::map<uint64_t, File> files;
  size_t refused = 0, passed = 0;  // Count the renames and links across a policy boundary.

 private:
  template <typename Map> Map::value_type& pick(Map& map) {
    return *std::next(map.begin(), random.below(map.size()));
  }
  std::string newName() { return std::to_string(index); }
  bool isWithin(uint64_t directory, uint64_t top) {
    while (directory != 0 && directory != top) directory = parents.at(directory);
    return directory != 0;
  }
  bool decide(Errno got, bool crosses, bool acknowledged) {
    EXPECT_EQ(got, crosses && !acknowledged ? Errno::X_DEV : Errno::OK);
    (acknowledged ? passed : refused) += crosses ? 1 : 0;
    return got == Errno::OK;
  }
  void writeSome(uint64_t ino) {
    auto& file = files.at(ino);
    file.chain = kUsualChain + random.below(4);
    file.bytes += 1 + random.below(20);
    writeOn(file.chain, ino, file.bytes);
  }
  void addFile(uint64_t directory) {
    auto name = newName();
    bool isUnnamed = random.below(4) == 0;
    auto ino = isUnnamed ? unnamedIn(directory) : create(directory, name).ino;
    files[ino] = {};
    if (!isUnnamed) names[name] = {directory, ino};
    if (isUnnamed) files[ino] = {0, 0, true, own.empty() ? 0 : directory, modelled(directory)};
    writeSome(ino);
  }
  void moveSome(uint64_t to) {
    auto& [text, name] = pick(names);
    auto& [otherText, other] = pick(names);
    bool exchange = random.below(3) == 0, acknowledged = random.below(4) == 0;
    if (exchange) to = other.parent;
    if (isWithin(to, name.ino)) return;
    if (exchange && (other.ino == name.ino || isWithin(name.parent, other.ino))) return;
    bool inherits = !own.contains(name.ino) || (exchange && !own.contains(other.ino));
    bool crosses = inherits && modelled(name.parent) != modelled(to);
    auto got = move(name.parent, text, to, exchange ? otherText : text, acknowledged, exchange);
    if (!decide(got, crosses, acknowledged)) return;
    if (exchange) std::swap(name.ino, other.ino);
    if (!exchange) name.parent = to;
    for (auto& one : {name, other}) {
      if (parents.contains(one.ino)) parents[one.ino] = one.parent;
    }
  }
  void linkSome(uint64_t to) {
    auto& [ino, file] = pick(files);
    if (!file.isUnnamed && directoriesOf(ino).empty()) return;
    auto policy = modelled(to);
    bool fits = file.isUnnamed
                    ? file.home == 0 || file.homePolicy == policy || modelled(file.home) == policy
                    : hasNameUnder(ino, policy);
    bool acknowledged = random.below(4) == 0;
    auto name = newName();
    if (!decide(addName(ino, to, name, acknowledged), !fits, acknowledged)) return;
    names[name] = {to, ino};
    file = {file.chain, file.bytes};
  }
  void removeSome() {
    auto [text, name] = pick(names);
    bool isDirectory = parents.contains(name.ino);
    if (std::ranges::any_of(files, [ino = name.ino](auto& one) { return one.second.home == ino; }))
      return;
    if (unlink(name.parent, text, isDirectory).err == Errno::NOT_EMPTY) return;
    names.erase(text);
    parents.erase(name.ino);
    own.erase(name.ino);
    if (!isDirectory && directoriesOf(name.ino).empty())
      files[name.ino].homePolicy = modelled(name.parent);
  }
};

}  // namespace dfs
