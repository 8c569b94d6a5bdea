#include "fuse-client/remote/update_sender.h"

#include <algorithm>

namespace dfs {
namespace {

UpdateSender::Reply replyOf(schema::Written::Reader written) {
  UpdateSender::Reply reply{written.getErr(), {}, written.getRoomy(), written.getSynced()};
  for (auto member : written.getStamps()) {
    reply.members.push_back({NodeId(member.getNode()), member.getSince(), member.getServedFrom()});
  }
  std::sort(reply.members.begin(), reply.members.end());
  return reply;
}

}  // namespace

UpdateSender::UpdateSender(Session& session, StoreCalls& calls, const RequestWindow& window)
    : session_(session),
      calls_(calls),
      window_(window),
      batches_(
          kWriteBytesMax, [this](const std::vector<NodeId>&, Attempt& one) { return sendOne(one); },
          [this](const std::vector<NodeId>&, std::vector<Attempt*> all) {
            return sendBatch(kj::mv(all));
          }) {}

void UpdateSender::fill(schema::Write::Builder write, const Attempt& one) {
  calls_.fillContext(write.initAt(), one.epoch);
  toWire(*one.update, one.sums, RequestId{session_.id().value, one.sequence}, window_.oldest(),
         UpdateHop::TO_HEAD, write.initUpdate());
}

kj::Promise<UpdateSender::Reply> UpdateSender::sendOne(Attempt& one) {
  if (!one.update->isPlain()) {
    return sendBatch({&one}).then([](std::vector<Reply>&& each) {
      return each.empty() ? Reply{Errno::IO, {}} : kj::mv(each[0]);
    });
  }
  ++calls_.counts().calls;
  auto request = one.head.writeRequest();
  fill(request, one);
  return request.send().then([](auto&& written) { return replyOf(written); });
}

kj::Promise<std::vector<UpdateSender::Reply>> UpdateSender::sendBatch(std::vector<Attempt*> all) {
  ++calls_.counts().calls;
  auto call = [&](auto request) -> kj::Promise<std::vector<Reply>> {
    auto writes = request.initWrites(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < all.size(); ++i) fill(writes[i], *all[i]);
    return request.send().then([](auto&& answers) {
      std::vector<Reply> each;
      for (auto written : answers.getWritten()) each.push_back(replyOf(written));
      return each;
    });
  };
  bool plain = std::ranges::all_of(all, [](Attempt* one) { return one->update->isPlain(); });
  return plain ? call(all[0]->head.writeSmallRequest()) : call(all[0]->head.updateRequest());
}

kj::Promise<UpdateSender::Reply> UpdateSender::send(const ChainInfo& chain,
                                                    const BlockUpdate& update,
                                                    kj::ArrayPtr<const uint64_t> sums,
                                                    uint64_t sequence, bool isFirstTry) {
  auto id = update.block.chain();
  auto node = KJ_ASSERT_NONNULL(chain.head());
  bool bulk = update.data.size() > kControlBytesMax;
  bool isBatched = isFirstTry && !bulk;  // what has failed once makes no others wait
  auto bytes = update.data.size() + update.spans.size() * (sizeof(BlockSpan) + sizeof(uint64_t));
  auto dispatch = [this, isBatched, bytes, path = chain.pathFrom(node),
                   one = Attempt{nullptr, chain.epoch, &update, sums, sequence}](
                      schema::StorageDaemon::Client client) mutable {
    one.head = kj::mv(client);
    return isBatched ? batches_.submit(path, kj::mv(one), bytes) : sendOne(one);
  };
  auto call = calls_.doors().storage(node, bulk).then(kj::mv(dispatch));
  auto gone = [](kj::StringPtr why) {
    return [why]() -> kj::Promise<Reply> { return KJ_EXCEPTION(DISCONNECTED, why); };
  };
  auto moved =
      session_.epochAfter(id, chain.epoch, session_.era()).then(gone("the chain was reconfigured"));
  kj::Promise<void> silence = calls_.doors().watchSilence(node, bulk);
  return call.exclusiveJoin(kj::mv(moved)).exclusiveJoin(silence.then(gone("unreachable")));
}

}  // namespace dfs
