#include "common/crypto/tls.h"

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

class TlsStream final : public kj::AsyncIoStream {
  // GnuTLS reads from `input_` and appends to `output_`; the coroutines move both to and from the socket.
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
      co_await flush();
      if (result == 0) break;
      if (unread_.size() > 0) continue;
      co_await fill();
      received += unread_.size();
      if (unread_.size() == 0) checkTls(GNUTLS_E_PREMATURE_TERMINATION);
      if (received > kHandshakeBytesMax) checkTls(GNUTLS_E_HANDSHAKE_TOO_LARGE);
    }
    unsigned count = 0;
    auto* sent = gnutls_certificate_get_peers(session_.get(), &count);
    Certificates chain;
    for (unsigned i = 0; i < count; ++i) chain.push_back(asString({sent[i].data, sent[i].size}));
    co_return chain;
  }

  kj::Promise<size_t> tryRead(void* buffer, size_t minBytes, size_t maxBytes) override {
    return readRecords({static_cast<kj::byte*>(buffer), maxBytes}, minBytes);
  }
  kj::Promise<void> write(const void* buffer, size_t size) override {
    return writeRecords({Bytes(static_cast<const kj::byte*>(buffer), size)});
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    return writeRecords({pieces.begin(), pieces.end()});
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void shutdownWrite() override { inner_->shutdownWrite(); }
  void abortRead() override { inner_->abortRead(); }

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

  Task<void> fill() {
    // The buffer grows only on connections that fill it.
    if (std::exchange(inputWasFull_, false) && input_.size() < kTransferBytesMax) {
      input_ = kj::heapArray<kj::byte>(input_.size() * 4);
    }
    auto size = co_await inner_->tryRead(input_.begin(), 1, input_.size());
    inputWasFull_ = size == input_.size();
    unread_ = input_.slice(0, size);
  }

  kj::Promise<void> flush() {
    if (output_.empty()) return kj::READY_NOW;
    beingSent_.clear();
    std::swap(beingSent_, output_);
    return inner_->write(beingSent_.data(), beingSent_.size());
  }

  Task<size_t> readRecords(kj::ArrayPtr<kj::byte> into, size_t minBytes) {
    size_t done = 0;
    while (done < minBytes) {
      if (unread_.size() == 0 && gnutls_record_check_pending(session_.get()) == 0) {
        co_await fill();
        if (unread_.size() == 0) break;
      }
      auto size = gnutls_record_recv(session_.get(), into.begin() + done, into.size() - done);
      if (size == 0) break;
      if (size == GNUTLS_E_AGAIN) continue;
      checkTls(size);
      done += static_cast<size_t>(size);
    }
    co_return done;
  }

  void encrypt(Bytes record) {
    while (record.size() > 0) {
      auto size = gnutls_record_send(session_.get(), record.begin(), record.size());
      if (size == GNUTLS_E_AGAIN) continue;  // it has sent a key update first
      checkTls(size);
      record = record.slice(static_cast<size_t>(size), record.size());
    }
  }

  Task<void> writeRecords(std::vector<Bytes> pieces) {
    std::string small;  // such pieces share a record
    for (auto piece : pieces) {
      if (small.size() + piece.size() <= kRecordBytes) {
        small.append(piece.asChars().begin(), piece.size());
        continue;
      }
      encrypt(asBytes(std::exchange(small, {})));
      for (size_t at = 0; at < piece.size(); at += kRecordBytes) {
        encrypt(piece.slice(at, kj::min(at + kRecordBytes, piece.size())));
        if (output_.size() >= kTransferBytesMax) co_await flush();
      }
    }
    encrypt(asBytes(small));
    co_await flush();
  }

  kj::Own<kj::AsyncIoStream> inner_;
  kj::Own<TlsIdentity> identity_;
  gnutls::Handle<gnutls_session_int> session_;
  kj::Array<kj::byte> input_ = kj::heapArray<kj::byte>(kInputBytesFirst);
  Bytes unread_;  // of input_
  bool inputWasFull_ = false;
  std::string output_, beingSent_;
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

}  // namespace dfs
