#include "storaged/service/fragment_service.h"

#include "common/net/outgoing_message.h"

namespace dfs {
namespace {

using F = schema::Fragments;

Task<Errno> runInOrder(AccessParts* parts, RequestContext sender, ChainId chain, uint64_t sequence,
                       kj::Function<kj::Promise<Errno>()> work) {
  // A listing is synced too: the head deletes other copies of what it shows.
  auto turn = co_await parts->cold.order.enter(sender, chain, sequence);
  if (!turn.ok()) co_return turn.err();
  auto err = co_await work();
  *turn = nullptr;
  if (err != Errno::OK) co_return err;
  co_return co_await parts->store.sync();
}

template <typename Context>
kj::Promise<void> replyInOrder(AccessParts& parts, Context context, BlockId block,
                               kj::Function<kj::Promise<Errno>()> work) {
  auto params = context.getParams();
  return replyErrno(context, runInOrder(&parts, fromWire(params.getAt()), block.chain(),
                                        params.getSequence(), kj::mv(work)));
}

Task<void> readFragment(AccessParts* parts,
                        capnp::CallContext<F::ReadParams, F::ReadResults> context) {
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  auto ref = refFromWire(params.getRef());
  BlockSpan span{params.getOffset(), params.getBytes()};
  auto err = parts->keeper.checkCluster(sender);
  if (span.bytes == 0 || span.bytes > kReadBytesMax || span.offset > kBlockBytes - span.bytes)
    err = Errno::INVAL;
  if (err != Errno::OK) co_return context.getResults().setErr(err);
  auto piece = co_await parts->cold.fragments.read(ref, span);
  if (!piece.ok()) {
    // It may have moved to a member that the sender does not know of.
    bool isBehind = parts->keeper.epochOf(ref.block.chain()) > sender.epoch;
    co_return context.getResults().setErr(isBehind ? Errno::AGAIN : piece.err());
  }
  auto results = context.getResults(
      capnp::MessageSize{copiedWords(piece->data.size()) + piece->sums.size() + 32, 0});
  moveData(results, kj::mv(piece->data));
  results.setSums(piece->sums.asPtr());
}

Task<void> tellManifest(AccessParts* parts,
                        capnp::CallContext<F::ManifestParams, F::ManifestResults> context) {
  auto params = context.getParams();
  auto err = parts->keeper.checkCluster(fromWire(params.getAt()));
  if (err != Errno::OK) co_return context.getResults().setErr(err);
  auto found = co_await parts->cold.fragments.manifest(refFromWire(params.getRef()));
  context.getResults().setErr(found.err());
  if (found.ok()) context.getResults().setManifest(labelToWire(found->encode()));
}

Task<Errno> removeFragments(AccessParts* parts, capnp::List<F::Ref>::Reader refs) {
  for (auto one : refs) {
    auto ref = refFromWire(one);
    if (ref.block.chain() != BlockId(refs[0].getBlock()).chain()) co_return Errno::INVAL;
    auto err = co_await parts->cold.fragments.remove(ref);
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> syncAsMember(AccessParts* parts, RequestContext sender, ChainId chain) {
  auto err = co_await parts->keeper.caughtUp(sender);
  if (err == Errno::OK) err = parts->keeper.admits(sender, chain);
  if (err == Errno::OK) err = co_await parts->store.sync();
  co_return err == Errno::OK ? parts->keeper.admits(sender, chain) : err;
}

class FragmentUpload final : public F::Upload::Server {
 public:
  FragmentUpload(AccessParts& parts, kj::Own<Calls> calls) : parts_(parts), calls_(kj::mv(calls)) {}

  kj::Promise<void> append(AppendContext context) override {
    auto piece = context.getParams().getData();
    KJ_REQUIRE(!isFinishing_ && data_.size() + piece.size() <= kBlockBytes, "too long a fragment");
    auto longer = sharedBytes(data_.size() + piece.size());
    std::copy(piece.begin(), piece.end(), std::copy(data_.begin(), data_.end(), longer.begin()));
    data_ = kj::mv(longer);
    return kj::READY_NOW;
  }

  kj::Promise<void> finish(FinishContext context) override {
    isFinishing_ = true;
    auto params = context.getParams();
    auto manifest = Manifest::decode(labelFromWire(params.getManifest()));
    if (!manifest || params.getPosition() >= manifest->code.width())
      return replyErrno(context, Errno::INVAL);
    FragmentLabel label{*manifest, params.getPosition(),
                        params.getSealed() ? params.getAt().getEpoch() : 0};
    return calls_->run([&]() {
      auto put = [this, label, room = params.getRoom()]() {
        return parts_.cold.fragments.put(label, data_, room);
      };
      return replyInOrder(parts_, context, manifest->block, kj::mv(put)).attach(thisCap());
    });
  }

 private:
  AccessParts& parts_;
  kj::Own<Calls> calls_;
  kj::Array<kj::byte> data_;
  bool isFinishing_ = false;
};

}  // namespace

kj::Promise<void> FragmentService::read(ReadContext context) {
  return calls_->run(readFragment, &parts_, context);
}

kj::Promise<void> FragmentService::manifest(ManifestContext context) {
  return calls_->run(tellManifest, &parts_, context);
}

kj::Promise<void> FragmentService::list(ListContext context) {
  auto above = refFromWire(context.getParams().getAbove());
  BlockId upTo(context.getParams().getUpTo());
  if (upTo.chain() != above.block.chain()) return replyErrno(context, Errno::INVAL);
  return calls_->run([&]() {
    return replyInOrder(parts_, context, upTo, [&cold = parts_.cold, context, above, upTo]() {
      kj::Promise<FragmentPage> listed = cold.fragments.list(above, upTo);
      return listed.then([call = context](const FragmentPage& page) mutable {
        pageToWire(page, call.getResults());
        return Errno::OK;
      });
    });
  });
}

kj::Promise<void> FragmentService::summary(SummaryContext context) {
  auto above = refFromWire(context.getParams().getAbove());
  BlockId upTo(context.getParams().getUpTo());
  if (upTo.chain() != above.block.chain() || upTo <= above.block)
    return replyErrno(context, Errno::INVAL);
  return calls_->run([&]() {
    return replyInOrder(parts_, context, upTo, [&cold = parts_.cold, context, above, upTo]() {
      kj::Promise<Outcome<FragmentSummary>> summed = cold.memo.summary(above, upTo);
      return summed.then([call = context](Outcome<FragmentSummary> found) mutable {
        if (!found.ok()) return found.err();
        toWire(found->ranges, call.getResults().initRanges(found->ranges.size()));
        call.getResults().setUpTo(found->upTo.value);
        return Errno::OK;
      });
    });
  });
}

kj::Promise<void> FragmentService::confirm(ConfirmContext context) {
  return calls_->run([&]() -> kj::Promise<void> {
    auto params = context.getParams();
    auto above = refFromWire(params.getAbove());
    BlockId upTo(params.getUpTo());
    if (parts_.keeper.checkCluster(fromWire(params.getAt())) != Errno::OK ||
        upTo.chain() != above.block.chain() || upTo <= above.block)
      return kj::READY_NOW;
    return parts_.cold.memo.confirm(above, upTo, fromWire(params.getRanges()));
  });
}

kj::Promise<void> FragmentService::upload(UploadContext context) {
  context.getResults().setUpload(kj::heap<FragmentUpload>(parts_, kj::addRef(*calls_)));
  return kj::READY_NOW;
}

kj::Promise<void> FragmentService::seal(SealContext context) {
  auto params = context.getParams();
  auto ref = refFromWire(params.getRef());
  auto epoch = params.getSealed() ? params.getAt().getEpoch() : 0;
  return calls_->run([&]() {
    return replyInOrder(parts_, context, ref.block, [&cold = parts_.cold, ref, epoch]() {
      return cold.fragments.seal(ref, epoch);
    });
  });
}

kj::Promise<void> FragmentService::remove(RemoveContext context) {
  auto refs = context.getParams().getRefs();
  if (refs.size() == 0 || refs.size() > kBlocksPerReclaimMax)
    return replyErrno(context, Errno::INVAL);
  return calls_->run([&]() {
    auto* parts = &parts_;
    auto removed = replyInOrder(parts_, context, BlockId(refs[0].getBlock()),
                                [parts, refs]() { return removeFragments(parts, refs); });
    return removed.then([parts]() { return parts->store.awaitNeededSpace(); });  // R4
  });
}

kj::Promise<void> FragmentService::syncChain(SyncChainContext context) {
  return calls_->run([&]() {
    auto params = context.getParams();
    return replyErrno(context,
                      syncAsMember(&parts_, fromWire(params.getAt()), ChainId(params.getChain())));
  });
}

kj::Promise<void> FragmentService::suspect(SuspectContext context) {
  return calls_->run([&]() -> kj::Promise<void> {
    auto params = context.getParams();
    if (parts_.keeper.checkCluster(fromWire(params.getAt())) == Errno::OK)
      parts_.cold.monitor.suspect(BlockId(params.getBlock()));
    return kj::READY_NOW;
  });
}

}  // namespace dfs
