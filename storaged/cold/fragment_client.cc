#include "storaged/cold/fragment_client.h"

#include "common/async/retry.h"
#include "common/base/checksum.h"
#include "common/net/outgoing_message.h"

namespace dfs {
namespace {

using Rpc = schema::Fragments;
constexpr uint64_t kQuietPeriodsMax = 6, kLateForMs = 3'000;

template <typename Results> kj::Promise<Errno> errorIn(Task<capnp::Response<Results>> sent) {
  kj::Promise<capnp::Response<Results>> answered = kj::mv(sent);
  return answered.then([](auto&& answer) { return answer.getErr(); });
}

Outcome<BlockPiece> pieceIn(capnp::Response<Rpc::ReadResults> answer, BlockSpan span) {
  if (answer.getErr() != Errno::OK) return answer.getErr();
  auto data = answer.getData();
  auto sums = kj::heapArrayFromIterable<uint64_t>(answer.getSums());
  if (data.size() != span.bytes || sums.size() != unitsTouched(span.offset, span.bytes))
    return Errno::CORRUPT;
  return BlockPiece{shareOrCopy(data), kj::mv(sums)};
}

Outcome<FragmentPage> pageIn(Rpc::ListResults::Reader answer, BlockId above) {
  if (answer.getErr() != Errno::OK) return answer.getErr();
  FragmentPage page{{}, answer.getAtEnd()};
  for (auto one : answer.getFragments()) {
    auto block = page.fragments.emplace_back(fromWire(one)).ref.block;
    if (std::exchange(above, block) >= block) return Errno::IO;
  }
  if (!page.atEnd && page.fragments.empty()) return Errno::IO;
  return page;
}

}  // namespace

Task<Errno> firstFailure(kj::Vector<kj::Promise<Errno>> calls) {
  auto results = co_await kj::joinPromises(calls.releaseAsArray());
  for (auto err : results) {
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<void> FragmentClient::untilOffline(NodeId node) {
  while (keeper_.isOnline(node)) co_await keeper_.changed();
}

Task<void> FragmentClient::untilQuiet(NodeId node, uint64_t ms) {
  auto& heard = heard_[node];
  auto nowMs = env_.clock.bootMs(), lastMs = nowMs + kQuietPeriodsMax * ms;
  for (auto dueMs = nowMs + ms; nowMs < dueMs; dueMs = std::min(heard.lastMs + ms, lastMs)) {
    co_await env_.clock.sleep(dueMs - nowMs);
    nowMs = env_.clock.bootMs();
  }
  heard.lateUntilMs = nowMs + kLateForMs;
}

template <typename Result, typename Send>
kj::Promise<Result> FragmentClient::call(NodeId node, Send send) {
  if (!keeper_.isOnline(node)) return Result(Errno::AGAIN);
  auto service = node == keeper_.self() ? kj::Promise<Service>(own_) : peers_.fragments(node);
  auto answer = service.then(kj::mv(send)).then([this, node](Result result) {
    heard_[node] = {env_.clock.bootMs()};
    return result;
  });
  auto gone = kj::Promise<void>(untilOffline(node)).exclusiveJoin(untilQuiet(node, kForwardTryMs));
  auto failed =
      gone.then([]() -> kj::Promise<Result> { return KJ_EXCEPTION(DISCONNECTED, "no answer"); });
  return answer.exclusiveJoin(kj::mv(failed)).catch_([this, node](kj::Exception&& e) {
    if (!mayRetry(e)) KJ_LOG(WARNING, "a store failed to answer about fragments", node, e);
    peers_.silent(node);
    return Result(Errno::AGAIN);
  });
}

template <typename Results, typename Make>
Task<capnp::Response<Results>> FragmentClient::inOrder(uint64_t epoch, Make makeRequest) {
  // Calls about other blocks of the chain may overtake it.
  for (;;) {
    auto request = makeRequest();
    keeper_.fillContext(request.initAt(), epoch);
    request.setSequence(++sequence_);
    auto answer = co_await request.send();
    if (answer.getErr() != Errno::STALE) co_return kj::mv(answer);
  }
}

kj::Promise<Outcome<BlockPiece>> FragmentClient::read(To to, FragmentRef ref, BlockSpan span) {
  if (to.node == keeper_.self()) return local_.read(ref, span);
  return call<Outcome<BlockPiece>>(to.node, [this, to, ref, span](Service service) {
    auto request = service.readRequest();
    keeper_.fillContext(request.initAt(), to.epoch);
    refToWire(ref, request.initRef());
    request.setOffset(span.offset);
    request.setBytes(span.bytes);
    return request.send().then([span](auto&& answer) { return pieceIn(kj::mv(answer), span); });
  });
}

kj::Promise<Outcome<Manifest>> FragmentClient::manifest(To to, FragmentRef ref) {
  return call<Outcome<Manifest>>(to.node, [this, to, ref](Service service) {
    auto request = service.manifestRequest();
    keeper_.fillContext(request.initAt(), to.epoch);
    refToWire(ref, request.initRef());
    return request.send().then([ref](auto&& answer) -> Outcome<Manifest> {
      if (answer.getErr() != Errno::OK) return answer.getErr();
      auto found = Manifest::decode(labelFromWire(answer.getManifest()));
      if (!found || FragmentRef::of(*found, ref.position) != ref) return Errno::CORRUPT;
      return kj::mv(*found);
    });
  });
}

kj::Promise<Outcome<FragmentPage>> FragmentClient::list(To to, FragmentRef above, BlockId upTo) {
  return call<Outcome<FragmentPage>>(to.node, [this, to, above, upTo](Service service) {
    kj::Promise<capnp::Response<Rpc::ListResults>> answered =
        inOrder<Rpc::ListResults>(to.epoch, [service, above, upTo]() mutable {
          auto request = service.listRequest();
          refToWire(above, request.initAbove());
          request.setUpTo(upTo.value);
          return request;
        });
    return answered.then([above](auto&& answer) { return pageIn(answer, above.block); });
  });
}

kj::Promise<Outcome<FragmentSummary>> FragmentClient::summary(To to, FragmentRef above,
                                                              BlockId upTo) {
  using Result = Outcome<FragmentSummary>;
  return call<Result>(to.node, [this, to, above, upTo](Service service) {
    kj::Promise<capnp::Response<Rpc::SummaryResults>> answered =
        inOrder<Rpc::SummaryResults>(to.epoch, [service, above, upTo]() mutable {
          auto request = service.summaryRequest();
          refToWire(above, request.initAbove());
          request.setUpTo(upTo.value);
          return request;
        });
    return answered.then(
        [above](auto&& answer) -> Result {
          if (answer.getErr() != Errno::OK) return answer.getErr();
          if (answer.getUpTo() <= above.block.value) return Errno::IO;
          return FragmentSummary{fromWire(answer.getRanges()), BlockId(answer.getUpTo())};
        });
  });
}

kj::Promise<Errno> FragmentClient::confirm(To to, FragmentRef above, BlockId upTo,
                                           FragmentRanges ranges) {
  return call<Errno>(to.node, [this, to, above, upTo, ranges = kj::mv(ranges)](Service service) {
    auto request = service.confirmRequest();
    keeper_.fillContext(request.initAt(), to.epoch);
    refToWire(above, request.initAbove());
    request.setUpTo(upTo.value);
    toWire(ranges, request.initRanges(ranges.size()));
    return request.send().then([](auto&&) { return Errno::OK; });
  });
}

kj::Promise<Errno> FragmentClient::put(To to, FragmentLabel label, Bytes data, FragmentRoom room) {
  return call<Errno>(to.node, [this, to, label = kj::mv(label), data, room](Service service) {
    return kj::Promise<Errno>(upload(kj::mv(service), to, label, data, room));
  });
}

Task<Errno> FragmentClient::upload(Service service, To to, FragmentLabel label, Bytes data,
                                   FragmentRoom room) {
  auto opened = co_await service.uploadRequest().send();
  auto target = opened.getUpload();
  for (size_t at = 0; at < data.size(); at += kWriteBytesMax) {
    auto request = target.appendRequest();
    shareData<Rpc::Upload::AppendParams::Builder>(
        request, data.slice(at, std::min(at + kWriteBytesMax, data.size())));
    co_await request.send();
    heard_[to.node] = {env_.clock.bootMs()};
  }
  auto finished = inOrder<Rpc::Upload::FinishResults>(to.epoch, [&target, &label, room]() {
    auto request = target.finishRequest();
    request.setManifest(labelToWire(label.manifest.encode()));
    request.setPosition(label.position);
    request.setSealed(label.sealedIn != 0);
    request.setRoom(room);
    return request;
  });
  co_return co_await errorIn(kj::mv(finished));
}

kj::Promise<Errno> FragmentClient::seal(To to, FragmentRef ref, bool sealed) {
  return call<Errno>(to.node, [this, to, ref, sealed](Service service) {
    return errorIn(inOrder<Rpc::SealResults>(to.epoch, [service, ref, sealed]() mutable {
      auto request = service.sealRequest();
      refToWire(ref, request.initRef());
      request.setSealed(sealed);
      return request;
    }));
  });
}

kj::Promise<Errno> FragmentClient::remove(To to, std::vector<FragmentRef> refs) {
  return call<Errno>(to.node, [this, to, refs = kj::mv(refs)](Service service) {
    return errorIn(inOrder<Rpc::RemoveResults>(to.epoch, [service, refs]() mutable {
      auto request = service.removeRequest();
      auto list = request.initRefs(refs.size());
      for (uint32_t i = 0; i < list.size(); ++i) refToWire(refs[i], list[i]);
      return request;
    }));
  });
}

kj::Promise<Errno> FragmentClient::syncChain(To to, ChainId chain) {
  return call<Errno>(to.node, [this, to, chain](Service service) {
    auto request = service.syncChainRequest();
    keeper_.fillContext(request.initAt(), to.epoch);
    request.setChain(chain.value);
    return request.send().then([](auto&& answer) { return answer.getErr(); });
  });
}

void FragmentClient::suspect(BlockId block) {
  const auto* chain = keeper_.view().chain(block.chain());
  if (chain == nullptr) return;
  auto told = call<Errno>(chain->head().orDefault(NodeId()), [this, block](Service service) {
    auto request = service.suspectRequest();
    keeper_.fillContext(request.initAt(), 0);
    request.setBlock(block.value);
    return request.send().then([](auto&&) { return Errno::OK; });
  });
  tasks_.add(told.ignoreResult());
}

}  // namespace dfs
