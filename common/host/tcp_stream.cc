#include "common/host/tcp_stream.h"

#include "common/async/bulk_io.h"
#include "common/base/kv.h"

#include <kj/async-unix.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <optional>
#include <utility>

namespace dfs {
namespace {

constexpr size_t kPiecesPerSend = 16;
constexpr size_t kLowWaterBytesMax = 1 << 20;  // the kernel enlarges the receive buffer to match

class TcpStream final : public BulkStream, private BulkIo {
  using Observer = kj::UnixEventPort::FdObserver;

 public:
  TcpStream(kj::UnixEventPort& port, WorkerPool& pool, kj::AutoCloseFd socket)
      : pool_(pool), fd_(kj::mv(socket)), observer_(port, fd_, Observer::OBSERVE_READ_WRITE) {}

  kj::Promise<size_t> tryRead(void* buffer, size_t minBytes, size_t maxBytes) override {
    return readAtLeast({static_cast<kj::byte*>(buffer), maxBytes}, minBytes);
  }
  kj::Promise<void> write(const void* buffer, size_t size) override {
    return writeAll({Bytes(static_cast<const kj::byte*>(buffer), size)});
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    return writeAll({pieces.begin(), pieces.end()});
  }
  kj::Promise<void> whenWriteDisconnected() override { return observer_.whenWriteDisconnected(); }
  void shutdownWrite() override { KJ_SYSCALL(shutdown(fd_, SHUT_WR)); }
  void abortRead() override { KJ_SYSCALL(shutdown(fd_, SHUT_RD)); }
  void getsockname(sockaddr* address, kj::uint* size) override {
    KJ_SYSCALL(::getsockname(fd_, address, size));
  }
  void getpeername(sockaddr* address, kj::uint* size) override {
    KJ_SYSCALL(::getpeername(fd_, address, size));
  }
  kj::Maybe<int> getFd() const override { return fd_.get(); }
  BulkIo* bulkIo() override { return this; }

 private:
  kj::Promise<void> run(kj::Function<void()> job) override { return pool_.run(kj::mv(job)); }

  size_t readNow(kj::ArrayPtr<kj::byte> into) override {
    auto size = receive(into);
    if (size == 0) kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the connection has ended"));
    return size < 0 ? 0 : size;
  }

  bool writeNow(BytePieces& pieces) override {
    while (!pieces.empty()) {
      std::array<iovec, kPiecesPerSend> vectors;
      msghdr message{};
      message.msg_iov = vectors.data();
      for (auto piece : pieces.first(std::min(pieces.size(), vectors.size()))) {
        vectors[message.msg_iovlen++] = {const_cast<kj::byte*>(piece.begin()), piece.size()};
      }
      ssize_t size = 0;
      KJ_NONBLOCKING_SYSCALL(size = sendmsg(fd_, &message, MSG_NOSIGNAL));
      if (size < 0) return false;
      dropFront(pieces, size);
    }
    return true;
  }

  kj::Promise<void> whenReadable(size_t bytes) override {
    moreInput_.reset();  // the observer serves one waiter
    // Without the mark, each packet would cost a trip to a thread.
    setLowWater(static_cast<int>(std::min(bytes, kLowWaterBytesMax)));
    if (isReady(POLLIN)) return kj::READY_NOW;
    return observer_.whenBecomesReadable();
  }

  kj::Promise<void> whenWritable() override {
    if (isReady(POLLOUT)) return kj::READY_NOW;
    return observer_.whenBecomesWritable();
  }

  bool isReady(short events) {
    // The observer reports only changes, and drops those that came during a job.
    pollfd one{fd_, events, 0};
    KJ_SYSCALL(poll(&one, 1, 0));
    return one.revents != 0;
  }

  void setLowWater(int bytes) {
    if (bytes == lowWater_) return;
    // Where it is refused, jobs are only smaller.
    if (::setsockopt(fd_, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes) == 0) lowWater_ = bytes;
  }

  ssize_t receive(kj::ArrayPtr<kj::byte> into) {
    ssize_t size = 0;
    KJ_NONBLOCKING_SYSCALL(size = recv(fd_, into.begin(), into.size(), 0));
    return size;
  }

  Task<size_t> readAtLeast(kj::ArrayPtr<kj::byte> into, size_t minBytes) {
    setLowWater(1);
    size_t done = 0;
    while (done < minBytes) {
      if (moreInput_) {
        auto readable = *std::exchange(moreInput_, std::nullopt);
        co_await kj::mv(readable);
      }
      auto size = receive(into.slice(done, into.size()));
      if (size == 0) break;
      if (size > 0) done += size;
      // A short read has emptied the socket, but an end that was reported is not reported again.
      bool isEmpty = size < 0 || (done < into.size() && !observer_.atEndHint().orDefault(true));
      if (isEmpty) moreInput_ = observer_.whenBecomesReadable();
    }
    co_return done;
  }

  Task<void> writeAll(std::vector<Bytes> pieces) {
    BytePieces left(pieces);
    while (!writeNow(left)) co_await observer_.whenBecomesWritable();
  }

  WorkerPool& pool_;
  const kj::AutoCloseFd fd_;
  Observer observer_;
  std::optional<kj::Promise<void>> moreInput_;
  // Requested in the turn that found the socket empty: the observer drops events without a waiter.
  int lowWater_ = 1;
};

}  // namespace

kj::Own<kj::AsyncIoStream> newTcpStream(kj::UnixEventPort& port, WorkerPool& pool,
                                        kj::AutoCloseFd socket) {
  return kj::heap<TcpStream>(port, pool, kj::mv(socket));
}

}  // namespace dfs
