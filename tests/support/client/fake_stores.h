#pragma once
// The storage daemons of the fake cluster: each holds all blocks.
//
// Thread: the test's. Owner: the RPC system.

#include "common/base/checksum.h"
#include "common/base/unit_set.h"
#include "tests/support/client/fake_state.h"

#include <rpc-schema/storage.capnp.h>

#include <string.h>

namespace dfs::fake {

class StoreServer final : public schema::StorageDaemon::Server {
 public:
  StoreServer(Cluster& c, size_t number) : c_(c), number_(number) {}
  kj::Promise<void> read(ReadContext x) override {
    auto p = x.getParams();
    auto& store = c_.stores[number_];
    ++store.reads;
    auto found = store.blocks.find(p.getBlock());
    if (found == store.blocks.end()) {
      x.getResults().setErr(Errno::NO_BLOCK);
      return kj::READY_NOW;
    }
    auto& bytes = found->second;
    if (p.getMap()) {
      auto bits = x.getResults().initFilled(kUnitsPerBlock / 8);
      for (size_t i = 0; i < bytes.size(); ++i) {
        if (bytes[i] != 0) bits[i / kUnitBytes / 8] |= 1 << i / kUnitBytes % 8;
      }
      return kj::READY_NOW;
    }
    size_t from = kj::min(size_t(p.getOffset()), bytes.size());
    size_t end = kj::min(from + p.getBytes(), bytes.size());
    auto data = kj::arrayPtr(bytes.data() + from, end - from);
    x.getResults().setData(data);
    if (data.size() > 0) {
      auto sums = unitSums(p.getOffset(), data);
      auto list = x.getResults().initSums(sums.size());
      for (size_t i = 0; i < sums.size(); ++i) list.set(i, sums[i]);
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> readSmall(ReadSmallContext x) override {
    auto& store = c_.stores[number_];
    ++store.reads;
    auto wanted = x.getParams().getBlocks();
    auto contents = x.getResults().initContents(wanted.size());
    for (uint32_t i = 0; i < wanted.size(); ++i) {
      auto found = store.blocks.find(wanted[i].getBlock());
      if (found == store.blocks.end()) {
        contents[i].setErr(Errno::NO_BLOCK);
        continue;
      }
      auto& bytes = found->second;
      auto data = kj::arrayPtr(bytes.data(), std::min<size_t>(wanted[i].getBytes(), bytes.size()));
      contents[i].setData(data);
      auto sums = unitSums(0, data);
      contents[i].setSums(sums.asPtr());
    }
    return kj::READY_NOW;
  }
  kj::Promise<void> write(WriteContext x) override {
    return unlessHeld([this, x]() mutable { apply(x.getParams().getUpdate(), x.getResults()); });
  }
  kj::Promise<void> writeSmall(WriteSmallContext x) override { return applyAll(x); }
  kj::Promise<void> update(UpdateContext x) override { return applyAll(x); }
  template <typename Context> kj::Promise<void> applyAll(Context x) {
    return unlessHeld([this, x]() mutable {
      auto writes = x.getParams().getWrites();
      auto written = x.getResults().initWritten(writes.size());
      for (uint32_t i = 0; i < writes.size(); ++i) apply(writes[i].getUpdate(), written[i]);
    });
  }
  kj::Promise<void> unlessHeld(kj::Function<void()> work) {
    if (c_.holdWrites) return c_.writesGo.next().then(kj::mv(work));
    work();
    return kj::READY_NOW;
  }
  void apply(schema::Update::Reader update, schema::Written::Builder written) {
    BlockId block(update.getBlock());
    if (c_.full.count(block.chain().value) != 0) return written.setErr(Errno::NO_SPACE);
    auto base = update.getBase();
    BlockSpan hole{update.getHole().getOffset(), update.getHole().getBytes()};
    BlockSpan allocated{update.getAllocate().getOffset(), update.getAllocate().getBytes()};
    bool isPlain =
        base == 0 && hole.bytes == 0 && allocated.bytes == 0 && update.getSpans().size() == 0;
    if ((c_.hasLostData && !isPlain) || (base != 0 && !c_.stores[number_].blocks.contains(base)))
      return written.setErr(Errno::NOT_SUP);
    auto data = update.getData();
    std::vector<BlockSpan> spans;
    for (auto span : update.getSpans()) spans.push_back({span.getOffset(), span.getBytes()});
    if (spans.empty() && data.size() != 0)
      spans.push_back({update.getOffset(), static_cast<uint32_t>(data.size())});
    ++c_.updates;
    written.setRoomy(c_.roomy);
    written.setSynced(update.getSync());
    auto list = written.initStamps(c_.stores.size());
    for (size_t n = 0; n < c_.stores.size(); ++n) {
      auto& bytes = c_.stores[n].blocks[block.value];
      if (base != 0) bytes = c_.stores[n].blocks.at(base);
      if (update.getClearFrom() < bytes.size()) {
        memset(bytes.data() + update.getClearFrom(), 0, bytes.size() - update.getClearFrom());
      }
      for (size_t at = hole.offset; at < std::min<size_t>(hole.end(), bytes.size()); ++at)
        bytes[at] = 0;
      size_t end = std::max<size_t>(spans.empty() ? 0 : spans.back().end(), allocated.end());
      if (bytes.size() < end) bytes.resize(end);
      const auto* from = data.begin();
      for (auto span : spans) {
        memcpy(bytes.data() + span.offset, from, span.bytes);
        from += span.bytes;
      }
      if (update.getSync()) c_.stores[n].synced = c_.stores[n].blocks;
      list[n].setNode(n + 1);
      list[n].setSince(c_.stores[n].since);
      list[n].setServedFrom(c_.stores[n].servedFrom);
    }
  }
  kj::Promise<void> sync(SyncContext x) override {
    c_.onSync();
    for (auto one : x.getParams().getChains()) c_.syncedChains.insert(ChainId(one.getChain()));
    auto& store = c_.stores[number_];
    store.synced = store.blocks;
    x.getResults().setSince(store.since);
    auto count = x.getParams().getChains().size();
    auto from = x.getResults().initServedFrom(count);
    for (uint32_t i = 0; i < count; ++i) from.set(i, store.servedFrom);
    return kj::READY_NOW;
  }

 private:
  Cluster& c_;
  const size_t number_;
};

class StoreDoorServer final : public schema::StoreDoor::Server {
 public:
  StoreDoorServer(Cluster& c, size_t number) : c_(c), number_(number) {}
  kj::Promise<void> storage(StorageContext x) override {
    x.getResults().setStorage(kj::heap<StoreServer>(c_, number_));
    return kj::READY_NOW;
  }

 private:
  Cluster& c_;
  const size_t number_;
};

}  // namespace dfs::fake
