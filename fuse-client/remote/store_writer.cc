#include "fuse-client/remote/store_writer.h"

#include "common/base/checksum.h"
#include "common/cluster/versions.h"
#include "common/net/outgoing_message.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr uint32_t kDiskErrorsMax = 20;

kj::Array<uint64_t> sumsOfSpans(const BlockChange& change) {
  if (change.spans.size() == 1) return unitSums(change.spans[0].offset, change.data);
  kj::Vector<uint64_t> sums;
  size_t at = 0;
  for (auto span : change.spans) {
    sums.addAll(unitSums(span.offset, change.data.slice(at, at + span.bytes)));
    at += span.bytes;
  }
  return sums.releaseAsArray();
}

void fillSpan(schema::Span::Builder to, BlockSpan span) {
  to.setOffset(span.offset);
  to.setBytes(span.bytes);
}

}  // namespace

StoreWriter::StoreWriter(Env& env, Session& session, StoreCalls& calls, StoreRoom& room)
    : env_(env),
      session_(session),
      calls_(calls),
      room_(room),
      small_(
          kWriteBytesMax,
          [this](const std::vector<NodeId>&, Writing& one) { return sendWrite(one); },
          [this](const std::vector<NodeId>&, std::vector<Writing*> all) {
            return sendSmall(kj::mv(all));
          }) {}

bool StoreWriter::sharesUnits() const {
  return supports(session_.view().format, Feature::SHARED_UNITS);
}

void StoreWriter::fill(schema::Write::Builder write, const Writing& one) {
  calls_.fillAt(write.initAt(), one.epoch);
  auto update = write.initUpdate();
  const auto& change = one.update->change;
  update.setBlock(one.update->block.value);
  shareData(update, change.data);
  auto list = update.initSums(static_cast<uint32_t>(one.sums.size()));
  for (uint32_t i = 0; i < one.sums.size(); ++i) list.set(i, one.sums[i]);
  toWire(RequestId{session_.id().value, one.sequence}, update.initRequest());
  update.setWindowFrom(window_.oldest());
  update.setClearFrom(one.update->clearFrom);
  update.setValidEnd(one.update->validEnd);
  update.setSync(one.update->sync);
  update.setPunch(change.punch);
  update.setBase(one.update->base.value);
  if (change.hole.bytes != 0) fillSpan(update.initHole(), change.hole);
  if (change.allocate.bytes != 0) fillSpan(update.initAllocate(), change.allocate);
  if (change.spans.size() == 1) {
    update.setOffset(change.spans[0].offset);
  } else if (!change.spans.empty()) {
    auto spans = update.initSpans(static_cast<uint32_t>(change.spans.size()));
    for (uint32_t i = 0; i < spans.size(); ++i) fillSpan(spans[i], change.spans[i]);
  }
}

StoreWriter::WriteAnswer StoreWriter::answerOf(schema::Written::Reader written) {
  WriteAnswer answer{written.getErr(), {}, written.getRoomy(), written.getSynced()};
  for (auto member : written.getStamps()) {
    answer.members.push_back({NodeId(member.getNode()), member.getSince(), member.getServedFrom()});
  }
  std::sort(answer.members.begin(), answer.members.end());
  return answer;
}

kj::Promise<StoreWriter::WriteAnswer> StoreWriter::sendWrite(Writing& one) {
  if (!one.update->isPlain()) {
    return sendSmall({&one}).then(
        [](std::vector<WriteAnswer>&& each) {
          return each.empty() ? WriteAnswer{Errno::IO, {}} : kj::mv(each[0]);
        },
        [this, chain = one.update->block.chain(), epoch = one.epoch](kj::Exception&& e) {
          if (e.getType() != kj::Exception::Type::UNIMPLEMENTED) kj::throwFatalException(kj::mv(e));
          plainOnly_[chain] = epoch;
          return WriteAnswer{Errno::NOT_SUP, {}};
        });
  }
  ++calls_.counts().calls;
  auto request = one.head.writeRequest();
  fill(request, one);
  return request.send().then([](auto&& written) { return answerOf(written); });
}

kj::Promise<std::vector<StoreWriter::WriteAnswer>> StoreWriter::sendSmall(
    std::vector<Writing*> all) {
  ++calls_.counts().calls;
  auto send = [&](auto request) -> kj::Promise<std::vector<WriteAnswer>> {
    auto writes = request.initWrites(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < all.size(); ++i) fill(writes[i], *all[i]);
    return request.send().then([](auto&& answers) {
      std::vector<WriteAnswer> each;
      for (auto written : answers.getWritten()) each.push_back(answerOf(written));
      return each;
    });
  };
  bool plain = std::ranges::all_of(all, [](Writing* one) { return one->update->isPlain(); });
  return plain ? send(all[0]->head.writeSmallRequest()) : send(all[0]->head.updateRequest());
}

kj::Promise<StoreWriter::WriteAnswer> StoreWriter::tryWrite(const ChainInfo& chain, Writing one,
                                                            bool isFirstTry) {
  auto id = one.update->block.chain();
  auto older = plainOnly_.find(id);
  if (older != plainOnly_.end() && older->second == chain.epoch && !one.update->isPlain())
    return WriteAnswer{Errno::NOT_SUP, {}};
  auto node = KJ_ASSERT_NONNULL(chain.head());
  const auto& change = one.update->change;
  bool bulk = change.data.size() > kControlBytesMax;
  bool together = isFirstTry && !bulk;  // what has failed once makes no others wait
  auto bytes = change.data.size() + change.spans.size() * (sizeof(BlockSpan) + sizeof(uint64_t));
  auto send = [this, together, bytes, path = chain.pathFrom(node),
               writing = kj::mv(one)](schema::StorageDaemon::Client client) mutable {
    writing.head = kj::mv(client);
    return together ? small_.ask(path, kj::mv(writing), bytes) : sendWrite(writing);
  };
  auto call = calls_.doors().storage(node, bulk).then(kj::mv(send));
  auto gone = [](kj::StringPtr why) {
    return [why]() -> kj::Promise<WriteAnswer> { return KJ_EXCEPTION(DISCONNECTED, why); };
  };
  auto moved =
      session_.epochAfter(id, chain.epoch, session_.era()).then(gone("the chain was reconfigured"));
  kj::Promise<void> silence = calls_.doors().watchSilence(node, bulk);
  return call.exclusiveJoin(kj::mv(moved)).exclusiveJoin(silence.then(gone("unreachable")));
}

Task<Outcome<Written>> StoreWriter::write(BlockUpdate update) {
  auto block = update.block;
  auto era = session_.era();
  while (era == numberingEra_ && !window_.isOpen()) co_await window_.opens();
  if (era != session_.era()) co_return Errno::IO;
  if (numberingEra_ != era) {
    numberingEra_ = era;
    window_.beginAnew();
  }
  auto sequence = window_.take();
  KJ_DEFER(if (era == numberingEra_) window_.answered(sequence));
  auto sums = sumsOfSpans(update.change);
  uint32_t diskErrors = 0;
  bool isFirstTry = true;
  Backoff backoff(env_, 20, 1000);
  ChainWaits::Wait waiting(session_.chainWaits(), block.chain(), env_.clock.bootMs());

  for (;;) {
    co_await session_.viewAtLeast(session_.sessionView());
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    auto chain = session_.view().chain(block.chain());
    auto head = chain == nullptr ? kj::Maybe<NodeId>(nullptr) : chain->head();
    if (head == nullptr) {
      co_await session_.viewAfter(viewSeen);
      continue;
    }
    auto node = KJ_ASSERT_NONNULL(head);
    auto epoch = chain->epoch;
    auto sent = tryWrite(*chain, {nullptr, epoch, &update, sums, sequence},
                         std::exchange(isFirstTry, false));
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
        calls_.counts().bytesWritten += update.change.data.size();
        WriteStamp stamp{block.chain(), epoch, kj::mv(answer.members)};
        room_.noteRoom(stamp, answer.roomy);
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
