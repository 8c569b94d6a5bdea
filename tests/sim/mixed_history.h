#pragma once
// A fixture with SSDs and hard disks. It makes files of any size, sets policies, and checks the
// placement of the files with RedundancyOracle.

#include "nameserver/backup/dump.h"
#include "tests/sim/policy_admin.h"
#include "tests/sim/secure_history.h"

namespace dfs {

struct MixedHistory : SecureHistory {
  static constexpr auto kSsd = StorageClass::SSD, kHdd = StorageClass::HDD,
                        kAuto = StorageClass::ANY;
  static constexpr size_t kSmall = 5'000, kLarge = kSmallFileBytes + 100'000;
  using Problems = std::vector<std::string>;

  static SimShape hybrid(uint32_t nameservers = 1) {
    // There are three hosts. The stores with even indexes are SSDs.
    return {.stores = 6,
            .replicas = 2,
            .delaysNames = true,
            .replaceAfterMs = 5'000,
            .nameservers = nameservers,
            .classes = {kSsd, kHdd},
            .storesPerHost = 2};
  }
  explicit MixedHistory(const SimShape& shape = hybrid(), uint64_t seed = 7, bool begun = true)
      : SecureHistory(shape, seed, begun) {}

  // --- files, whose contents follow from their inode numbers
  static std::string textOf(InodeId ino, size_t bytes) {
    std::string text(bytes, 0);
    for (size_t i = 0; i < bytes; ++i) text[i] = static_cast<char>(1 + (ino.value + i / 7) % 251);
    return text;
  }
  InodeId mkdir(const std::string& name, InodeId parent = kRootInode) {
    auto made = get(vfs(0).mkdir(parent, name, 0777, {}))->ino;
    EXPECT_EQ(get(vfs(0).fsync(made, false)), Errno::OK);  // Other clients use its inode number.
    return made;
  }
  Vfs::Created begin(InodeId parent, const std::string& name, uint32_t by = 0) {
    return *get(
        vfs(by).create(parent, name, 0666, O_RDWR | (name.empty() ? O_TMPFILE : O_CREAT), {}));
  }
  Errno grow(const Vfs::Created& file, size_t bytes, uint32_t by = 0) {
    // Extends the file to `bytes`, in writes of the size that a kernel sends.
    constexpr size_t kWriteBytes = 128U << 10;
    auto text = textOf(file.attr.ino, bytes);
    for (auto& size = sizes[file.attr.ino]; size < bytes;) {
      auto data = kj::heapArray<kj::byte>(asBytes(text.substr(size, kWriteBytes)));
      auto written =
          promptly(120'000, vfs(by).write(file.opened.handle, size, kj::mv(data), {}, nullptr));
      if (!written.value().ok()) return written->err();
      size += **written;
    }
    return Errno::OK;
  }
  InodeId finish(const Vfs::Created& file, uint32_t by = 0) {
    EXPECT_EQ(get(vfs(by).fsync(file.attr.ino, false, file.opened.handle)), Errno::OK);
    EXPECT_EQ(get(vfs(by).release(file.opened.handle)), Errno::OK);
    return file.attr.ino;
  }
  InodeId put(InodeId parent, const std::string& name, size_t bytes = kSmall, uint32_t by = 0) {
    auto file = begin(parent, name, by);
    EXPECT_EQ(grow(file, bytes, by), Errno::OK) << name;
    return finish(file, by);
  }
  std::vector<InodeId> putMany(InodeId parent, size_t count, size_t bytes = kSmall) {
    std::vector<InodeId> files(count);
    for (auto& file : files) file = put(parent, "f" + std::to_string(sizes.size()), bytes);
    return files;
  }
  void expectContents(uint32_t reader = 1) {
    for (auto ino : oracle.files()) {
      auto handle = get(vfs(reader).open(ino, O_RDONLY, {}))->handle;
      std::string text;
      for (;;) {
        auto got = get(vfs(reader).read(handle, text.size(), kReadBytesMax));
        ASSERT_EQ(got.err(), Errno::OK) << ino.value;
        if (got->size() == 0) break;
        text.append(got->begin(), got->end());
      }
      EXPECT_TRUE(text == textOf(ino, sizes[ino]))
          << ino.value << " has " << text.size() << " bytes";
      get(vfs(reader).release(handle));
    }
  }
  Errno move(InodeId from, const std::string& name, InodeId to, uint32_t by = 0) {
    return get(vfs(by).rename(from, name, to, name, 0, {}));
  }

  // --- where the files are stored
  std::string whereIs(InodeId file) {
    // Returns the reported classes of the stores that have each block, such as "ss hh".
    std::string text;
    for (auto& placed : blocksOf(file)) {
      std::string classes;
      for (auto i : placed.stores) classes += className(classOf(i))[0];
      std::ranges::sort(classes);
      text += (text.empty() ? "" : " ") + classes;
    }
    return text;
  }
  std::set<std::string> whereAre(const std::vector<InodeId>& files) {
    std::set<std::string> all;
    for (auto file : files) all.insert(whereIs(file));
    return all;
  }
  bool soon(const std::function<bool()>& is, uint64_t seconds = 120) {
    for (; seconds > 0 && !is(); --seconds) pass(1000);
    return is();
  }
  bool says(const std::string& code) {
    return get<std::string>(status()).find('"' + code + '"') != std::string::npos;
  }
  void expectHealed() {
    soon([this]() { return oracle.wrongReplicas().empty(); });
    EXPECT_EQ(oracle.wrongReplicas(), Problems());
    EXPECT_EQ(oracle.wrongNewBlocks(), Problems());
    expectContents();
  }

  // --- the administrator, on client 1
  void setPolicy(InodeId directory, std::optional<StoragePolicy> policy, uint32_t by = 1) {
    EXPECT_EQ(oracle.wrongNewBlocks(), Problems());
    ASSERT_EQ(get(vfs(by).policies().set(directory, policy, std::nullopt, {})), Errno::OK);
    oracle.policyChanged(directory, policy);
  }
  InodeId mkdirWith(const std::string& name, StoragePolicy policy, InodeId parent = kRootInode) {
    auto directory = mkdir(name, parent);
    setPolicy(directory, policy);
    return directory;
  }
  void convertAll(uint32_t by = 1) {
    auto keeper = begin(kRootInode, "", by);
    for (auto file : oracle.files())
      EXPECT_EQ(get<Outcome<uint64_t>>(convertFile(vfs(by), file, keeper.opened.handle)).err(),
                Errno::OK);
    get(vfs(by).release(keeper.opened.handle));
    vfs(by).forget(keeper.attr.ino, 1);
  }
  void expectReportedUntilConverted(const std::set<InodeId>& files, uint32_t by = 1) {
    EXPECT_EQ(oracle.shortfall().underReplicated, files);
    EXPECT_TRUE(soon([this]() { return says("POLICY_NOT_MET"); }, 30));
    convertAll(by);
    EXPECT_EQ(oracle.shortfall().misplaced, std::set<InodeId>());
    EXPECT_TRUE(soon([this]() { return !says("POLICY_NOT_MET"); }, 30));
  }
  void fillDisks(StorageClass storageClass) {
    for (uint32_t i = 0; i < stores(); ++i) {
      auto& disk = machineOf(storeName(i)).disk;
      if (classOf(i) == storageClass) disk.setCapacity(disk.usedBytes());
    }
    pass(3'000);
  }

  RedundancyOracle oracle{*this};
  std::map<InodeId, size_t> sizes;
};

}  // namespace dfs
