#include "common/net/rpc_network.h"

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"
#include "common/net/finish_filter.h"
#include "common/net/outgoing_message.h"

#include <deque>

namespace dfs {
namespace {

constexpr size_t kMessageBytesMax = kFrameBytesMax - kFrameSegmentsMax * sizeof(uint32_t);
constexpr size_t kDeferredFinishesMax = 32;

class SendQueue {
  // Writes messages one at a time, and keeps each until it is written. A deferred one waits, in its place, for the next that is not.
 public:
  explicit SendQueue(capnp::MessageStream& stream) : stream_(stream) {}

  void add(kj::Own<capnp::MessageBuilder> message, bool mayDefer) {
    if (failure_ != nullptr) return;
    waiting_.push_back(kj::mv(message));
    if (!mayDefer || waiting_.size() > kDeferredFinishesMax) flush();
  }

  Task<void> end() {
    flush();
    while (writing_) co_await emptied_.next();
    KJ_IF_MAYBE(e, failure_) kj::throwFatalException(kj::cp(*e));
    co_await stream_.end();
  }

 private:
  void flush() {
    if (!std::exchange(writing_, true)) writer_ = writeAll();
  }

  Task<void> writeAll() {
    try {
      for (; !waiting_.empty(); waiting_.pop_front()) {
        co_await stream_.writeMessage(*waiting_.front());
      }
    } catch (const kj::Exception& e) {
      failure_ = kj::cp(e);
      waiting_.clear();
    }
    writing_ = false;
    emptied_.wake();
  }

  capnp::MessageStream& stream_;
  std::deque<kj::Own<capnp::MessageBuilder>> waiting_;
  bool writing_ = false;  // the first of them; otherwise all are deferred
  kj::Maybe<kj::Exception> failure_;
  Signal emptied_;
  kj::Promise<void> writer_ = nullptr;  // goes before the messages, which a thread may be reading
};

class MessageToSend final : public capnp::OutgoingRpcMessage, public kj::Refcounted {
 public:
  MessageToSend(SendQueue& queue, FinishFilter& finishes, unsigned firstSegmentWords)
      : queue_(queue), finishes_(finishes), message_(firstSegmentWords) {}

  capnp::AnyPointer::Builder getBody() override { return message_.getRoot<capnp::AnyPointer>(); }
  size_t sizeInWords() override { return message_.sizeInWords(); }
  void send() override {
    size_t bytes = sizeInWords() * sizeof(capnp::word);
    KJ_REQUIRE(bytes < kMessageBytesMax, "a message is larger than a frame may be", bytes);
    bool mayDefer = finishes_.mayDefer(getBody().asReader().getAs<capnp::rpc::Message>());
    queue_.add(kj::attachRef(message_, kj::addRef(*this)), mayDefer);
  }

 private:
  SendQueue& queue_;
  FinishFilter& finishes_;
  OutgoingMessage message_;
};

class ReceivedMessage final : public capnp::IncomingRpcMessage {
 public:
  explicit ReceivedMessage(kj::Own<capnp::MessageReader> reader) : reader_(kj::mv(reader)) {}

  capnp::AnyPointer::Reader getBody() override { return reader_->getRoot<capnp::AnyPointer>(); }
  size_t sizeInWords() override { return reader_->sizeInWords(); }

 private:
  kj::Own<capnp::MessageReader> reader_;
};

class FramedNetwork final : public RpcNetwork, private RpcNetwork::Connection {
  using Side = capnp::rpc::twoparty::Side;
  using VatId = capnp::rpc::twoparty::VatId;
  using Link = RpcNetwork::Connection;
  using Received = kj::Maybe<kj::Own<capnp::IncomingRpcMessage>>;

 public:
  FramedNetwork(kj::Own<capnp::MessageStream> stream, Side side)
      : stream_(kj::mv(stream)), queue_(*stream_), acceptable_(side == Side::SERVER) {
    peer_.initRoot<VatId>().setSide(side == Side::SERVER ? Side::CLIENT : Side::SERVER);
  }

  kj::Promise<void> onDisconnect() override { return disconnected_.addBranch(); }
  kj::Maybe<kj::Own<Link>> connect(VatId::Reader id) override {
    if (id.getSide() != getPeerVatId().getSide()) return nullptr;
    return link();
  }
  kj::Promise<kj::Own<Link>> accept() override {
    if (!std::exchange(acceptable_, false)) return kj::NEVER_DONE;
    return link();
  }

 private:
  kj::Own<Link> link() {
    ++links_;
    auto release = kj::defer([this]() {
      if (--links_ == 0) released_.fulfiller->fulfill();
    });
    return kj::attachRef<Link>(*this, kj::mv(release));
  }

  VatId::Reader getPeerVatId() override { return peer_.getRoot<VatId>(); }
  kj::Own<capnp::OutgoingRpcMessage> newOutgoingMessage(unsigned firstSegmentWords) override {
    return kj::refcounted<MessageToSend>(queue_, finishes_, firstSegmentWords);
  }
  kj::Promise<Received> receiveIncomingMessage() override {
    // In a later turn, so that the previous message takes effect first.
    return kj::evalLater([this]() { return stream_->tryReadMessage(nullptr, {}, nullptr); })
        .then([this](kj::Maybe<capnp::MessageReaderAndFds>&& message) -> Received {
          KJ_IF_MAYBE(read, message) {
            finishes_.received(read->reader->getRoot<capnp::rpc::Message>());
            return Received(kj::heap<ReceivedMessage>(kj::mv(read->reader)));
          }
          return nullptr;
        });
  }
  kj::Promise<void> shutdown() override { return queue_.end(); }

  kj::Own<capnp::MessageStream> stream_;
  SendQueue queue_;
  FinishFilter finishes_;
  bool acceptable_;
  size_t links_ = 0;
  capnp::MallocMessageBuilder peer_{4};
  kj::PromiseFulfillerPair<void> released_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> disconnected_ = released_.promise.fork();
};

}  // namespace

kj::Own<RpcNetwork> newRpcNetwork(kj::Own<capnp::MessageStream> framed,
                                  capnp::rpc::twoparty::Side side) {
  return kj::heap<FramedNetwork>(kj::mv(framed), side);
}

}  // namespace dfs
