#include "fuse-client/remote/storage_client.h"

#include "common/cluster/versions.h"
#include "common/net/outgoing_message.h"
#include "common/net/trust.h"

#include <algorithm>
#include <list>

namespace dfs {
namespace {

constexpr uint64_t kReadPatienceMs = 2'000;  // then another copy is tried
constexpr uint32_t kSmallBytes = 64u << 10;  // up to here the control connection takes it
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

bool covered(const WriteStamp& write, const SyncStamps& sync) {
  // Where `since` changes servedFrom begins anew, before that daemon may answer: so one that has every
  // write since that epoch took part in this one, or was brought up from one that had it (Y6), even
  // if it lost its own copy in between.
  auto found = sync.find(write.chain);
  if (found == sync.end()) return false;
  for (auto& now : found->second) {
    if (now.servedFrom <= write.epoch) return true;
  }
  return false;
}

struct StorageClient::SyncOne {
  Errno err = Errno::IO;
  uint64_t since = 0;
  std::map<ChainId, uint64_t> servedFrom;
};

struct StorageClient::SyncBatch {
  // What one call to a daemon will ask; whoever comes while a call is under way joins the next.
  std::map<ChainId, uint64_t> chains;
  std::vector<kj::Own<kj::PromiseFulfiller<SharedSync>>> waiters;
};

StorageClient::StorageClient(Env& env, Session& session)
    : env_(env),
      session_(session),
      doors_(env, session),
      small_(kWriteBytesMax, [this](const std::vector<NodeId>&, Writing& one) { return sendWrite(one); },
             [this](const std::vector<NodeId>&, std::vector<Writing*> all) { return sendSmall(kj::mv(all)); }),
      tasks_(*this) {}

StorageClient::~StorageClient() noexcept(false) {}

void StorageClient::fillAt(schema::At::Builder at, uint64_t epoch) {
  at.setView(session_.view().version);
  at.setSession(session_.id().value);
  at.setEpoch(epoch);
  at.setCluster(session_.cluster().low);
}

Task<void> StorageClient::recover(Errno err, uint64_t viewSeen) {
  if (err == Errno::NOT_LIVE) co_await session_.renewal();
  // The newer view, or a while: the daemon may be the one that is behind.
  auto pause = env_.clock.timer().afterDelay(100 * kj::MILLISECONDS);
  co_await pause.exclusiveJoin(session_.viewAfter(viewSeen));
}

// --- reading ---

kj::Promise<Outcome<kj::Array<kj::byte>>> StorageClient::read(BlockId block, uint32_t offset,
                                                              uint32_t bytes, uint64_t viewMin) {
  return readLoop({block, offset, bytes}, viewMin);
}

kj::Promise<Outcome<kj::Array<kj::byte>>> StorageClient::filled(BlockId block, uint32_t validEnd,
                                                                uint64_t viewMin) {
  return readLoop({block, 0, kUnitsPerBlock / 8, true, validEnd}, viewMin);
}

kj::Promise<Outcome<kj::Array<kj::byte>>> StorageClient::lostUnits(BlockId block,
                                                                   uint64_t viewMin) {
  return readLoop({block, 0, kUnitsPerBlock / 8, true, 0, true}, viewMin);
}

std::vector<NodeId> StorageClient::readOrder(const ChainInfo& chain, Reading what) {
  // The nearest first; among equals, blocks spread over the members.
  auto& view = session_.view();
  auto* trust = env_.network.trust();
  locality_.update(view, trust == nullptr ? MachineId() : trust->self());
  std::vector<NodeId> order;
  for (auto& member : chain.members) {
    if (member.state == MemberState::SERVING && view.node(member.node) != nullptr)
      order.push_back(member.node);
  }
  uint64_t hash = what.block.value * 0x9E3779B97F4A7C15u >> 32;
  if (!order.empty()) std::rotate(order.begin(), order.begin() + hash % order.size(), order.end());
  std::ranges::stable_sort(order, {},
                           [&](NodeId id) { return locality_.distance(*view.node(id)); });
  KJ_IF_MAYBE(slow, latency_.demoteSlow(order, env_.clock.bootMs())) {
    kj::Promise<Outcome<kj::Array<kj::byte>>> probe = readFrom(*slow, what, chain.epoch, kReadPatienceMs);
    tasks_.add(attempt(kj::mv(probe)).ignoreResult());
  }
  return order;
}

Task<Outcome<kj::Array<kj::byte>>> StorageClient::readFrom(NodeId node, Reading what,
                                                           uint64_t epoch, uint64_t timeoutMs) {
  bool bulk = what.bytes > kSmallBytes;
  auto beganMs = env_.clock.bootMs();
  KJ_DEFER(latency_.record(node, beganMs, env_.clock.bootMs()));
  ++counts_.calls;
  auto client = co_await withTimeout(env_, timeoutMs, doors_.storage(node, bulk));
  auto request = client.readRequest();
  fillAt(request.initAt(), epoch);
  request.setBlock(what.block.value);
  request.setOffset(what.offset);
  request.setBytes(what.bytes);
  request.setMap(what.map);
  request.setValidEnd(what.validEnd);
  kj::Promise<capnp::Response<schema::StorageDaemon::ReadResults>> sent = request.send();
  auto silence =
      doors_.watchSilence(node, bulk)
          .
          operator kj::Promise<void>()
          .then([]() -> kj::Promise<capnp::Response<schema::StorageDaemon::ReadResults>> {
            return kj::NEVER_DONE;
          });
  auto answered = sent.exclusiveJoin(kj::mv(silence));
  auto answer = co_await withTimeout(env_, timeoutMs, kj::mv(answered));
  auto err = answer.getErr();
  if (err != Errno::OK) co_return err;
  if (what.lost) co_return kj::heapArray<kj::byte>(answer.getLost());
  if (what.map) {
    if (answer.hasFilled()) co_return kj::heapArray<kj::byte>(answer.getFilled());
    auto all = kj::heapArray<kj::byte>(what.bytes);
    memset(all.begin(), 0xff, all.size());
    co_return kj::mv(all);
  }
  auto data = answer.getData();
  if (data.size() > what.bytes) co_return Errno::CORRUPT;
  if (data.size() > 0 && !sumsMatch(what.offset, data, answer.getSums())) co_return Errno::CORRUPT;
  counts_.bytesRead += data.size();
  // Keeping the message delays its Finish, which costs a small read more than the copy.
  if (data.size() <= kSmallBytes) co_return kj::heapArray<kj::byte>(data);
  co_return kj::arrayPtr(const_cast<kj::byte*>(data.begin()), data.size()).attach(kj::mv(answer));
}

Task<Outcome<kj::Array<kj::byte>>> StorageClient::readLoop(Reading what, uint64_t viewMin) {
  auto block = what.block;
  Backoff backoff(env_, 20, 1000);
  auto era = session_.era();
  uint64_t patienceMs = kReadPatienceMs;
  uint32_t badPasses = 0;
  ChainWaits::Wait waiting(session_.chainWaits(), block.chain(), env_.clock.bootMs());
  for (;;) {
    auto viewWanted = kj::max(viewMin, session_.sessionView());
    co_await session_.viewAtLeast(viewWanted);
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    auto chain = session_.view().chain(block.chain());
    std::vector<NodeId> order;
    uint64_t epoch = 0;
    if (chain != nullptr) {
      order = readOrder(*chain, what);
      epoch = chain->epoch;
    }
    size_t absent = 0, bad = 0;
    Errno moved = Errno::OK;
    for (auto node : order) {
      auto tried = co_await attempt(
          kj::Promise<Outcome<kj::Array<kj::byte>>>(readFrom(node, what, epoch, patienceMs)));
      if (era != session_.era()) co_return Errno::IO;
      KJ_IF_MAYBE(failure, tried.failure) {
        if (!mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
        continue;
      }
      auto& outcome = KJ_ASSERT_NONNULL(tried.value);
      if (outcome.ok()) co_return kj::mv(outcome);
      if (outcome.err() == Errno::NO_BLOCK) {
        ++absent;
      } else if (outcome.err() == Errno::CORRUPT || outcome.err() == Errno::IO) {
        KJ_LOG(WARNING, "a replica of a block cannot be read; trying another", block, node,
               nameOf(outcome.err()));
        ++bad;
      } else if (outcome.err() == Errno::WRONG_EPOCH || outcome.err() == Errno::NOT_LIVE) {
        moved = outcome.err();
        break;
      } else if (outcome.err() == Errno::INVAL || outcome.err() == Errno::WRONG_CLUSTER) {
        co_return Errno::IO;
      }
    }
    if (moved != Errno::OK) {
      co_await recover(moved, viewSeen);
      continue;
    }
    if (!order.empty() && absent == order.size()) co_return Errno::NO_BLOCK;
    if (!order.empty() && absent + bad == order.size() && ++badPasses >= 3) co_return Errno::IO;
    patienceMs = kj::min(patienceMs * 2, uint64_t(60'000));
    co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
  }
}

struct StorageClient::SmallRead {
  std::vector<SmallBlock> blocks;
  kj::Array<kj::Array<kj::byte>> contents;
};

kj::Promise<kj::Array<kj::Array<kj::byte>>> StorageClient::readSmall(std::vector<SmallBlock> blocks,
                                                                                  uint64_t viewMin) {
  return readSmallAll(kj::mv(blocks), viewMin);
}

Task<kj::Array<kj::Array<kj::byte>>> StorageClient::readSmallAll(std::vector<SmallBlock> blocks,
                                                                              uint64_t viewMin) {
  SmallRead all;
  all.blocks = kj::mv(blocks);
  all.contents = kj::heapArray<kj::Array<kj::byte>>(all.blocks.size());
  co_await session_.viewAtLeast(kj::max(viewMin, session_.sessionView()));
  std::map<NodeId, std::vector<size_t>> perNode;
  for (size_t i = 0; i < all.blocks.size(); ++i) {
    auto block = all.blocks[i].block;
    auto chain = session_.view().chain(block.chain());
    if (chain == nullptr) continue;
    auto order = readOrder(*chain, {block, 0, all.blocks[i].bytes});
    if (!order.empty()) perNode[order[0]].push_back(i);
  }
  auto calls = kj::heapArrayBuilder<kj::Promise<void>>(perNode.size());
  for (auto& [node, which] : perNode) {
    kj::Promise<void> call = readSmallFrom(node, all, kj::mv(which));
    calls.add(call.catch_([](kj::Exception&&) {}));  // what lacks is asked for when it is wanted
  }
  co_await kj::joinPromises(calls.finish());
  co_return kj::mv(all.contents);
}

Task<void> StorageClient::readSmallFrom(NodeId node, SmallRead& all, std::vector<size_t> which) {
  // A reference: readSmallAll() awaits this.
  auto beganMs = env_.clock.bootMs();
  KJ_DEFER(latency_.record(node, beganMs, env_.clock.bootMs()));
  ++counts_.calls;
  auto client = co_await withTimeout(env_, kReadPatienceMs, doors_.storage(node, true));
  auto request = client.readSmallRequest();
  fillAt(request.initAt(), 0);
  auto wanted = request.initBlocks(static_cast<uint32_t>(which.size()));
  for (uint32_t i = 0; i < which.size(); ++i) {
    auto& one = all.blocks[which[i]];
    wanted[i].setBlock(one.block.value);
    wanted[i].setBytes(one.bytes);
    auto chain = session_.view().chain(one.block.chain());
    wanted[i].setEpoch(chain == nullptr ? 0 : chain->epoch);
  }
  kj::Promise<capnp::Response<schema::StorageDaemon::ReadSmallResults>> sent = request.send();
  auto answer = co_await withTimeout(env_, kReadPatienceMs, kj::mv(sent));
  auto contents = answer.getContents();
  for (uint32_t i = 0; i < contents.size() && i < which.size(); ++i) {
    auto data = contents[i].getData();
    bool good = contents[i].getErr() == Errno::OK && data.size() == all.blocks[which[i]].bytes &&
                sumsMatch(0, data, contents[i].getSums());
    if (!good) continue;
    counts_.bytesRead += data.size();
    all.contents[which[i]] = kj::heapArray<kj::byte>(data);
  }
}

// --- writing ---

kj::Promise<Outcome<Written>> StorageClient::write(BlockUpdate update) {
  return writeLoop(kj::mv(update));
}

bool StorageClient::sharesUnits() const {
  return session_.view().format >= kNameStoreFormatOfSharedUnits;
}

void StorageClient::fill(schema::Write::Builder write, const Writing& one) {
  fillAt(write.initAt(), one.epoch);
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

StorageClient::WriteAnswer StorageClient::answerOf(schema::Written::Reader written) {
  WriteAnswer answer{written.getErr(), {}, written.getRoomy(), written.getSynced()};
  for (auto member : written.getStamps()) {
    answer.members.push_back({NodeId(member.getNode()), member.getSince(), member.getServedFrom()});
  }
  std::sort(answer.members.begin(), answer.members.end());
  return answer;
}

kj::Promise<StorageClient::WriteAnswer> StorageClient::sendWrite(Writing& one) {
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
  ++counts_.calls;
  auto request = one.head.writeRequest();
  fill(request, one);
  return request.send().then([](auto&& written) { return answerOf(written); });
}

kj::Promise<std::vector<StorageClient::WriteAnswer>> StorageClient::sendSmall(std::vector<Writing*> all) {
  ++counts_.calls;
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

kj::Promise<StorageClient::WriteAnswer> StorageClient::tryWrite(const ChainInfo& chain, Writing one,
                                                                bool isFirstTry) {
  auto id = one.update->block.chain();
  auto older = plainOnly_.find(id);
  if (older != plainOnly_.end() && older->second == chain.epoch && !one.update->isPlain())
    return WriteAnswer{Errno::NOT_SUP, {}};
  auto node = KJ_ASSERT_NONNULL(chain.head());
  const auto& change = one.update->change;
  bool bulk = change.data.size() > kSmallBytes;
  bool together = isFirstTry && !bulk;  // what has failed once makes no others wait
  auto bytes = change.data.size() + change.spans.size() * (sizeof(BlockSpan) + sizeof(uint64_t));
  auto send = [this, together, bytes, path = chain.pathFrom(node),
               writing = kj::mv(one)](schema::StorageDaemon::Client client) mutable {
    writing.head = kj::mv(client);
    return together ? small_.ask(path, kj::mv(writing), bytes) : sendWrite(writing);
  };
  auto call = doors_.storage(node, bulk).then(kj::mv(send));
  auto gone = [](kj::StringPtr why) {
    return [why]() -> kj::Promise<WriteAnswer> { return KJ_EXCEPTION(DISCONNECTED, why); };
  };
  auto moved =
      session_.epochAfter(id, chain.epoch, session_.era()).then(gone("the chain was reconfigured"));
  kj::Promise<void> silence = doors_.watchSilence(node, bulk);
  return call.exclusiveJoin(kj::mv(moved)).exclusiveJoin(silence.then(gone("unreachable")));
}

Task<Outcome<Written>> StorageClient::writeLoop(BlockUpdate update) {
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
        counts_.bytesWritten += update.change.data.size();
        WriteStamp stamp{block.chain(), epoch, kj::mv(answer.members)};
        noteRoom(stamp, answer.roomy);
        co_return Written{kj::mv(stamp), answer.synced};
      }
      case Errno::WRONG_EPOCH:
      case Errno::NOT_LIVE:
        co_await recover(answer.err, viewSeen);
        break;
      case Errno::OVERLOADED:
      case Errno::AGAIN:
        co_await backoff.wait();
        break;
      case Errno::NO_SPACE:
        noteFull(block.chain());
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

void StorageClient::noteRoom(const WriteStamp& stamp, bool roomy) {
  for (auto& member : stamp.members) {
    roomyUntilMs_[member.node] = roomy ? env_.clock.bootMs() + kRoomyForMs : 0;
  }
}

void StorageClient::noteFull(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr) return;
  for (auto& member : chain->members) roomyUntilMs_[member.node] = 0;
}

bool StorageClient::roomy(ChainId id) {
  auto chain = session_.view().chain(id);
  if (chain == nullptr || chain->servingCount() == 0) return false;
  for (auto& member : chain->members) {
    auto said = roomyUntilMs_.find(member.node);
    bool plenty = said != roomyUntilMs_.end() && said->second > env_.clock.bootMs();
    if (member.state == MemberState::SERVING && !plenty) return false;
  }
  return true;
}

bool StorageClient::roomyAnywhere() {
  bool any = false;
  for (auto& [node, until] : roomyUntilMs_) {
    if (until == 0) return false;
    any = any || until > env_.clock.bootMs();
  }
  return any;
}

// --- syncing ---

kj::Promise<Outcome<SyncStamps>> StorageClient::sync(std::vector<ChainId> chains) {
  return syncLoop(kj::mv(chains));
}

Task<Outcome<SyncStamps>> StorageClient::syncLoop(std::vector<ChainId> chains) {
  auto era = session_.era();
  std::set<ChainId> left(chains.begin(), chains.end());
  SyncStamps result;
  Backoff backoff(env_, 20, 1000);
  auto beganMs = env_.clock.bootMs();
  while (!left.empty()) {
    co_await session_.viewAtLeast(session_.sessionView());
    if (era != session_.era()) co_return Errno::IO;
    auto viewSeen = session_.view().version;
    std::map<NodeId, std::vector<std::pair<ChainId, uint64_t>>> perNode;
    std::map<ChainId, std::pair<uint64_t, size_t>> wanted;  // epoch, members that must answer
    for (auto id : left) {
      auto chain = session_.view().chain(id);
      if (chain == nullptr || chain->servingCount() == 0) continue;
      wanted[id] = {chain->epoch, chain->servingCount()};
      for (auto& member : chain->members) {
        if (member.state == MemberState::SERVING) {
          perNode[member.node].push_back({id, chain->epoch});
        }
      }
    }
    std::list<ChainWaits::Wait> waits;
    for (auto id : left) waits.emplace_back(session_.chainWaits(), id, beganMs);
    if (wanted.empty()) {
      co_await session_.viewAfter(viewSeen);
      continue;
    }
    struct Answers {
      std::map<ChainId, std::vector<BlockStamp>> stamps;
    };
    auto answers = kj::heap<Answers>();
    auto promises = kj::heapArrayBuilder<kj::Promise<void>>(perNode.size());
    for (auto& [node, list] : perNode) {
      promises.add(syncNode(node, list).then([&to = *answers, of = node, held = list](SharedSync one) {
        if (one->err != Errno::OK) return;
        for (auto& [chain, epoch] : held) {
          auto from = one->servedFrom.find(chain);
          if (from != one->servedFrom.end()) {
            to.stamps[chain].push_back({of, one->since, from->second});
          }
        }
      }));
    }
    auto all = kj::joinPromises(promises.finish());
    for (auto& [chain, at] : wanted) {
      all = all.exclusiveJoin(session_.epochAfter(chain, at.first, era));
    }
    auto failure = co_await attempt(kj::mv(all));
    if (era != session_.era()) co_return Errno::IO;
    KJ_IF_MAYBE(e, failure) {
      if (!mayRetry(*e)) kj::throwFatalException(kj::mv(*e));
    }
    for (auto& [chain, at] : wanted) {
      auto& got = answers->stamps[chain];
      if (got.size() != at.second) continue;
      result[chain] = kj::mv(got);
      left.erase(chain);
    }
    if (!left.empty() && session_.view().version == viewSeen) {
      co_await backoff.wait().exclusiveJoin(session_.viewAfter(viewSeen));
    }
  }
  co_return kj::mv(result);
}

kj::Promise<StorageClient::SharedSync> StorageClient::syncNode(
    NodeId node, std::vector<std::pair<ChainId, uint64_t>> chains) {
  auto& to = syncing_[node];
  if (to.next.get() == nullptr) to.next = kj::heap<SyncBatch>();
  for (auto& [chain, epoch] : chains) {
    auto& at = to.next->chains[chain];
    at = kj::max(at, epoch);
  }
  auto pair = kj::newPromiseAndFulfiller<SharedSync>();
  to.next->waiters.push_back(kj::mv(pair.fulfiller));
  if (!to.underWay) {
    to.underWay = true;
    tasks_.add(runSyncs(node, to));
  }
  return kj::mv(pair.promise);
}

Task<void> StorageClient::runSyncs(NodeId node, Syncing& syncing) {
  while (syncing.next.get() != nullptr) {
    auto batch = kj::mv(syncing.next);
    std::vector<kj::Own<kj::PromiseFulfiller<SharedSync>>> wanted;
    for (auto& waiter : batch->waiters) {
      if (waiter->isWaiting()) wanted.push_back(kj::mv(waiter));
    }
    if (wanted.empty()) continue;
    kj::Promise<SyncOne> call = syncCall(node, batch->chains);
    auto tried = co_await attempt(kj::mv(call));
    SharedSync answer;
    KJ_IF_MAYBE(one, tried.value) answer = std::make_shared<const SyncOne>(kj::mv(*one));
    for (auto& waiter : wanted) {
      if (answer != nullptr) waiter->fulfill(SharedSync(answer));
      KJ_IF_MAYBE(e, tried.failure) waiter->reject(kj::cp(*e));
    }
  }
  syncing.underWay = false;
}

Task<StorageClient::SyncOne> StorageClient::syncCall(NodeId node,
                                                     std::map<ChainId, uint64_t> chains) {
  auto silence =
      doors_.watchSilence(node, false)
          .
          operator kj::Promise<void>()
          .then([]() -> kj::Promise<schema::StorageDaemon::Client> { return kj::NEVER_DONE; });
  auto opened = doors_.storage(node, false).exclusiveJoin(kj::mv(silence));
  auto client = co_await kj::mv(opened);
  ++counts_.calls;
  auto request = client.syncRequest();
  fillAt(request.initAt(), 0);
  auto list = request.initChains(chains.size());
  uint32_t i = 0;
  for (auto& [chain, epoch] : chains) {
    list[i].setChain(static_cast<uint32_t>(chain.value));
    list[i].setEpoch(epoch);
    ++i;
  }
  using Answer = capnp::Response<schema::StorageDaemon::SyncResults>;
  kj::Promise<Answer> sent = request.send();
  auto silent = doors_.watchSilence(node, false)
                    .
                    operator kj::Promise<void>()
                    .then([]() -> kj::Promise<Answer> { return kj::NEVER_DONE; });
  auto answer = co_await sent.exclusiveJoin(kj::mv(silent));
  SyncOne one;
  one.err = answer.getErr();
  one.since = answer.getSince();
  auto from = answer.getServedFrom();
  if (one.err == Errno::OK && from.size() == chains.size()) {
    i = 0;
    for (auto& [chain, epoch] : chains) one.servedFrom[chain] = from[i++];
  }
  if (one.err == Errno::NOT_LIVE) co_await session_.renewal();
  co_return kj::mv(one);
}

std::string StorageClient::waitsFor() const {
  auto chain = session_.chainWaits().longest();
  return chain ? "chain " + std::to_string(chain.value) : "";
}

void StorageClient::taskFailed(kj::Exception&& exception) {
  KJ_LOG(ERROR, "work with the storage daemons failed", exception);
}

}  // namespace dfs
