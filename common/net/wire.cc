#include "common/net/wire.h"

#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/checksum.h"

#include <capnp/rpc-twoparty.h>
#include <capnp/serialize.h>
#include <kj/debug.h>
#include <kj/vector.h>

#include <cstring>
#include <deque>
#include <vector>

namespace dfs {
namespace {

constexpr uint32_t kMagic = 0x31534644;  // "DFS1"
constexpr uint16_t kProtocol = 1;
constexpr size_t kSpareBuffersMax = 4;         // of one connection, for the frames to come
constexpr size_t kSmallFrameBytes = 16 << 10;  // smaller ones get memory of their own
constexpr size_t kGatheredEach = 8 << 10;      // messages up to here are written together
constexpr size_t kGatheredMax = 64 << 10;      // then they wait for the peer
constexpr size_t kAheadBytes = 4096;           // read at once, so that a small frame costs one call

struct Header {
  // Little-endian, as on every machine that we run on.
  uint32_t magic;
  uint16_t protocol;
  uint16_t segments;
  uint32_t bytes;     // of all that follows
  uint32_t reserved;  // 0
  uint64_t sum;
};
static_assert(sizeof(Header) == 24);

size_t tableBytes(size_t segments) {
  return (segments * sizeof(uint32_t) + 7) / 8 * 8;
}

uint64_t headerSum(const Header& h) {
  return checksum(Bytes(reinterpret_cast<const kj::byte*>(&h), offsetof(Header, sum)));
}

capnp::ReaderOptions readerOptions() {
  capnp::ReaderOptions options;
  // Bounds what a stranger's frame can unfold to. Each call of a getter counts all that it gives, so a full frame must be
  // readable many times over.
  options.traversalLimitInWords = 64 * kFrameBytesMax / sizeof(capnp::word);
  options.nestingLimit = 64;
  return options;
}

class BufferPool final : public kj::Refcounted {
  // Memory of large frames, used again: fresh memory is faulted in page by page, which costs more
  // than the copy. Small frames get none of it: a small request may wait for long, and would hold
  // the memory of a large one.
 public:
  kj::Array<capnp::word> take(size_t words) {
    if (words * sizeof(capnp::word) < kSmallFrameBytes) return kj::heapArray<capnp::word>(words);
    for (auto& spare : spares_) {
      if (spare.size() >= words && spare.size() / 4 <= words) {
        auto taken = kj::mv(spare);
        if (&spare != &spares_.back()) spare = kj::mv(spares_.back());
        spares_.removeLast();
        return taken;
      }
    }
    return kj::heapArray<capnp::word>(words);
  }
  void give(kj::Array<capnp::word> buffer) {
    if (spares_.size() < kSpareBuffersMax) spares_.add(kj::mv(buffer));
  }

 private:
  kj::Vector<kj::Array<capnp::word>> spares_;
};

class FrameReader final : public capnp::MessageReader {
  // A message that lies in one buffer.
 public:
  FrameReader(kj::Own<BufferPool> pool, kj::Array<capnp::word> buffer,
              kj::Array<kj::ArrayPtr<const capnp::word>> segments)
      : MessageReader(readerOptions()),
        pool_(kj::mv(pool)),
        buffer_(kj::mv(buffer)),
        segments_(kj::mv(segments)) {}
  ~FrameReader() noexcept(false) {
    if (buffer_.size() * sizeof(capnp::word) >= kSmallFrameBytes) pool_->give(kj::mv(buffer_));
  }
  kj::ArrayPtr<const capnp::word> getSegment(unsigned id) override {
    return id < segments_.size() ? segments_[id] : kj::ArrayPtr<const capnp::word>();
  }

 private:
  kj::Own<BufferPool> pool_;
  kj::Array<capnp::word> buffer_;
  kj::Array<kj::ArrayPtr<const capnp::word>> segments_;
};

class FramedStream final : public capnp::MessageStream {
 public:
  FramedStream(kj::Own<kj::AsyncIoStream> stream, uint64_t bytesMax)
      : stream_(kj::mv(stream)), pool_(kj::refcounted<BufferPool>()), bytesLeft_(bytesMax) {}

  using MessageStream::tryReadMessage;
  using MessageStream::writeMessage;
  using MessageStream::writeMessages;

  kj::Promise<kj::Maybe<capnp::MessageReaderAndFds>> tryReadMessage(
      kj::ArrayPtr<kj::AutoCloseFd>, capnp::ReaderOptions, kj::ArrayPtr<capnp::word>) override {
    return readFrame();
  }

  kj::Promise<void> writeMessage(
      kj::ArrayPtr<const int> fds,
      kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) override {
    KJ_REQUIRE(fds.size() == 0, "descriptors do not cross connections");
    size_t words = 0;
    for (auto& s : segments) words += s.size();
    if (words * sizeof(capnp::word) <= kGatheredEach) return gather(segments);
    return send(kj::arrayPtr(&segments, 1));
  }

  kj::Promise<void> writeMessages(
      kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override {
    return send(messages);
  }

  kj::Maybe<int> getSendBufferSize() override { return nullptr; }

  kj::Promise<void> end() override {
    return behindGathered().then([this]() { stream_->shutdownWrite(); });
  }

 private:
  // Small messages go together once nothing else is left to do: each write is a call of the kernel, and wakes the other side.

  kj::Promise<void> gather(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
    Frame frame;
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { frame.add(segments); })) {
      endBothWays();
      return kj::mv(*e);
    }
    for (auto& piece : frame.pieces) gathered_.insert(gathered_.end(), piece.begin(), piece.end());
    if (!std::exchange(writing_, true)) {
      writer_ = kj::Promise<void>(writeGathered()).eagerlyEvaluate(nullptr);
    }
    return gathered_.size() < kGatheredMax ? kj::Promise<void>(kj::READY_NOW) : behindGathered();
  }

  Task<void> writeGathered() {
    co_await kj::evalLast([]() {});
    while (!gathered_.empty() && failed_ == nullptr) {
      beingWritten_.clear();
      std::swap(beingWritten_, gathered_);
      auto written = kj::evalNow([&]() { return stream_->write(beingWritten_.data(), beingWritten_.size()); });
      failed_ = co_await attempt(kj::mv(written));
    }
    if (failed_ != nullptr) endBothWays();
    writing_ = false;
    written_.wake();
  }

  kj::Promise<void> behindGathered() {
    KJ_IF_MAYBE(e, failed_) return kj::cp(*e);
    if (!writing_) return kj::READY_NOW;
    return written_.next().then([this]() { return behindGathered(); });
  }

  void endBothWays() {
    // The RPC system skips all later writes and waits for the read end to fail: it shall.
    kj::runCatchingExceptions([this]() { stream_->shutdownWrite(); });
    kj::runCatchingExceptions([this]() { stream_->abortRead(); });
  }

  struct Frame {
    // Headers of some messages, and where the bytes of all lie: nothing is copied.
    std::deque<kj::Array<kj::byte>> headers;
    kj::Vector<kj::ArrayPtr<const kj::byte>> pieces;

    void add(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments) {
      KJ_REQUIRE(segments.size() >= 1 && segments.size() <= kFrameSegmentsMax,
                 "a message in too many segments", segments.size());
      size_t table = tableBytes(segments.size());
      auto head = kj::heapArray<kj::byte>(sizeof(Header) + table);
      memset(head.begin(), 0, head.size());
      size_t bytes = table;
      auto sizes = head.begin() + sizeof(Header);
      for (auto& s : segments) {
        auto words = static_cast<uint32_t>(s.size());
        memcpy(sizes, &words, sizeof words);
        sizes += sizeof words;
        bytes += s.asBytes().size();
      }
      KJ_REQUIRE(bytes <= kFrameBytesMax, "a message is larger than a frame may be", bytes);
      Header h{
          kMagic, kProtocol, static_cast<uint16_t>(segments.size()), static_cast<uint32_t>(bytes),
          0,      0};
      h.sum = checksum(head.slice(sizeof(Header), head.size()), headerSum(h));
      for (auto& s : segments) h.sum = checksum(s.asBytes(), h.sum);
      memcpy(head.begin(), &h, sizeof h);
      pieces.add(head.asPtr());
      headers.push_back(kj::mv(head));
      for (auto& s : segments) {
        if (s.size() > 0) pieces.add(s.asBytes());
      }
    }
  };

  kj::Promise<void> send(
      kj::ArrayPtr<const kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) {
    // The words live until it is written, the lists of them only for this call.
    auto frame = kj::heap<Frame>();
    auto written = kj::evalNow([&]() {
      for (auto& segments : messages) frame->add(segments);
      return behindGathered().then([this, &all = *frame]() { return stream_->write(all.pieces.asPtr()); });
    });
    return written.attach(kj::mv(frame)).catch_([this](kj::Exception&& e) {
      endBothWays();
      kj::throwFatalException(kj::mv(e));
    });
  }

  Task<kj::Maybe<capnp::MessageReaderAndFds>> readFrame() {
    Header h;
    if (ahead_.size() < sizeof h) {
      memmove(buffer_, ahead_.begin(), ahead_.size());
      size_t have = ahead_.size();
      have += co_await stream_->tryRead(buffer_ + have, sizeof h - have, kAheadBytes - have);
      ahead_ = kj::arrayPtr(buffer_, have);
    }
    if (ahead_.size() == 0) co_return nullptr;
    KJ_REQUIRE(ahead_.size() >= sizeof h, "a frame ends in its header");
    memcpy(&h, ahead_.begin(), sizeof h);
    ahead_ = ahead_.slice(sizeof h, ahead_.size());
    KJ_REQUIRE(h.magic == kMagic, "what arrives is not DFS", h.magic);
    KJ_REQUIRE(h.protocol == kProtocol, "the peer speaks another version of the protocol",
               h.protocol);
    KJ_REQUIRE(h.segments >= 1 && h.segments <= kFrameSegmentsMax, "a frame of too many segments",
               h.segments);
    size_t table = tableBytes(h.segments);
    KJ_REQUIRE(h.bytes >= table && h.bytes <= kFrameBytesMax &&
                   h.bytes % sizeof(capnp::word) == 0 && h.reserved == 0,
               "a frame of a wrong length", h.bytes);
    KJ_REQUIRE(sizeof h + h.bytes <= bytesLeft_, "the peer sends more than a stranger may");
    bytesLeft_ -= sizeof h + h.bytes;
    auto buffer = pool_->take(h.bytes / sizeof(capnp::word));
    auto bytes = buffer.asBytes().slice(0, h.bytes);
    auto known = kj::min(ahead_.size(), bytes.size());
    if (known > 0) memcpy(bytes.begin(), ahead_.begin(), known);
    ahead_ = ahead_.slice(known, ahead_.size());
    if (known < bytes.size()) {
      auto left = bytes.slice(known, bytes.size());
      size_t n = co_await stream_->tryRead(left.begin(), left.size(), left.size());
      KJ_REQUIRE(n == left.size(), "a frame ends in its body");
    }
    auto segments = kj::heapArrayBuilder<kj::ArrayPtr<const capnp::word>>(h.segments);
    uint64_t sum = checksum(bytes.slice(0, table), headerSum(h));
    size_t at = table;
    for (uint32_t i = 0; i < h.segments; ++i) {
      uint32_t words;
      memcpy(&words, bytes.begin() + i * sizeof words, sizeof words);
      size_t size = size_t(words) * sizeof(capnp::word);
      KJ_REQUIRE(size <= bytes.size() - at, "a frame whose segments are longer than itself");
      sum = checksum(bytes.slice(at, at + size), sum);
      segments.add(buffer.begin() + at / sizeof(capnp::word), words);
      at += size;
    }
    KJ_REQUIRE(at == bytes.size(), "a frame that is longer than its segments");
    KJ_REQUIRE(sum == h.sum, "a frame was damaged on its way");
    auto reader = kj::heap<FrameReader>(kj::addRef(*pool_), kj::mv(buffer), segments.finish());
    co_return capnp::MessageReaderAndFds{kj::mv(reader), nullptr};
  }

  kj::Own<kj::AsyncIoStream> stream_;
  kj::Own<BufferPool> pool_;
  uint64_t bytesLeft_;  // that the peer may send
  std::vector<kj::byte> gathered_, beingWritten_;
  bool writing_ = false;  // or about to
  kj::Maybe<kj::Exception> failed_;
  Signal written_;
  kj::Promise<void> writer_ = nullptr;
  kj::byte buffer_[kAheadBytes];
  kj::ArrayPtr<kj::byte> ahead_ = kj::arrayPtr(buffer_, 0);  // what has come and belongs to the next frames
};

using VatNetwork = capnp::TwoPartyVatNetwork;
using Rpc = capnp::RpcSystem<capnp::rpc::twoparty::VatId>;

class DialedConnection final : public Connection {
 public:
  DialedConnection(kj::Own<kj::AsyncIoStream> stream, kj::String address)
      : address_(kj::mv(address)),
        stream_(newFramedStream(kj::mv(stream))),
        network_(*stream_, capnp::rpc::twoparty::Side::CLIENT, rpcSendOptions()),
        rpc_(capnp::makeRpcClient(network_)) {
    // Now and once: asking on a connection that has ended aborts the process (Cap'n Proto 0.9).
    capnp::MallocMessageBuilder message(4);
    auto id = message.initRoot<capnp::rpc::twoparty::VatId>();
    id.setSide(capnp::rpc::twoparty::Side::SERVER);
    root_ = rpc_.bootstrap(id);
  }

  capnp::Capability::Client bootstrap() override { return root_; }
  kj::Promise<void> onDisconnect() override { return network_.onDisconnect(); }
  kj::StringPtr address() override { return address_; }

 private:
  // Destroyed from the bottom: RPC before network before stream.
  kj::String address_;
  kj::Own<capnp::MessageStream> stream_;
  VatNetwork network_;
  Rpc rpc_;
  capnp::Capability::Client root_ = nullptr;
};

Task<kj::Own<Connection>> dialAny(Env& env, kj::Array<kj::String> addresses, uint64_t timeoutMs) {
  kj::String reasons = kj::str("");
  for (auto& address : addresses) {
    try {
      auto dialed = withTimeout(env, timeoutMs, env.network.connect(address));
      auto stream = co_await kj::mv(dialed);
      co_return kj::heap<DialedConnection>(kj::mv(stream), kj::str(address));
    } catch (const kj::Exception& e) {
      auto prefix = kj::str(address, ": ");
      auto why = e.getDescription();
      if (why.startsWith(prefix)) why = why.slice(prefix.size());
      reasons = kj::str(reasons, reasons.size() == 0 ? "" : "; ", prefix, why);
    }
  }
  if (addresses.size() == 0) reasons = kj::str("the peer has no address");
  kj::throwFatalException(
      kj::Exception(kj::Exception::Type::DISCONNECTED, __FILE__, __LINE__, kj::mv(reasons)));
}

}  // namespace

capnp::ReaderOptions rpcSendOptions() {
  // What the network asks of this is only how large a message it may send: then the call that made
  // a larger one fails. Past that point an error could only end the connection.
  capnp::ReaderOptions options;
  options.traversalLimitInWords =
      (kFrameBytesMax - tableBytes(kFrameSegmentsMax)) / sizeof(capnp::word);
  return options;
}

kj::Own<capnp::MessageStream> newFramedStream(kj::Own<kj::AsyncIoStream> stream,
                                              uint64_t bytesMax) {
  return kj::heap<FramedStream>(kj::mv(stream), bytesMax);
}

kj::Array<kj::String> textsOf(const std::vector<std::string>& addresses) {
  return KJ_MAP(a, addresses) { return kj::heapString(a.data(), a.size()); };
}

kj::Promise<kj::Own<Connection>> dial(Env& env, kj::ArrayPtr<const kj::String> addresses,
                                      uint64_t timeoutMs) {
  auto copies = kj::heapArrayBuilder<kj::String>(addresses.size());
  for (auto& a : addresses) copies.add(kj::str(a));
  return dialAny(env, copies.finish(), timeoutMs);
}

}  // namespace dfs
