// The file `identity`: which store this is, and of which cluster. 56 bytes: magic "DFSSTORE", version, store, cluster (16 each),
// checksum; little-endian. Replaced by rename, so a crash leaves the old one or the new one. `identity.copy` is written after it, and
// counts if it is damaged. Version 2: the index is the tree.

#include "storaged/block/identity.h"

#include "common/base/checksum.h"
#include "common/storage/whole_file.h"
#include "storaged/tree/codec.h"
#include "storaged/tree/mirrored_pages.h"

#include <kj/debug.h>

namespace dfs {
namespace {

constexpr std::array<const char*, 2> kIdentityFiles{"identity", "identity.copy"};
constexpr const char* kNewName = "identity.new";
constexpr const char* kRepairName =
    "identity.repair";  // a store may be joining its cluster meanwhile
constexpr uint64_t kMagic = 0x45524f5453534644;
constexpr uint64_t kVersionWithLmdb = 1, kVersionWithTree = 2;
constexpr size_t kIdentityBytes = 56;

struct IdentityFile {
  enum class State { MISSING, DAMAGED, INTACT };
  State state = State::MISSING;
  uint64_t version = kVersionWithLmdb;
  StoreIdentity identity = {};

  bool isIntact() const { return state == State::INTACT; }
  std::string bytes() const {
    block::Encoder to;
    to.put(kMagic).put(version).put(identity.store.high).put(identity.store.low);
    auto text = to.put(identity.cluster.high).put(identity.cluster.low).finish();
    return text + block::Encoder().put(checksum(block::bytesOf(text))).finish();
  }
};

Task<IdentityFile> readOneIdentity(Env& env, const char* name) {
  auto opened = co_await env.disk.open(name, OpenMode::MUST_EXIST);
  if (opened.err() == Errno::NO_ENT) co_return IdentityFile();
  KJ_REQUIRE(opened.ok() || opened.err() == Errno::IO, "the store's identity cannot be read",
             nameOf(opened.err()));
  auto bytes = kj::heapArray<kj::byte>(kIdentityBytes);
  IdentityFile file{IdentityFile::State::DAMAGED};
  if (!opened.ok()) co_return file;
  auto n = co_await (*opened)->read(0, bytes);
  if (!n.ok() || *n != bytes.size()) co_return file;
  block::Decoder from(bytes.slice(sizeof kMagic, bytes.size()));
  auto next = [&]() { return from.get<uint64_t>(); };
  file.version = next();
  file.identity = {{next(), next()}, {next(), next()}};
  if (file.bytes() != block::stringOf(bytes)) co_return file;
  KJ_REQUIRE(file.version <= kVersionWithTree,
             "the store is of a version that this program does not know: start the dfs-storaged "
             "that used it last",
             file.version);
  file.state = IdentityFile::State::INTACT;
  co_return file;
}

Task<IdentityFile> readEitherIdentity(Env& env) {
  auto first = co_await readOneIdentity(env, kIdentityFiles[0]);
  if (first.isIntact()) co_return first;
  auto copy = co_await readOneIdentity(env, kIdentityFiles[1]);
  co_return copy.isIntact() ? copy : first;
}

Task<Errno> writeOneIdentity(Env& env, const char* name, IdentityFile file,
                             const char* draft = kNewName) {
  // The draft of an earlier process would report that process's failed write at our sync (Y12).
  (void)co_await env.disk.remove(draft);
  co_return co_await replaceFile(env.disk, name, draft, file.bytes());
}

Task<Errno> writeBothIdentities(Env& env, IdentityFile file) {
  auto err = co_await writeOneIdentity(env, kIdentityFiles[0], file);
  if (err != Errno::OK) co_return err;
  co_return co_await writeOneIdentity(env, kIdentityFiles[1], file);
}

Task<kj::Maybe<StoreIdentity>> readNow(Env& env) {
  auto file = co_await readEitherIdentity(env);
  if (file.isIntact()) co_return file.identity;
  KJ_REQUIRE(file.state == IdentityFile::State::MISSING,
             "the store's file `identity` is damaged, and has no intact copy");
  auto names = co_await env.disk.list("");
  KJ_REQUIRE(names.ok(), "the data directory cannot be listed", nameOf(names.err()));
  for (auto& name : *names) {
    KJ_REQUIRE(name != "segments" && name != "index",
               "the data directory holds a store that has lost its file `identity`: it is left "
               "as it is");
  }
  co_return nullptr;
}

Task<void> writeNow(Env& env, StoreIdentity identity) {
  auto file = co_await readEitherIdentity(env);
  if (!file.isIntact()) {
    // A new store has no index yet. One that is being rescued has either kind.
    auto index = co_await env.disk.list("index");
    file.version = index.err() == Errno::NO_ENT ? kVersionWithTree : kVersionWithLmdb;
    for (const auto* name : block::kTreeFiles) {
      auto tree = co_await env.disk.open(name, OpenMode::MUST_EXIST);
      if (tree.ok()) file.version = kVersionWithTree;
    }
  }
  file.identity = identity;
  auto err = co_await writeBothIdentities(env, file);
  KJ_REQUIRE(err == Errno::OK, "the store's identity cannot be written", nameOf(err));
}

}  // namespace

kj::Promise<kj::Maybe<StoreIdentity>> readIdentity(Env& env) {
  return readNow(env);
}
kj::Promise<void> writeIdentity(Env& env, StoreIdentity identity) {
  return writeNow(env, identity);
}

Task<bool> block::identityNamesTree(Env& env) {
  auto file = co_await readEitherIdentity(env);
  co_return file.version == kVersionWithTree;
}

Task<Errno> block::nameTreeInIdentity(Env& env) {
  auto file = co_await readEitherIdentity(env);
  if (!file.isIntact()) co_return Errno::IO;
  file.version = kVersionWithTree;
  co_return co_await writeBothIdentities(env, file);
}

Task<bool> block::repairIdentity(Env& env) {
  auto good = co_await readEitherIdentity(env);
  if (!good.isIntact() || !good.identity.cluster) co_return false;
  bool wasDamaged = false;
  for (const auto* name : kIdentityFiles) {
    auto file = co_await readOneIdentity(env, name);
    if (file.isIntact() && file.bytes() == good.bytes()) continue;
    // Older releases make no copy, and a crash may have come between the two.
    wasDamaged =
        wasDamaged || file.state == IdentityFile::State::DAMAGED || name == kIdentityFiles[0];
    (void)co_await writeOneIdentity(env, name, good, kRepairName);  // on a full disk: next time
  }
  co_return wasDamaged;
}

}  // namespace dfs
