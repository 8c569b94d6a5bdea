#include "common/crypto/tls.h"

#include "common/async/bulk_io.h"
#include "common/async/waiting.h"
#include "common/crypto/gnutls_handles.h"

#include <cerrno>
#include <cstring>

namespace dfs {
namespace {

constexpr const char* kTlsPriorities =
    "NONE:+VERS-TLS1.3:+AES-128-GCM:+CHACHA20-POLY1305:+AEAD:+GROUP-X25519:+SIGN-EDDSA-ED25519:"
    "+CTYPE-X509";
constexpr size_t kRecordBytes = 16 << 10;
constexpr size_t kHandshakeBytesMax = 64 << 10;
constexpr size_t kInputBytesFirst = 4 << 10;
constexpr size_t kTransferBytesMax = 256 << 10;  // of one system call: it stays in the CPU's cache
constexpr size_t kTransfersPerJobMax = 16;       // a peer may send records that are all padding

void checkTls(ssize_t result) {
  if (result >= 0) return;
  kj::throwFatalException(
      KJ_EXCEPTION(DISCONNECTED, "TLS failed", gnutls_strerror(static_cast<int>(result))));
}

gnutls::Handle<gnutls_session_int> newTlsSession(TlsSide side) {
  gnutls_session_t session = nullptr;
  unsigned role = side == TlsSide::SERVER ? GNUTLS_SERVER : GNUTLS_CLIENT;
  gnutls::check(gnutls_init(&session, role | GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS));
  return {session, gnutls_deinit};
}

class TlsStream final : public BulkStream, private BulkIo {
  // GnuTLS reads from `input_` and appends to `output_`; the coroutines move both to and from the socket.
  // A key update involves both directions, so the session has one owner: a job while `lent_`, otherwise the loop. `output_` goes with the
  // session, `input_` and `unread_` with the reader, and `beingSent_` and `unsent_` with the writer.
 public:
  TlsStream(kj::Own<kj::AsyncIoStream> inner, TlsSide side, kj::Own<TlsIdentity> identity)
      : inner_(kj::mv(inner)), identity_(kj::mv(identity)), session_(newTlsSession(side)) {
    auto* session = session_.get();
    gnutls::check(gnutls_priority_set_direct(session, kTlsPriorities, nullptr));
    gnutls::check(
        gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, identity_->credentials()));
    if (side == TlsSide::SERVER)
      gnutls_certificate_server_set_request(session, GNUTLS_CERT_REQUEST);
    gnutls_handshake_set_timeout(session, 0);
    gnutls_handshake_set_max_packet_length(session, kHandshakeBytesMax);
    gnutls_transport_set_ptr(session, this);
    gnutls_transport_set_pull_function(session, pull);
    gnutls_transport_set_push_function(session, push);
  }

  Task<Certificates> handshake() {
    for (size_t received = 0;;) {
      int result = gnutls_handshake(session_.get());
      if (result != GNUTLS_E_AGAIN) checkTls(result);
      co_await send(takeOutput());
      if (result == 0) break;
      if (unread_.size() > 0) continue;
      auto room = inputRoom(0);
      auto size = co_await inner_->tryRead(room.begin(), 1, room.size());
      filled(room, size);
      received += unread_.size();
      if (unread_.size() == 0) checkTls(GNUTLS_E_PREMATURE_TERMINATION);
      if (received > kHandshakeBytesMax) checkTls(GNUTLS_E_HANDSHAKE_TOO_LARGE);
    }
    unsigned count = 0;
    auto* sent = gnutls_certificate_get_peers(session_.get(), &count);
    Certificates chain;
    for (unsigned i = 0; i < count; ++i) chain.push_back(asString({sent[i].data, sent[i].size}));
    innerBulk_ = bulkIoOf(*inner_);
    co_return chain;
  }

  kj::Promise<size_t> tryRead(void* buffer, size_t minBytes, size_t maxBytes) override {
    return readRecords({static_cast<kj::byte*>(buffer), maxBytes}, minBytes);
  }
  kj::Promise<void> write(const void* buffer, size_t size) override {
    Bytes bytes(static_cast<const kj::byte*>(buffer), size);
    if (lent_ || size > kRecordBytes) return writeRecords({bytes});
    return kj::evalNow([&]() {  // most messages: without a coroutine
      encrypt(bytes);
      return send(takeOutput());
    });
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    return writeRecords({pieces.begin(), pieces.end()});
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void shutdownWrite() override { inner_->shutdownWrite(); }
  void abortRead() override { inner_->abortRead(); }
  BulkIo* bulkIo() override { return innerBulk_ == nullptr ? nullptr : static_cast<BulkIo*>(this); }

 private:
  static ssize_t pull(gnutls_transport_ptr_t pointer, void* into, size_t size) {
    auto& self = *static_cast<TlsStream*>(pointer);
    size = kj::min(size, self.unread_.size());
    if (size == 0) {
      gnutls_transport_set_errno(self.session_.get(), EAGAIN);
      return -1;
    }
    memcpy(into, self.unread_.begin(), size);
    self.unread_ = self.unread_.slice(size, self.unread_.size());
    return static_cast<ssize_t>(size);
  }

  static ssize_t push(gnutls_transport_ptr_t pointer, const void* from, size_t size) {
    static_cast<TlsStream*>(pointer)->output_.append(static_cast<const char*>(from), size);
    return static_cast<ssize_t>(size);
  }

  kj::Promise<void> run(kj::Function<void()> job) override { return lendSession(kj::mv(job)); }

  Task<void> lendSession(kj::Function<void()> job) {
    while (lent_) co_await returned_.next();
    lent_ = true;
    KJ_DEFER(lent_ = false; returned_.wake());
    co_await innerBulk_->run(kj::mv(job));
  }

  size_t readNow(kj::ArrayPtr<kj::byte> into) override {
    size_t done = decrypt(into);
    for (size_t i = 0; i < kTransfersPerJobMax && done < into.size(); ++i) {
      if (closed_) checkTls(GNUTLS_E_PREMATURE_TERMINATION);
      auto room = inputRoom(into.size() - done);
      unread_ = room.slice(0, innerBulk_->readNow(room));
      if (unread_.size() == 0) break;
      done += decrypt(into.slice(done, into.size()));
    }
    return done;
  }

  bool writeNow(BytePieces& pieces) override {
    for (;;) {
      BytePieces left(&unsent_, 1);
      if (unsent_.size() > 0 && !innerBulk_->writeNow(left)) return false;
      unsent_ = nullptr;
      if (pieces.empty()) return true;
      unsent_ = encryptSome(pieces);
    }
  }

  kj::Promise<void> whenReadable(size_t bytes) override {
    // GnuTLS may hold the rest of one record and the start of another.
    size_t buffered = unread_.size() + 2 * kRecordBytes;
    if (closed_ || (bytes <= buffered && !starved_)) return kj::READY_NOW;
    return innerBulk_->whenReadable(bytes > buffered ? bytes - buffered : 1);
  }
  kj::Promise<void> whenWritable() override { return innerBulk_->whenWritable(); }

  kj::ArrayPtr<kj::byte> inputRoom(size_t wanted) {
    // The buffer grows only on connections that need it. Little is read ahead: it may be the body of a large frame, which is a job's work.
    size_t size =
        kj::min(wanted + (inputWasFull_ ? 2 * kRecordBytes : kInputBytesFirst), kTransferBytesMax);
    if (input_.size() < size) input_ = kj::heapArray<kj::byte>(size);
    return input_.slice(0, size);
  }

  void filled(kj::ArrayPtr<kj::byte> room, size_t size) {
    inputWasFull_ = inputWasFull_ || size == room.size();
    unread_ = room.slice(0, size);
  }

  Bytes takeOutput() {
    beingSent_.clear();
    std::swap(beingSent_, output_);
    return asBytes(beingSent_);
  }

  kj::Promise<void> send(Bytes records) {
    if (records.size() == 0) return kj::READY_NOW;
    return inner_->write(records.begin(), records.size());
  }

  size_t decrypt(kj::ArrayPtr<kj::byte> into) {
    size_t done = 0;
    while (done < into.size() && !closed_) {
      starved_ = unread_.size() == 0 && gnutls_record_check_pending(session_.get()) == 0;
      if (starved_) break;
      auto size = gnutls_record_recv(session_.get(), into.begin() + done, into.size() - done);
      if (size == GNUTLS_E_AGAIN) continue;
      checkTls(size);
      closed_ = size == 0;
      done += static_cast<size_t>(size);
    }
    return done;
  }

  Task<size_t> readRecords(kj::ArrayPtr<kj::byte> into, size_t minBytes) {
    for (size_t done = 0;;) {
      while (lent_) co_await returned_.next();
      done += decrypt(into.slice(done, into.size()));
      if (done >= minBytes || closed_) co_return done;
      auto room = inputRoom(minBytes - done);
      auto size = co_await inner_->tryRead(room.begin(), 1, room.size());
      filled(room, size);
      if (unread_.size() == 0) co_return done;
    }
  }

  void encrypt(Bytes record) {
    while (record.size() > 0) {
      auto size = gnutls_record_send(session_.get(), record.begin(), record.size());
      if (size == GNUTLS_E_AGAIN) continue;  // it has sent a key update first
      checkTls(size);
      record = record.slice(static_cast<size_t>(size), record.size());
    }
  }

  Bytes encryptSome(BytePieces& pieces) {
    std::string small;  // such pieces share a record
    while (!pieces.empty() && output_.size() < kTransferBytesMax) {
      auto part = pieces[0].slice(0, kj::min(pieces[0].size(), kRecordBytes));
      dropFront(pieces, part.size());
      if (small.size() + part.size() > kRecordBytes) encrypt(asBytes(std::exchange(small, {})));
      if (small.empty() && (part.size() == kRecordBytes || pieces.empty())) {
        encrypt(part);
      } else {
        small.append(part.asChars().begin(), part.size());
      }
    }
    encrypt(asBytes(small));
    return takeOutput();
  }

  Task<void> writeRecords(std::vector<Bytes> pieces) {
    for (BytePieces left(pieces); !left.empty();) {
      while (lent_) co_await returned_.next();
      co_await send(encryptSome(left));
    }
  }

  kj::Own<kj::AsyncIoStream> inner_;
  BulkIo* innerBulk_ = nullptr;
  kj::Own<TlsIdentity> identity_;
  gnutls::Handle<gnutls_session_int> session_;
  bool lent_ = false;
  Signal returned_;
  kj::Array<kj::byte> input_;
  Bytes unread_;  // of input_
  bool inputWasFull_ = false;
  bool starved_ = false;  // nothing can be decrypted without more input
  bool closed_ = false;   // by the peer's alert
  std::string output_, beingSent_;
  Bytes unsent_;  // of beingSent_, between jobs
};

}  // namespace

TlsIdentity::TlsIdentity(const std::string& privateKey, const Certificates& chain)
    : credentials_(gnutls::make(gnutls_certificate_allocate_credentials,
                                gnutls_certificate_free_credentials)) {
  if (privateKey.empty()) return;
  std::vector<gnutls::Handle<gnutls_x509_crt_int>> owned;
  std::vector<gnutls_x509_crt_t> list;
  for (auto& der : chain) {
    list.push_back(owned.emplace_back(gnutls::importCertificate(der)).get());
    KJ_REQUIRE(list.back() != nullptr, "a certificate of this machine is damaged");
  }
  gnutls::check(gnutls_certificate_set_x509_key(credentials_.get(), list.data(),
                                                static_cast<int>(list.size()),
                                                gnutls::importPrivateKey(privateKey).get()));
}

Task<TlsConnection> tlsHandshake(kj::Own<kj::AsyncIoStream> stream, TlsSide side,
                                 kj::Own<TlsIdentity> identity) {
  auto tls = kj::heap<TlsStream>(kj::mv(stream), side, kj::mv(identity));
  auto peer = co_await tls->handshake();
  co_return TlsConnection{kj::mv(tls), kj::mv(peer)};
}

bool isTlsStream(kj::AsyncIoStream& stream) {
  return dynamic_cast<TlsStream*>(&stream) != nullptr;
}

}  // namespace dfs
