#include "storaged/service/block_access.h"

#include "common/base/checksum.h"
#include "common/base/limits.h"
#include "common/net/outgoing_message.h"
#include "storaged/service/block_checksums.h"

#include <algorithm>

namespace dfs {
namespace {

using ReadContext =
    capnp::CallContext<schema::StorageDaemon::ReadParams, schema::StorageDaemon::ReadResults>;
using WriteContext = capnp::CallContext<schema::Write, schema::Written>;
using ReadSmallContext = capnp::CallContext<schema::StorageDaemon::ReadSmallParams,
                                            schema::StorageDaemon::ReadSmallResults>;
using SyncContext =
    capnp::CallContext<schema::StorageDaemon::SyncParams, schema::StorageDaemon::SyncResults>;

class RequestTimer {
  // Adds its own lifetime to `times`. Only the wall clock resolves microseconds within one turn of
  // the loop; the monotonic clock bounds the error if the wall clock is set meanwhile.
 public:
  RequestTimer(Clock& clock, RequestTimes& times)
      : clock_(clock), times_(times), beganMs_(clock.bootMs()), beganUs_(wallUs()) {}
  KJ_DISALLOW_COPY(RequestTimer);
  ~RequestTimer() {
    auto boundUs = static_cast<int64_t>(clock_.bootMs() - beganMs_ + 1) * 1000;
    times_.requests += 1;
    times_.totalUs += std::max<int64_t>(0, std::min(wallUs() - beganUs_, boundUs));
  }

 private:
  int64_t wallUs() {
    auto now = clock_.wallTime();
    return now.sec * 1'000'000 + now.nsec / 1000;
  }

  Clock& clock_;
  RequestTimes& times_;
  const uint64_t beganMs_;
  const int64_t beganUs_;
};

Errno checkRead(schema::StorageDaemon::ReadParams::Reader p) {
  if (p.getBytes() == 0 || p.getBytes() > kReadBytesMax) return Errno::INVAL;
  if (p.getOffset() > kBlockBytes - p.getBytes()) return Errno::INVAL;
  return BlockId(p.getBlock()).chain() ? Errno::OK : Errno::INVAL;
}

Errno checkWrite(const RequestContext& sender, Payload& p) {
  // The cheap refusals, in one place.
  if (!sender.session) return Errno::NOT_LIVE;
  if (p.request.client != sender.session.value || p.request.sequence == 0) return Errno::INVAL;
  return p.windowFrom > p.request.sequence ? Errno::INVAL : p.verify();
}

kj::Exception noLongerEntitled() {
  return KJ_EXCEPTION(DISCONNECTED, "this daemon may have been replaced meanwhile: ask again");
}

void fillStamps(AccessParts& parts, const ChainInfo& chain, schema::Written::Builder results) {
  // A serving member has every committed byte, whatever way it came to it; its `since` is what it
  // registered with. If it has restarted meanwhile, its answer to a sync shows another one (Y3).
  auto stamps = results.initStamps(static_cast<uint32_t>(chain.servingCount()));
  uint32_t i = 0;
  for (auto& m : chain.members) {
    if (m.state != MemberState::SERVING) continue;
    auto stamp = stamps[i++];
    stamp.setNode(static_cast<uint32_t>(m.node.value));
    stamp.setServedFrom(m.servedFrom);
    auto node = parts.keeper.view().node(m.node);
    uint64_t since = node == nullptr ? 0 : node->since;
    stamp.setSince(m.node == parts.keeper.self() ? parts.store.since() : since);
  }
}

Task<WriteAnswer> writeAdmitted(AccessParts* parts, RequestContext sender,
                                kj::Own<Payload> payload) {
  auto block = payload->block;
  auto refusal = co_await parts->keeper.caughtUp(sender);
  if (refusal == Errno::OK) refusal = parts->keeper.admitsHead(sender, block.chain());
  if (refusal != Errno::OK) co_return WriteAnswer{refusal, 0};
  ++parts->counts.updatesSeen;
  for (;;) {
    auto answer = co_await parts->replication.head.write(sender, kj::addRef(*payload));
    if (answer.detour != WriteDetour::RESTORE_REPLICAS) co_return answer;
    // To the head, the next try is like a late copy of the request (C6).
    auto at = parts->store.find(block).orDefault(StoredBlock()).at;
    refusal = co_await parts->cold.converter.restore(block, at, kBlockBytes,
                                                     BlockConverter::Losses::ACCEPTED);
    if (refusal != Errno::OK && refusal != Errno::STALE) co_return WriteAnswer{refusal, 0};
  }
}

bool mayTell(AccessParts& parts, schema::Write::Reader write, WriteAnswer answer) {
  // It is done here. Whether that still means anything is asked at the reply (C4); if not, the client
  // asks the chain as it is now, and is recognised there.
  bool entitled = parts.keeper.mayServe() && parts.keeper.serves(BlockId(write.getUpdate().getBlock()).chain());
  if (answer.err != Errno::OK || entitled) return true;
  ++parts.counts.outcomesUnknown;
  return false;
}

void answerWrite(AccessParts& parts, schema::Write::Reader write, WriteAnswer answer,
                 schema::Written::Builder results) {
  results.setErr(answer.detour == WriteDetour::PLAIN_WRITES ? Errno::NOT_SUP : answer.err);
  if (answer.err != Errno::OK) {
    ++parts.counts.refused;
    return;
  }
  BlockId block(write.getUpdate().getBlock());
  auto chain = block.chain();
  ++parts.counts.writes;
  parts.counts.writeBytes += write.getUpdate().getData().size();
  results.setVersion(answer.version);
  results.setSynced(answer.synced);
  parts.counts.syncs += answer.synced;
  results.setRoomy(parts.replication.reservations.hasHeadroom(chain, write.getAt().getEpoch()));
  fillStamps(parts, *parts.keeper.view().chain(chain), results);
}

Task<void> writeOne(AccessParts* parts, WriteContext context) {
  // By value: `context` keeps the params, and so the bytes, alive across every wait.
  RequestTimer timer(parts->env.clock, parts->counts.writeTimes);
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  auto payload =
      kj::refcounted<Payload>(params.getUpdate(), UpdateFields::PLAIN, kj::heap(context));
  WriteAnswer answer{checkWrite(sender, *payload), 0};
  kj::Own<Admission::Room> room;
  if (answer.err == Errno::OK) {
    room = co_await parts->admission.reserve(payload->data.size());
    answer = co_await writeAdmitted(parts, sender, kj::mv(payload));
  }
  if (!mayTell(*parts, params, answer)) kj::throwFatalException(noLongerEntitled());
  answerWrite(*parts, params, answer, context.getResults(capnp::MessageSize{64, 0}));
}

template <typename Context>
Task<void> writeAll(AccessParts* parts, Context context, UpdateFields fields) {
  RequestTimer timer(parts->env.clock, parts->counts.writeTimes);
  auto writes = context.getParams().getWrites();
  uint64_t bytes = 0, spans = 0;
  for (auto write : writes) {
    bytes += write.getUpdate().getData().size();
    spans += kj::max(write.getUpdate().getSpans().size(), 1U);
  }
  if (writes.size() > kBlockWindow || bytes > kWriteBytesMax) {
    ++parts->counts.refused;
    co_return;
  }
  // For all at once, until all are answered: as long as their message lies here.
  // However short, a span may take a unit of memory and disk.
  auto weight = std::clamp<uint64_t>(spans * kUnitBytes, bytes, kAdmissionBytesMax);
  auto room = co_await parts->admission.reserve(weight);
  auto works = kj::heapArrayBuilder<kj::Promise<WriteAnswer>>(writes.size());
  for (auto write : writes) {
    auto sender = fromWire(write.getAt());
    auto payload = kj::refcounted<Payload>(write.getUpdate(), fields, kj::heap(context));
    auto refusal = checkWrite(sender, *payload);
    if (refusal != Errno::OK) {
      works.add(WriteAnswer{refusal, 0});
      continue;
    }
    kj::Promise<WriteAnswer> work = writeAdmitted(parts, sender, kj::mv(payload));
    works.add(work.catch_([](kj::Exception&&) { return WriteAnswer{Errno::AGAIN, 0}; }));
  }
  auto answers = co_await kj::joinPromises(works.finish());
  auto results = context.getResults(capnp::MessageSize{uint64_t(writes.size()) * 32 + 32, 0});
  auto written = results.initWritten(writes.size());
  for (uint32_t i = 0; i < writes.size(); ++i) {
    if (!mayTell(*parts, writes[i], answers[i])) answers[i].err = Errno::AGAIN;
    answerWrite(*parts, writes[i], answers[i], written[i]);
  }
}

kj::Promise<Outcome<BlockContents>> readHere(AccessParts* parts,
                                             schema::StorageDaemon::ReadParams::Reader p) {
  BlockId block(p.getBlock());
  if (!p.getMap()) return parts->store.readAny(block, p.getOffset(), p.getBytes());
  auto bits = parts->store.filled(block);
  if (!bits.ok()) return Outcome<BlockContents>(bits.err());
  // Missing bytes are no hole: a program that skips holes must get their error.
  auto length = parts->store.find(block).orDefault(StoredBlock()).length;
  auto unit = length < p.getValidEnd() ? length / kUnitBytes : unitsTouched(0, length);
  for (; unit < kUnitsPerBlock; ++unit) (*bits)[unit / 8] |= 1 << unit % 8;
  return Outcome<BlockContents>(BlockContents(BlockPiece{kj::mv(*bits), nullptr}));
}

void tellLostUnits(const BadBlocks::Bad* bad, schema::StorageDaemon::ReadResults::Builder results) {
  if (bad == nullptr || !bad->lost || !bad->triedMs) return;
  results.setLost(toBitmap(bad->left));
}

void foundCorrupt(AccessParts& parts, BlockId block) {
  ++parts.counts.corrupt;
  KJ_LOG(ERROR, "a block does not match its checksums", block);
  parts.bad.found(block);
}

Task<Outcome<BlockPiece>> readCold(AccessParts* parts, BlockId block, BlockSpan span,
                                   kj::Own<UpdateLocks::Lock> lock) {
  auto manifest = manifestOf(parts->store, block).value();
  lock = nullptr;  // no update waits for a stripe
  auto piece = co_await parts->cold.reader.read(manifest, span);
  if (piece.err() != Errno::CORRUPT) co_return kj::mv(piece);
  if (parts->store.digest(block) != manifest.id()) co_return Errno::AGAIN;
  ++parts->counts.corrupt;
  parts->cold.client.suspect(block);
  co_return Errno::CORRUPT;
}

void refuseRead(AccessParts& parts, ReadContext context, Errno refusal) {
  ++parts.counts.refused;
  context.getResults(capnp::MessageSize{16, 0}).setErr(refusal);
}

Task<void> readOne(AccessParts* parts, ReadContext context) {
  RequestTimer timer(parts->env.clock, parts->counts.readTimes);
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  BlockId block(params.getBlock());
  auto refusal = checkRead(params);
  if (refusal == Errno::OK) refusal = co_await parts->keeper.caughtUp(sender);
  if (refusal == Errno::OK) refusal = parts->keeper.admits(sender, block.chain());
  if (refusal != Errno::OK) co_return refuseRead(*parts, context, refusal);
  // Behind an update of this block, if there is one, until it is committed (C9).
  auto lock = co_await parts->locks.forRead(block);
  bool foreign = false;
  if (params.getMap() || parts->store.unsynced(block)) co_await parts->store.prefetch(block);
  if (parts->store.unsynced(block)) {
    KJ_IF_MAYBE(stored, parts->store.find(block)) {
      foreign = stored->request.client != sender.session.value;
    }
  }
  // What one session has seen of another's work is on disk.
  if (foreign) refusal = co_await parts->store.sync();
  if (awaitsManifest(parts->keeper, parts->store, block)) refusal = Errno::AGAIN;
  Outcome<BlockContents> contents = BlockContents();
  if (refusal == Errno::OK) {
    contents = co_await readHere(parts, params);
    refusal = contents.err();
  }
  if (refusal == Errno::CORRUPT) foundCorrupt(*parts, block);
  Outcome<BlockPiece> piece = BlockPiece();
  if (refusal == Errno::OK && std::holds_alternative<BlockPiece>(*contents)) {
    piece = std::get<BlockPiece>(kj::mv(*contents));
  } else if (refusal == Errno::OK) {
    BlockSpan span{params.getOffset(), params.getBytes()};
    piece = co_await readCold(parts, block, span, kj::mv(lock));
    refusal = piece.err();
  }
  // Asked at the reply: this member may have been replaced meanwhile.
  auto now = parts->keeper.admits(sender, block.chain());
  if (now != Errno::OK) refusal = now;
  if (refusal != Errno::OK) co_return refuseRead(*parts, context, refusal);
  auto& bytes = *piece;
  ++parts->counts.reads;
  parts->counts.readBytes += bytes.data.size();
  auto results = context.getResults(
      capnp::MessageSize{copiedWords(bytes.data.size()) + bytes.sums.size() + 32, 0});
  if (params.getMap()) {
    results.setFilled(bytes.data);
    tellLostUnits(parts->bad.stillBad(block), results);
  } else {
    moveData(results, kj::mv(bytes.data));
  }
  results.setSums(bytes.sums.asPtr());
}

Task<Outcome<BlockPiece>> readSmallOne(AccessParts* parts, RequestContext sender,
                                       schema::StorageDaemon::Wanted::Reader wanted) {
  // References into the call's params, which readSmallAll() keeps.
  BlockId block(wanted.getBlock());
  sender.epoch = wanted.getEpoch();
  auto refusal = parts->keeper.admits(sender, block.chain());
  if (refusal != Errno::OK) co_return refusal;
  if (parts->locks.updated(block) || parts->store.unsynced(block)) co_return Errno::AGAIN;
  auto lock = co_await parts->locks.forRead(block);
  auto contents = co_await parts->store.readAny(block, 0, wanted.getBytes());
  if (contents.err() == Errno::CORRUPT) foundCorrupt(*parts, block);
  bool cold = contents.ok() && std::holds_alternative<ColdBlock>(*contents);
  if (cold || awaitsManifest(parts->keeper, parts->store, block)) co_return Errno::AGAIN;
  refusal = parts->keeper.admits(sender, block.chain());
  if (refusal == Errno::OK) refusal = contents.err();
  if (refusal != Errno::OK) co_return refusal;
  co_return std::get<BlockPiece>(kj::mv(*contents));
}

Task<void> readSmallAll(AccessParts* parts, ReadSmallContext context) {
  RequestTimer timer(parts->env.clock, parts->counts.readTimes);
  auto params = context.getParams();
  auto sender = fromWire(params.getAt());
  auto blocks = params.getBlocks();
  uint64_t bytes = 0;
  for (auto wanted : blocks) {
    bool good = wanted.getBytes() > 0 && wanted.getBytes() <= kReadBytesMax && BlockId(wanted.getBlock()).chain();
    bytes += good ? wanted.getBytes() : kReadBytesMax + 1;
  }
  auto refusal = co_await parts->keeper.caughtUp(sender);
  if (bytes > kReadBytesMax || refusal != Errno::OK) {
    ++parts->counts.refused;
    co_return;
  }
  auto reads = kj::heapArrayBuilder<kj::Promise<Outcome<BlockPiece>>>(blocks.size());
  for (auto wanted : blocks) reads.add(readSmallOne(parts, sender, wanted));
  auto pieces = co_await kj::joinPromises(reads.finish());
  auto results = context.getResults(capnp::MessageSize{bytes / 8 + blocks.size() * 32 + 32, 0});
  auto all = results.initContents(blocks.size());
  for (uint32_t i = 0; i < pieces.size(); ++i) {
    all[i].setErr(pieces[i].err());
    if (!pieces[i].ok()) continue;
    auto& piece = *pieces[i];
    all[i].setData(piece.data);
    all[i].setSums(piece.sums.asPtr());
    ++parts->counts.reads;
    parts->counts.readBytes += piece.data.size();
  }
}

Errno checkChains(AccessParts& parts, RequestContext sender,
                  capnp::List<schema::StorageDaemon::ChainAt>::Reader chains) {
  for (auto c : chains) {
    sender.epoch = c.getEpoch();
    auto refusal = parts.keeper.admits(sender, ChainId(c.getChain()));
    if (refusal != Errno::OK) return refusal;
  }
  return Errno::OK;
}

Task<void> syncOne(AccessParts* parts, SyncContext context) {
  auto params = context.getParams();
  auto results = context.getResults();
  auto sender = fromWire(params.getAt());
  auto chains = params.getChains();
  auto err = co_await parts->keeper.caughtUp(sender);
  if (err == Errno::OK) err = checkChains(*parts, sender, chains);
  if (err == Errno::OK) err = co_await parts->store.sync();
  if (err == Errno::OK) err = checkChains(*parts, sender, chains);
  results.setErr(err);
  if (err != Errno::OK) {
    ++parts->counts.refused;
    co_return;
  }
  ++parts->counts.syncs;
  results.setSince(parts->store.since());
  auto served = results.initServedFrom(chains.size());
  for (uint32_t i = 0; i < chains.size(); ++i) {
    for (auto& m : parts->keeper.view().chain(ChainId(chains[i].getChain()))->members) {
      if (m.node == parts->keeper.self()) served.set(i, m.servedFrom);
    }
  }
}

}  // namespace

kj::Promise<void> BlockAccess::write(WriteContext context) {
  return calls_->run(writeOne, &parts_, context);
}

kj::Promise<void> BlockAccess::read(ReadContext context) {
  return calls_->run(readOne, &parts_, context);
}

kj::Promise<void> BlockAccess::writeSmall(WriteSmallContext context) {
  return calls_->run(writeAll<WriteSmallContext>, &parts_, context, UpdateFields::PLAIN);
}

kj::Promise<void> BlockAccess::update(UpdateContext context) {
  return calls_->run(writeAll<UpdateContext>, &parts_, context, UpdateFields::ALL);
}

kj::Promise<void> BlockAccess::readSmall(ReadSmallContext context) {
  return calls_->run(readSmallAll, &parts_, context);
}

kj::Promise<void> BlockAccess::checksums(ChecksumsContext context) {
  return calls_->run(answerChecksums, &parts_, context);
}

kj::Promise<void> BlockAccess::sync(SyncContext context) {
  return calls_->run(syncOne, &parts_, context);
}

}  // namespace dfs
