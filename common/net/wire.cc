#include "common/net/wire.h"

#include "common/async/bulk_io.h"
#include "common/async/retry.h"
#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/checksum.h"
#include "common/base/shared_bytes.h"
#include "common/crypto/tls.h"
#include "common/net/rpc_network.h"

#include <capnp/rpc-twoparty.h>
#include <capnp/serialize.h>
#include <kj/debug.h>
#include <kj/vector.h>
#include <sys/socket.h>

#include <cstring>
#include <vector>

namespace dfs {
namespace {

constexpr uint32_t kMagic = 0x31534644;  // "DFS1"
constexpr uint16_t kProtocol = 1;
constexpr uint32_t kNoSumOffer = 0x4d55534e;  // "NSUM"
constexpr uint32_t kNoSumFlag = 1;
constexpr size_t kBulkFrameBytes = 512 << 10;  // smaller ones are not worth a trip to a thread
constexpr size_t kGatheredEach = 8 << 10;      // messages up to here are written together
constexpr size_t kGatheredMax = 64 << 10;      // then they wait for the peer
constexpr size_t kAheadBytes = 4096;           // read at once, so that a small frame costs one call

struct Header {
  // Little-endian, as on every machine that we run on.
  uint32_t magic;
  uint16_t protocol;
  uint16_t segments;
  uint32_t bytes;  // of all that follows
  uint32_t flags;
  uint64_t sum;
};
static_assert(sizeof(Header) == 24);

enum class FrameSums {
  REQUIRED,  // by the transport
  OPTIONAL,  // for the peer, which has not said the same
  OMITTED,
};

bool protectsBytes(kj::AsyncIoStream& stream) {
  if (isTlsStream(stream)) return true;
  if (stream.getFd() == nullptr) return false;
  sockaddr_storage address{};
  kj::uint size = sizeof address;
  auto failure = kj::runCatchingExceptions(
      [&]() { stream.getsockname(reinterpret_cast<sockaddr*>(&address), &size); });
  return failure == nullptr && address.ss_family == AF_UNIX;
}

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

class FrameReader final : public capnp::MessageReader {
  // A message that lies in one buffer. It has no segments before verify().
 public:
  explicit FrameReader(const Header& header)
      : MessageReader(readerOptions()), header_(header), body_(sharedBytes(header.bytes)) {}

  kj::ArrayPtr<kj::byte> body() { return body_; }

  void verify() {
    auto segments = kj::heapArrayBuilder<kj::ArrayPtr<const capnp::word>>(header_.segments);
    size_t at = tableBytes(header_.segments);
    bool summed = header_.flags != kNoSumFlag;
    uint64_t sum = summed ? checksum(body_.slice(0, at), headerSum(header_)) : 0;
    for (uint32_t i = 0; i < header_.segments; ++i) {
      uint32_t words;
      memcpy(&words, body_.begin() + i * sizeof words, sizeof words);
      size_t size = size_t(words) * sizeof(capnp::word);
      KJ_REQUIRE(size <= body_.size() - at, "a frame whose segments are longer than itself");
      if (summed) sum = checksum(body_.slice(at, at + size), sum);
      segments.add(reinterpret_cast<const capnp::word*>(body_.begin() + at), words);
      at += size;
    }
    KJ_REQUIRE(at == body_.size(), "a frame that is longer than its segments");
    KJ_REQUIRE(sum == header_.sum, "a frame was damaged on its way");
    segments_ = segments.finish();
  }

  bool hasNoSumOffer() const {
    const auto* padding = body_.begin() + header_.segments * sizeof(uint32_t);
    return header_.segments % 2 == 1 && memcmp(padding, &kNoSumOffer, sizeof kNoSumOffer) == 0;
  }

  kj::ArrayPtr<const capnp::word> getSegment(unsigned id) override {
    return id < segments_.size() ? segments_[id] : kj::ArrayPtr<const capnp::word>();
  }

 private:
  const Header header_;
  kj::Array<kj::byte> body_;
  kj::Array<kj::ArrayPtr<const capnp::word>> segments_;
};

class FrameWriter {
  // The frame of a message, which is not copied: its words must outlive this, but not the list of its segments.
 public:
  FrameWriter(kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>> segments, FrameSums sums)
      : head_(sizeof(Header) + tableBytes(segments.size())),
        bytes_(tableBytes(segments.size())),
        summed_(sums != FrameSums::OMITTED) {
    pieces_.reserve(segments.size() + 1);
    pieces_.emplace_back(head_.data(), head_.size());
    auto* sizes = head_.data() + sizeof(Header);
    for (auto& segment : segments) {
      auto words = static_cast<uint32_t>(segment.size());
      memcpy(sizes, &words, sizeof words);
      sizes += sizeof words;
      bytes_ += pieces_.emplace_back(segment.asBytes()).size();
    }
    if (sums != FrameSums::REQUIRED && segments.size() % 2 == 1)
      memcpy(sizes, &kNoSumOffer, sizeof kNoSumOffer);
  }
  FrameWriter(FrameWriter&&) = default;

  size_t bytes() const { return bytes_; }

  BytePieces seal() {
    // Once. Completes the header, and returns all that is to be sent.
    auto segments = BytePieces(pieces_).subspan(1);
    KJ_REQUIRE(!segments.empty() && segments.size() <= kFrameSegmentsMax,
               "a message in too many segments", segments.size());
    KJ_REQUIRE(bytes_ <= kFrameBytesMax, "a message is larger than a frame may be", bytes_);
    Header h{kMagic, kProtocol, uint16_t(segments.size()), uint32_t(bytes_), 0, 0};
    if (summed_) {
      h.sum = checksum(pieces_[0].slice(sizeof h, head_.size()), headerSum(h));
      for (auto segment : segments) h.sum = checksum(segment, h.sum);
    } else {
      h.flags = kNoSumFlag;
    }
    memcpy(head_.data(), &h, sizeof h);
    std::erase_if(pieces_, [](Bytes piece) { return piece.size() == 0; });
    return pieces_;
  }

 private:
  std::vector<kj::byte> head_;  // header and table
  size_t bytes_;
  bool summed_;
  std::vector<Bytes> pieces_;
};

Task<void> readOnThreads(BulkIo& bulk, FrameReader& frame, kj::ArrayPtr<kj::byte> left) {
  auto read = [&bulk, &frame, &left]() {
    left = left.slice(bulk.readNow(left), left.size());
    if (left.size() == 0) frame.verify();
  };
  while (left.size() > 0) {
    co_await bulk.whenReadable(left.size());
    co_await bulk.run(read);
  }
}

Task<void> writeOnThreads(BulkIo& bulk, FrameWriter& frame) {
  std::optional<BytePieces> left;
  bool done = false;
  auto write = [&bulk, &frame, &left, &done]() {
    if (!left) left = frame.seal();
    done = bulk.writeNow(*left);
  };
  while (!done) {
    co_await bulk.whenWritable();
    co_await bulk.run(write);
  }
}

class FramedStream final : public capnp::MessageStream {
 public:
  FramedStream(kj::Own<kj::AsyncIoStream> stream, uint64_t bytesMax)
      : stream_(kj::mv(stream)),
        bytesLeft_(bytesMax),
        sums_(protectsBytes(*stream_) ? FrameSums::OPTIONAL : FrameSums::REQUIRED) {}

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
    FrameWriter frame(segments, sums_);
    if (frame.bytes() <= kGatheredEach) return gather(frame);
    return send(kj::mv(frame));
  }

  kj::Promise<void> writeMessages(
      kj::ArrayPtr<kj::ArrayPtr<const kj::ArrayPtr<const capnp::word>>> messages) override {
    kj::Promise<void> written = kj::READY_NOW;
    for (auto segments : messages) {
      written =
          written.then([this, frame = FrameWriter(segments, sums_)]() mutable -> kj::Promise<void> {
            return send(kj::mv(frame));
          });
    }
    return written;
  }

  kj::Maybe<int> getSendBufferSize() override { return nullptr; }

  kj::Promise<void> end() override {
    return behindGathered().then([this]() { stream_->shutdownWrite(); });
  }

 private:
  // Small messages go together once nothing else is left to do: each write is a call of the kernel, and wakes the other side.

  kj::Promise<void> gather(FrameWriter& frame) {
    BytePieces pieces;
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { pieces = frame.seal(); })) {
      endBothWays();
      return kj::mv(*e);
    }
    for (auto& piece : pieces) gathered_.insert(gathered_.end(), piece.begin(), piece.end());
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

  BulkIo* bulkIoFor(size_t frameBytes) {
    return frameBytes < kBulkFrameBytes ? nullptr : bulkIoOf(*stream_);
  }

  Task<void> send(FrameWriter frame) {
    try {
      co_await behindGathered();
      if (auto* bulk = bulkIoFor(frame.bytes())) {
        co_await writeOnThreads(*bulk, frame);
      } else {
        auto pieces = frame.seal();
        co_await stream_->write(kj::arrayPtr(pieces.data(), pieces.size()));
      }
    } catch (const kj::Exception&) {
      endBothWays();
      throw;
    }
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
    KJ_REQUIRE(h.bytes >= table && h.bytes <= kFrameBytesMax && h.bytes % sizeof(capnp::word) == 0,
               "a frame of a wrong length", h.bytes);
    KJ_REQUIRE(h.flags == 0 || (h.flags == kNoSumFlag && sums_ != FrameSums::REQUIRED),
               "a frame with flags that this connection does not allow", h.flags);
    KJ_REQUIRE(sizeof h + h.bytes <= bytesLeft_, "the peer sends more than a stranger may");
    bytesLeft_ -= sizeof h + h.bytes;
    auto reader = kj::heap<FrameReader>(h);
    auto bytes = reader->body();
    auto known = kj::min(ahead_.size(), bytes.size());
    if (known > 0) memcpy(bytes.begin(), ahead_.begin(), known);
    ahead_ = ahead_.slice(known, ahead_.size());
    auto left = bytes.slice(known, bytes.size());
    if (auto* bulk = bulkIoFor(h.bytes)) {
      co_await bulkRead_.wrap<void>(readOnThreads(*bulk, *reader, left));
    } else {
      size_t n = 0;
      if (left.size() > 0) n = co_await stream_->tryRead(left.begin(), left.size(), left.size());
      KJ_REQUIRE(n == left.size(), "a frame ends in its body");
      reader->verify();
    }
    if (sums_ == FrameSums::OPTIONAL && reader->hasNoSumOffer()) sums_ = FrameSums::OMITTED;
    co_return capnp::MessageReaderAndFds{kj::mv(reader), nullptr};
  }

  kj::Own<kj::AsyncIoStream> stream_;
  uint64_t bytesLeft_;  // that the peer may send
  FrameSums sums_;
  std::vector<kj::byte> gathered_, beingWritten_;
  bool writing_ = false;  // or about to
  kj::Maybe<kj::Exception> failed_;
  Signal written_;
  kj::Promise<void> writer_ = nullptr;
  kj::byte buffer_[kAheadBytes];
  kj::ArrayPtr<kj::byte> ahead_ = kj::arrayPtr(buffer_, 0);  // what has come and belongs to the next frames
  kj::Canceler bulkRead_;  // the RPC system may keep the promise of a read beyond the stream
};

using Rpc = capnp::RpcSystem<capnp::rpc::twoparty::VatId>;

class DialedConnection final : public Connection {
 public:
  DialedConnection(kj::Own<kj::AsyncIoStream> stream, kj::String address)
      : address_(kj::mv(address)),
        network_(
            newRpcNetwork(newFramedStream(kj::mv(stream)), capnp::rpc::twoparty::Side::CLIENT)),
        rpc_(capnp::makeRpcClient(*network_)) {
    // Now and once: asking on a connection that has ended aborts the process (Cap'n Proto 0.9).
    capnp::MallocMessageBuilder message(4);
    auto id = message.initRoot<capnp::rpc::twoparty::VatId>();
    id.setSide(capnp::rpc::twoparty::Side::SERVER);
    root_ = rpc_.bootstrap(id);
  }

  capnp::Capability::Client bootstrap() override { return root_; }
  kj::Promise<void> onDisconnect() override { return network_->onDisconnect(); }
  kj::StringPtr address() override { return address_; }

 private:
  // Destroyed from the bottom: RPC before network.
  kj::String address_;
  kj::Own<RpcNetwork> network_;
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
