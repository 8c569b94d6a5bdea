// Method: RPC over a pipe in memory, whose client end counts its writes.

#include "common/net/finish_filter.h"

#include "common/net/outgoing_message.h"
#include "common/net/rpc_network.h"
#include "common/net/wire.h"
#include "rpc-schema/group.capnp.h"
#include "rpc-schema/storage.capnp.h"

#include <capnp/schema.h>
#include <gtest/gtest.h>
#include <kj/async-io.h>

#include <cstring>

namespace dfs {
namespace {

class WriteCounter final : public kj::AsyncIoStream {
 public:
  WriteCounter(kj::Own<kj::AsyncIoStream> inner, size_t& writes)
      : inner_(kj::mv(inner)), writes_(writes) {}

  kj::Promise<size_t> tryRead(void* into, size_t minBytes, size_t maxBytes) override {
    return inner_->tryRead(into, minBytes, maxBytes);
  }
  kj::Promise<void> write(const void* bytes, size_t size) override {
    ++writes_;
    return inner_->write(bytes, size);
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    ++writes_;
    return inner_->write(pieces);
  }
  kj::Promise<void> whenWriteDisconnected() override { return kj::NEVER_DONE; }
  void shutdownWrite() override { inner_->shutdownWrite(); }

 private:
  kj::Own<kj::AsyncIoStream> inner_;
  size_t& writes_;
};

struct LiveObjects {
  auto track() {
    ++count;
    return kj::defer([this]() { --count; });
  }
  int count = 0;
};

class TrackedStore final : public schema::StorageDaemon::Server {
 public:
  explicit TrackedStore(LiveObjects& live) : live_(live) {}

 private:
  kj::Promise<void> read(ReadContext context) override {
    auto data = sharedBytes(kSharedBytesMin);
    memset(data.begin(), 1, data.size());
    moveData(context.getResults(), data.attach(live_.track()));
    return kj::READY_NOW;
  }
  kj::Promise<void> write(WriteContext) override { return kj::READY_NOW; }
  kj::Promise<void> sync(SyncContext) override { return kj::NEVER_DONE; }

  LiveObjects& live_;
};

class TrackedDoor final : public schema::StoreDoor::Server {
 public:
  explicit TrackedDoor(LiveObjects& live) : live_(live) {}

 private:
  kj::Promise<void> storage(StorageContext context) override {
    context.getResults().setStorage(kj::heap<TrackedStore>(live_).attach(live_.track()));
    return kj::READY_NOW;
  }

  LiveObjects& live_;
};

struct CountedRpc {
  using Side = capnp::rpc::twoparty::Side;
  using Rpc = capnp::RpcSystem<capnp::rpc::twoparty::VatId>;

  CountedRpc() {
    capnp::MallocMessageBuilder id;
    door = client.bootstrap(id.initRoot<capnp::rpc::twoparty::VatId>()).castAs<schema::StoreDoor>();
    store = door.storageRequest().send().wait(scope).getStorage();
    scope.poll();
    writes = 0;
  }

  kj::EventLoop loop;
  kj::WaitScope scope{loop};
  size_t writes = 0;
  LiveObjects live;
  kj::TwoWayPipe pipe = kj::newTwoWayPipe();
  kj::Own<RpcNetwork> near = newRpcNetwork(
      newFramedStream(kj::heap<WriteCounter>(kj::mv(pipe.ends[0]), writes)), Side::CLIENT);
  kj::Own<RpcNetwork> far = newRpcNetwork(newFramedStream(kj::mv(pipe.ends[1])), Side::SERVER);
  Rpc client = capnp::makeRpcClient(*near);
  Rpc server = capnp::makeRpcServer(*far, kj::heap<TrackedDoor>(live));
  schema::StoreDoor::Client door = nullptr;
  schema::StorageDaemon::Client store = nullptr;
};

TEST(FinishFilter, ACallCostsOneWriteAndLeavesNoDataAtTheServer) {
  CountedRpc rpc;
  for (size_t calls = 1; calls <= 100; ++calls) {
    EXPECT_EQ(rpc.store.readRequest().send().wait(rpc.scope).getData().size(), kSharedBytesMin);
    rpc.scope.poll();
    ASSERT_EQ(rpc.writes, calls);
    ASSERT_EQ(rpc.live.count, 1);
  }
}

TEST(FinishFilter, CapabilitiesAreReleasedAtOnce) {
  CountedRpc rpc;
  rpc.store.writeRequest().send().wait(rpc.scope);
  {
    auto answer = rpc.door.storageRequest().send().wait(rpc.scope);
    EXPECT_EQ(rpc.live.count, 2);
  }
  rpc.scope.poll();
  EXPECT_EQ(rpc.live.count, 1);
}

TEST(FinishFilter, ACancellationGoesAtOnce) {
  CountedRpc rpc;
  rpc.store.writeRequest().send().wait(rpc.scope);
  rpc.writes = 0;
  {
    auto pending = rpc.store.syncRequest().send();
    rpc.scope.poll();
    EXPECT_EQ(rpc.writes, 1U);
  }
  rpc.scope.poll();
  EXPECT_EQ(rpc.writes, 2U);
}

TEST(FinishFilter, OnlyARaftMessageThatAllowsItIsAnsweredLater) {
  for (bool allows : {false, true}) {
    for (bool fails : {false, true}) {
      capnp::MallocMessageBuilder callMessage, returnMessage;
      auto call = callMessage.initRoot<capnp::rpc::Message>();
      call.initCall().setInterfaceId(capnp::typeId<schema::RaftPeer>());
      call.getCall().setMethodId(
          capnp::Schema::from<schema::RaftPeer>().getMethodByName("send").getOrdinal());
      call.getCall()
          .initParams()
          .getContent()
          .initAs<schema::RaftPeer::SendParams>()
          .setAnswerLater(allows);
      auto answer = returnMessage.initRoot<capnp::rpc::Message>();
      answer.initReturn().initResults();
      if (fails) answer.getReturn().initException();
      FinishFilter filter;
      filter.received(call);
      EXPECT_EQ(filter.mayDefer(answer), allows && !fails);
      EXPECT_FALSE(filter.mayDefer(answer));
    }
  }
}

TEST(FinishFilter, AReturnThatCrossedItsCancellationSaysNothingOfTheNextCall) {
  capnp::MallocMessageBuilder callMessage, returnMessage, finishMessage;
  auto call = callMessage.initRoot<capnp::rpc::Message>();
  auto answer = returnMessage.initRoot<capnp::rpc::Message>();
  auto finish = finishMessage.initRoot<capnp::rpc::Message>();
  call.initCall();
  answer.initReturn().initResults();
  finish.initFinish();
  FinishFilter filter;
  for (int round = 0; round < 2; ++round) {
    EXPECT_FALSE(filter.mayDefer(call));
    EXPECT_FALSE(filter.mayDefer(finish));
    filter.received(answer);
  }
  EXPECT_FALSE(filter.mayDefer(call));
  filter.received(answer);
  EXPECT_TRUE(filter.mayDefer(finish));
}

#if CAPNP_VERSION < 1000000  // later versions agree with each other to send none
TEST(FinishFilter, OnlyAFewAreDeferred) {
  CountedRpc rpc;
  kj::Vector<capnp::Response<schema::Written>> answers;
  for (int i = 0; i < 1100; ++i) answers.add(rpc.store.writeRequest().send().wait(rpc.scope));
  rpc.scope.poll();
  rpc.writes = 0;
  for (size_t finished = 1; finished <= 99; ++finished) {
    { auto dropped = kj::mv(answers[finished]); }
    rpc.scope.poll();
    ASSERT_EQ(rpc.writes, finished / 33);
  }
  answers.removeLast();  // its id is beyond those that are tracked
  rpc.scope.poll();
  EXPECT_EQ(rpc.writes, 4U);
}
#endif

}  // namespace
}  // namespace dfs
