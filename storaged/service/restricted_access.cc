#include "storaged/service/restricted_access.h"

#include "common/base/limits.h"

namespace dfs {
namespace {

void clearUnitsFrom(capnp::Data::Builder bits, uint64_t bytes) {
  for (auto unit = (bytes + kUnitBytes - 1) / kUnitBytes; unit / 8 < bits.size(); ++unit)
    bits[unit / 8] &= ~(1 << unit % 8);
}

uint64_t sessionOfAll(capnp::List<schema::Write>::Reader writes) {
  // 0 if they differ.
  auto session = writes[0].getAt().getSession();
  for (auto write : writes) {
    if (write.getAt().getSession() != session) return 0;
  }
  return session;
}

std::vector<BlockRights::Need> needsOfAll(capnp::List<schema::Write>::Reader writes) {
  std::vector<BlockRights::Need> needs;
  for (auto write : writes) {
    auto update = write.getUpdate();
    needs.push_back({BlockId(update.getBlock()), 0, true});
    if (update.getBase() != 0) needs.push_back({BlockId(update.getBase()), update.getClearFrom()});
  }
  return needs;
}

}  // namespace

kj::Promise<void> RestrictedAccess::guarded(uint64_t session, std::vector<BlockRights::Need> needs,
                                            kj::Function<kj::Promise<void>()> call,
                                            kj::Function<void(Errno)> refuse) {
  // The work belongs to Calls and may outlive the connection, so it keeps this object alive.
  return calls_->run([&]() {
    return rights_.require({machine_, SessionId(session)}, kj::mv(needs))
        .then(
            [call = kj::mv(call), refuse = kj::mv(refuse)](Errno err) mutable -> kj::Promise<void> {
              if (err == Errno::OK) return call();
              refuse(err);
              return kj::READY_NOW;
            })
        .attach(thisCap());
  });
}

kj::Promise<void> RestrictedAccess::read(ReadContext context) {
  auto params = context.getParams();
  bool isMap = params.getMap();
  // A map is told as far as the caller's row goes. The rest may belong to a file outside.
  uint64_t validEnd = params.getValidEnd();
  uint64_t end = isMap ? validEnd : uint64_t(params.getOffset()) + params.getBytes();
  return guarded(
      params.getAt().getSession(), {{BlockId(params.getBlock()), std::max<uint64_t>(end, 1)}},
      [this, context, isMap, validEnd]() -> kj::Promise<void> {
        if (!isMap) return inner_.read(context);
        return inner_.read(context).then([context, validEnd]() mutable {
          clearUnitsFrom(context.getResults().getFilled(), validEnd);
        });
      },
      [context](Errno err) mutable {
        context.getResults().setErr(err == Errno::ACCESS ? Errno::NO_BLOCK : err);
      });
}

kj::Promise<void> RestrictedAccess::write(WriteContext context) {
  auto params = context.getParams();
  return guarded(
      params.getAt().getSession(), {{BlockId(params.getUpdate().getBlock()), 0, true}},
      [this, context]() { return inner_.write(context); },
      [context](Errno err) mutable { context.getResults().setErr(err); });
}

kj::Promise<void> RestrictedAccess::sync(SyncContext context) {
  // It needs nothing of any block, but the session must be this machine's.
  return guarded(
      context.getParams().getAt().getSession(), {BlockRights::Need()},
      [this, context]() { return inner_.sync(context); },
      [context](Errno err) mutable { context.getResults().setErr(err); });
}

kj::Promise<void> RestrictedAccess::readSmall(ReadSmallContext context) {
  // An empty answer refuses them all, and the client reads each by itself.
  auto blocks = context.getParams().getBlocks();
  if (blocks.size() > kBlocksPerQuestionMax) return kj::READY_NOW;
  std::vector<BlockRights::Need> needs;
  for (auto one : blocks) needs.push_back({BlockId(one.getBlock()), std::max(one.getBytes(), 1u)});
  return guarded(
      context.getParams().getAt().getSession(), kj::mv(needs),
      [this, context]() { return inner_.readSmall(context); }, [](Errno) {});
}

kj::Promise<void> RestrictedAccess::checksums(ChecksumsContext context) {
  auto ranges = context.getParams().getRanges();
  if (ranges.size() > kChecksumRangesMax) return kj::READY_NOW;
  std::vector<BlockRights::Need> needs;
  for (auto range : ranges) {
    auto end = uint64_t{range.getOffset()} + range.getBytes();
    needs.push_back({BlockId(range.getBlock()), std::max<uint64_t>(end, 1)});
  }
  return guarded(
      context.getParams().getAt().getSession(), kj::mv(needs),
      [this, context]() { return inner_.checksums(context); }, [](Errno) {});
}

kj::Promise<void> RestrictedAccess::writeSmall(WriteSmallContext context) {
  static_assert(kBlockWindow <= kBlocksPerQuestionMax);
  auto writes = context.getParams().getWrites();
  if (writes.size() == 0 || writes.size() > kBlocksPerQuestionMax) return kj::READY_NOW;
  auto refuse = [context, count = writes.size()](Errno) mutable {
    // The client repeats each by write(), which says why.
    for (auto written : context.getResults().initWritten(count)) written.setErr(Errno::AGAIN);
  };
  return guarded(
      sessionOfAll(writes), needsOfAll(writes),
      [this, context]() { return inner_.writeSmall(context); }, kj::mv(refuse));
}

kj::Promise<void> RestrictedAccess::update(UpdateContext context) {
  auto writes = context.getParams().getWrites();
  if (writes.size() == 0 || writes.size() > kBlocksPerQuestionMax) return kj::READY_NOW;
  auto refuse = [context, writes](Errno err) mutable {
    // Of several, the client repeats each alone. A base that is denied looks like an absent one.
    if (writes.size() > 1) err = Errno::AGAIN;
    if (err == Errno::ACCESS && writes[0].getUpdate().getBase() != 0) err = Errno::NOT_SUP;
    for (auto written : context.getResults().initWritten(writes.size())) written.setErr(err);
  };
  return guarded(
      sessionOfAll(writes), needsOfAll(writes),
      [this, context]() { return inner_.update(context); }, kj::mv(refuse));
}

}  // namespace dfs
