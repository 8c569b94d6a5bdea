#include "fuse-client/remote/store_writer.h"

#include "common/base/checksum.h"

namespace dfs {
namespace {

constexpr uint32_t kDiskErrorsMax = 20;

kj::Array<uint64_t> sumsOfSpans(const BlockUpdate& update) {
  if (update.spans.size() == 1) return unitSums(update.spans[0].offset, update.data);
  kj::Vector<uint64_t> sums;
  size_t at = 0;
  for (auto span : update.spans) {
    sums.addAll(unitSums(span.offset, update.data.slice(at, at + span.bytes)));
    at += span.bytes;
  }
  return sums.releaseAsArray();
}

}  // namespace

StoreWriter::StoreWriter(Env& env, Session& session, StoreCalls& calls, StoreRoom& room)
    : env_(env), session_(session), calls_(calls), room_(room), sender_(session, calls, window_) {}

Task<Outcome<Written>> StoreWriter::write(BlockUpdate update,
                                          std::optional<StoragePolicy> newUnder) {
  auto block = update.block;
  auto era = session_.era();
  uint64_t sequence = 0;
  auto leaveWindow = [&]() {
    if (sequence != 0 && era == numberingEra_) window_.answered(sequence);
    sequence = 0;
  };
  KJ_DEFER(leaveWindow());
  auto sums = sumsOfSpans(update);
  uint32_t diskErrors = 0;
  bool isFirstTry = true;
  Backoff backoff(env_, 20, 1000);
  ChainWaits::Wait waiting(session_.chainWaits(), block.chain(), env_.clock.bootMs());

  for (;;) {
    while (sequence == 0 && era == numberingEra_ && !window_.isOpen()) co_await window_.opens();
    if (era != session_.era()) co_return Errno::IO;
    if (numberingEra_ != era) {
      numberingEra_ = era;
      window_.beginAnew();
    }
    if (sequence == 0) sequence = window_.take();
    co_await session_.viewAtLeast(session_.sessionView());
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    auto chain = session_.view().chain(block.chain());
    auto head = chain == nullptr ? kj::Maybe<NodeId>(nullptr) : chain->head();
    if (head == nullptr) {
      if (newUnder && session_.pools().isAvoidable(block.chain(), *newUnder))
        co_return Errno::AGAIN;
      // Otherwise the window would close on the writes to all other chains.
      leaveWindow();
      co_await session_.viewAfter(viewSeen);
      continue;
    }
    auto node = KJ_ASSERT_NONNULL(head);
    auto epoch = chain->epoch;
    auto sent = sender_.send(*chain, update, sums, sequence, std::exchange(isFirstTry, false));
    auto tried = co_await attempt(kj::mv(sent));
    if (era != session_.era()) co_return Errno::IO;
    KJ_IF_MAYBE(failure, tried.failure) {
      if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
      if (session_.view().version == viewSeen) {
        co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
      }
      continue;
    }
    auto& answer = KJ_ASSERT_NONNULL(tried.value);
    switch (answer.err) {
      case Errno::OK: {
        calls_.counts().bytesWritten += update.data.size();
        WriteStamp stamp{block.chain(), epoch, kj::mv(answer.members)};
        room_.noteHeadroom(stamp, answer.hasHeadroom);
        co_return Written{kj::mv(stamp), answer.synced};
      }
      case Errno::WRONG_EPOCH:
      case Errno::NOT_LIVE:
        co_await calls_.recover(answer.err, viewSeen);
        break;
      case Errno::OVERLOADED:
      case Errno::AGAIN:
        co_await backoff.wait();
        break;
      case Errno::NO_SPACE:
        room_.noteFull(block.chain());
        co_return Errno::NO_SPACE;
      case Errno::NO_BLOCK:
      case Errno::NOT_SUP:
        co_return answer.err;
      case Errno::ACCESS:
        co_return Errno::IO;  // a restricted session has lost the lease
      default:
        // A disk that fails takes its daemon out of the chain; the next view says so.
        KJ_LOG(WARNING, "a write was refused", block, node, nameOf(answer.err));
        if (++diskErrors >= kDiskErrorsMax) co_return Errno::IO;
        co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
    }
  }
}

}  // namespace dfs
