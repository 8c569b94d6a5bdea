#include "tools/rescue/changed_files.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/net/wire.h"
#include "common/text/name_text.h"
#include "nameserver/meta/block_references.h"
#include "tools/rescue/found_blocks.h"
#include "tools/rescue/fragment_list.h"
#include "tools/rescue/untouched_directory.h"

#include <rpc-schema/storage.capnp.h>

#include <iostream>

namespace dfs {
namespace {

constexpr uint64_t kStoreDialMs = 2'000;
constexpr uint64_t kStoreAnswerMs = 10'000;

class ChangedFiles {
 public:
  ChangedFiles(Env& env, Kv& names) : env_(env), names_(names), view_(Queries(names).view()) {}

  void read(const std::string& path, kj::WaitScope& scope) {
    UntouchedDirectory directory(env_, path);
    FoundBlocks blocks(scope);
    if (!directory.has("identity") || blocks.add(directory.env()) != view_.cluster) return;
    for (BlockId block; (block = blocks.after(block).orDefault(BlockId())) != BlockId();)
      see(block, blocks.newest(block).at.epoch);
    for (auto& [id, node] : view_.nodes) {
      if (blocks.has(node.uuid)) checked_.insert(id);
    }
  }

  kj::Promise<void> askOthers() {
    noteView(env_, view_);
    kj::Vector<kj::Promise<void>> all;
    for (auto& [id, node] : view_.nodes) {
      if (checked_.count(id) == 0)
        all.add(kj::Promise<void>(ask(node)).catch_([](kj::Exception&&) {}));
    }
    return kj::joinPromises(all.releaseAsArray());
  }

  void print() {
    for (auto ino : files_) {
      auto paths = Queries(names_).paths(ino);
      if (!paths.ok()) continue;
      for (auto& path : *paths) std::cout << shown(path) << ": " << kModifiedInPlace << "\n";
    }
    for (auto [snapshot, ino] : inSnapshots_)
      std::cout << shown(meta::pathInSnapshot(names_, snapshot, ino)) << ": "
                << kOverwrittenInSnapshot << "\n";
    std::string others;
    for (auto& [id, node] : view_.nodes) {
      if (checked_.count(id) == 0) others += (others.empty() ? "" : ", ") + node.name;
    }
    if (!others.empty())
      std::cout << "not checked for files modified in place: " << shown(others) << "\n";
    std::cout << "once the cluster runs, `dfs fsck --verbose` lists all files that were modified "
                 "in place or have lost data\n";
  }

 private:
  template <typename T> kj::Promise<capnp::Response<T>> answerTo(capnp::RemotePromise<T> call) {
    return withTimeout<capnp::Response<T>>(env_, kStoreAnswerMs, kj::mv(call));
  }

  Task<void> ask(NodeInfo node) {
    auto addresses = textsOf(node.addresses);
    auto connection = co_await dial(env_, addresses, kStoreDialMs);
    auto admin =
        connection->bootstrap().castAs<schema::StoreDoor>().adminRequest().send().getAdmin();
    auto status = co_await answerTo(admin.statusRequest().send());
    // Another store may have that address by now.
    if (strstr(status.getJson().cStr(), toString(node.uuid).cStr()) == nullptr) co_return;
    for (uint64_t above = 0;;) {
      auto request = admin.blocksRequest();
      request.setAbove(above);
      request.setBlocksMax(kInventoryBlocksMax);
      auto page = co_await answerTo(request.send());
      for (auto one : page.getBlocks()) {
        above = one.getBlock();
        see(BlockId(above), one.getEpoch());
      }
      if (page.getAtEnd()) break;
      if (page.getBlocks().size() == 0) co_return;  // it breaks off, so the store is not checked
    }
    FragmentVisitor visit = [this](auto one) { see(BlockId(one.getBlock()), one.getTagEpoch()); };
    co_await listFragments(env_, admin, kStoreAnswerMs, visit);
    checked_.insert(node.id);
  }

  void see(BlockId block, uint64_t epoch) {
    if (!writtenAfterBackup(block, epoch, backupEpoch(names_, block.chain()))) return;
    for (auto next = blockUses(names_, {block}, 1); !next.empty() && next[0].block == block;
         next = blockUses(names_, next[0], 1)) {
      meta::Store store(names_);
      if (meta::liveEnd(store, next[0]) != 0) files_.insert(next[0].ino);
      for (auto& use : meta::snapshotsUsing(store, next[0])) {
        if (meta::isOverwritten(store, block, epoch, use.snapshot))
          inSnapshots_.emplace(use.snapshot, next[0].ino);
      }
    }
  }

  Env& env_;
  Kv& names_;
  const View view_;
  std::set<NodeId> checked_;
  std::set<InodeId> files_;
  std::set<std::pair<uint64_t, InodeId>> inSnapshots_;
};

}  // namespace

void listChangedFiles(Env& env, kj::WaitScope& scope, Kv& names,
                      const std::vector<std::string>& paths) {
  ChangedFiles changed(env, names);
  // A store that runs refuses this, and is asked instead.
  for (auto& path : paths) (void)kj::runCatchingExceptions([&]() { changed.read(path, scope); });
  changed.askOthers().wait(scope);
  changed.print();
}

}  // namespace dfs
