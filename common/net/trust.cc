#include "common/net/trust.h"

#include "common/async/bulk_io.h"
#include "common/crypto/tls.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kPinnedAddressesMax = 64;
constexpr std::string_view kJoinAdvice =
    "run `dfs invite client` or `dfs invite server` on a server, and here the `dfs join` line that "
    "it prints";

std::string denial(const std::string& why) {
  return std::string(kDenied) + why;
}

class PeekedStream final : public BulkStream {
  // Gives its first byte once more.
 public:
  PeekedStream(kj::Own<kj::AsyncIoStream> inner, kj::byte first)
      : inner_(kj::mv(inner)), first_(first) {}

  kj::Promise<size_t> tryRead(void* buffer, size_t minBytes, size_t maxBytes) override {
    if (!first_ || maxBytes == 0) return inner_->tryRead(buffer, minBytes, maxBytes);
    auto* bytes = static_cast<kj::byte*>(buffer);
    bytes[0] = *first_;
    first_.reset();
    if (minBytes <= 1) return size_t(1);
    return inner_->tryRead(bytes + 1, minBytes - 1, maxBytes - 1).then([](size_t size) {
      return size + 1;
    });
  }
  kj::Promise<void> write(const void* buffer, size_t size) override {
    return inner_->write(buffer, size);
  }
  kj::Promise<void> write(kj::ArrayPtr<const Bytes> pieces) override {
    return inner_->write(pieces);
  }
  kj::Promise<void> whenWriteDisconnected() override { return inner_->whenWriteDisconnected(); }
  void shutdownWrite() override { inner_->shutdownWrite(); }
  void abortRead() override { inner_->abortRead(); }
  BulkIo* bulkIo() override { return first_ ? nullptr : bulkIoOf(*inner_); }

 private:
  kj::Own<kj::AsyncIoStream> inner_;
  std::optional<kj::byte> first_;
};

MachineKeys following(MachineKeys keys, const Certificates& chain) {
  if (auto issuer = issuerOf(chain, keys.authority)) {
    keys.authority = issuer->key;
    keys.closed = keys.closed || issuer->kind == CertificateKind::AUTHORITY;
  }
  return keys;
}

}  // namespace

Trust::Trust(Clock& clock, kj::Own<KeyStore> store, std::vector<MachineKeys> keys)
    : store_(kj::mv(store)), audit_(kj::refcounted<AuditLog>(clock)), keys_(kj::mv(keys)) {
  reload();
}

Trust::~Trust() = default;

// --- what the process knows ---

void Trust::useCluster(const Uuid& cluster) {
  if (cluster == cluster_) return;
  if (cluster_) {
    roster_ = {};
    revoked_.clear();
    closed_ = false;
    authority_.reset();
  }
  cluster_ = cluster;
  refresh();
}

void Trust::useClusterAt(const std::vector<std::string>& nameServers) {
  for (auto& address : nameServers) {
    if (auto* keys = pinnedAt(address); keys != nullptr && !cluster_) useCluster(keys->cluster);
  }
}

void Trust::setRoster(Roster roster) {
  if (roster == roster_) return;
  roster_ = kj::mv(roster);
  closed_ = closed_ || roster_.mode == SecurityMode::CLOSED;
  for (auto& [id, machine] : roster_.machines) {
    if (machine.role == Role::REVOKED) revoked_.insert(id);
  }
  refresh();
}

void Trust::close() {
  closed_ = true;
  refresh();
}

void Trust::addRevoked(const std::set<MachineId>& machines) {
  revoked_.insert(machines.begin(), machines.end());
  changed_.wake();
}

void Trust::setAuthority(const Authority& authority) {
  if (authority_ && authority_->certificates == authority.certificates) return;
  authority_ = authority;
  refresh();
}

void Trust::reload() {
  // A key that can no longer be read stays in use: the process may have given up root.
  if (store_.get() == nullptr) return;
  auto loaded = store_->load();
  if (loaded == stored_) return;
  for (auto& one : loaded) {
    if (std::ranges::count(stored_, one) != 0) continue;
    std::erase_if(keys_, [&](auto& old) { return old.cluster == one.cluster; });
    keys_.push_back(one);
  }
  stored_ = kj::mv(loaded);
  refresh();
}

void Trust::learn(const MachineKeys& learned) {
  for (auto& keys : keys_) {
    if (keys.cluster != learned.cluster || keys == learned) continue;
    if (store_.get() != nullptr) store_->update(keys, learned);
    keys = learned;
  }
}

void Trust::refresh() {
  MachineId self;
  Uuid authority;
  Certificates presented;
  auto* own = keys();
  if (own != nullptr && !own->privateKey.empty()) {
    auto subject = leafOf(own->certificates).value();
    self = subject.key;
    ownName_ = subject.name;
    presented = own->certificates;
    if (authority_) {
      presented =
          authority_->issue(publicKeyOf(own->privateKey), CertificateKind::SERVER, ownName_);
    }
    auto learned = following(*own, presented);
    learned.closed = learned.closed || closed_;
    learn(learned);
    authority = own->authority;
  }
  if (self != self_ || authority != trustedAuthority_ || presented != presented_) {
    ++epoch_;
    self_ = self;
    trustedAuthority_ = authority;
    presented_ = kj::mv(presented);
    identity_ = nullptr;
    if (self) identity_ = kj::refcounted<TlsIdentity>(own->privateKey, presented_);
  }
  changed_.wake();
}

const MachineKeys* Trust::find(const Uuid& cluster) const {
  auto found = std::ranges::find(keys_, cluster, &MachineKeys::cluster);
  return found == keys_.end() ? nullptr : &*found;
}

const MachineKeys* Trust::pinnedAt(const std::string& address) const {
  for (auto& keys : keys_) {
    if (std::ranges::count(keys.addresses, address) != 0) return &keys;
  }
  return nullptr;
}

const MachineKeys* Trust::keys() const {
  return find(cluster_);
}

bool Trust::isClosed() const {
  return closed_ || (keys() != nullptr && keys()->closed);
}

bool Trust::acceptsToken(std::string_view token) const {
  return !isClosed() || sha256(token) == roster_.tokenHash;
}

Role Trust::roleOf(const Subject& subject, bool certified) const {
  if (revoked_.contains(subject.key)) return Role::REVOKED;
  if (auto listed = roster_.roleOf(subject.key); listed != Role::NONE) return listed;
  bool isServer = subject.kind == CertificateKind::SERVER;
  return isServer && (certified || subject.key == self_) ? Role::SERVER : Role::NONE;
}

// --- accepting ---

Task<Trust::Accepted> Trust::accept(kj::Own<kj::AsyncIoStream> stream) {
  kj::byte first = 0;
  co_await stream->read(&first, 1);
  stream = kj::heap<PeekedStream>(kj::mv(stream), first);
  if (first != kTlsFirstByte) co_return Accepted{kj::mv(stream), {.epoch = epoch_}};
  KJ_REQUIRE(identity_.get() != nullptr, "this machine has no key");
  auto epoch = epoch_;
  auto tls = co_await tlsHandshake(kj::mv(stream), TlsSide::SERVER, kj::addRef(*identity_));
  // A successor of the authority counts for this connection alone: only a server that we dialed moves it (A6).
  PeerProof proof{PeerProof::TLS, leafOf(tls.peer),
                  issuerOf(tls.peer, trustedAuthority_).has_value(), epoch};
  co_return Accepted{kj::mv(tls.stream), kj::mv(proof)};
}

RpcCaller Trust::judge(const PeerProof& proof) const {
  RpcCaller caller{.access = Access::STRANGER, .overTls = proof.channel == PeerProof::TLS};
  if (proof.channel == PeerProof::UNIX) {
    return {
        .access = self_ ? Access::SERVER : Access::UNCHECKED, .machine = self_, .name = ownName_};
  }
  if (proof.channel == PeerProof::PLAIN && !isClosed()) return {};
  if (!proof.subject) {
    caller.refusal = denial(
        "this is a secure cluster, and this program has no key for it. If the machine has joined, "
        "use root and a current version of DFS; otherwise " +
        std::string(kJoinAdvice));
    return caller;
  }
  caller.machine = proof.subject->key;
  if (auto listed = roster_.machines.find(caller.machine); listed != roster_.machines.end()) {
    caller.name = listed->second.name;
  }
  switch (roleOf(*proof.subject, proof.certified)) {
    case Role::SERVER:
      caller.access = Access::SERVER;
      if (caller.name.empty()) caller.name = proof.subject->name;
      break;
    case Role::CLIENT:
      caller.access = Access::CLIENT;
      break;
    case Role::RESTRICTED:
      caller.access = Access::RESTRICTED;
      break;
    case Role::REVOKED:
      caller.refusal = std::string(kRevoked) + ". To admit it again, " + std::string(kJoinAdvice);
      break;
    default:
      caller.refusal =
          roster_.machines.empty()
              ? "this server has not yet learned who belongs to the cluster"
              : denial((proof.subject->cluster == cluster_
                            ? "the cluster does not list this machine, as after a restore from a "
                              "backup made before it joined; "
                            : "this machine's certificate is from another cluster; ") +
                       std::string(kJoinAdvice));
  }
  return caller;
}

bool Trust::isCertifiedButUnlisted(const PeerProof& proof) const {
  return proof.subject && proof.certified && roleOf(*proof.subject, true) == Role::NONE;
}

// --- dialing ---

const MachineKeys* Trust::keysFor(const std::string& address) const {
  if (cluster_) return keys();
  if (auto* pinned = pinnedAt(address)) return pinned;
  return keys_.empty() ? nullptr : &keys_.front();
}

bool Trust::requiresTls(const std::string& address) const {
  if (cluster_) return isClosed();
  auto* pinned = pinnedAt(address);
  return pinned != nullptr && pinned->closed;
}

kj::Own<TlsIdentity> Trust::identityFor(const MachineKeys& keys) {
  if (keys.cluster == cluster_ && identity_.get() != nullptr) return kj::addRef(*identity_);
  return kj::refcounted<TlsIdentity>(keys.privateKey, keys.certificates);
}

const MachineKeys* Trust::otherKeysFor(const std::string& address,
                                       const Certificates& server) const {
  auto subject = leafOf(server);
  if (!subject || cluster_ || pinnedAt(address) != nullptr) return nullptr;
  auto* other = find(subject->cluster);
  return other == keysFor(address) ? nullptr : other;
}

std::string Trust::verifyServer(const Uuid& cluster, const std::string& address,
                                const Certificates& server) {
  auto subject = leafOf(server);
  auto* keys = find(cluster);
  if (keys == nullptr || !subject || subject->cluster != cluster ||
      (cluster_ && cluster_ != cluster)) {
    return denial("the server there has a certificate of another cluster than " +
                  std::string(toString(cluster).cStr()) +
                  ". Check the address; if that cluster is gone, remove its directory from "
                  "/etc/dfs/keys");
  }
  auto role = roleOf(*subject, issuerOf(server, keys->authority).has_value());
  if (role == Role::REVOKED) return "the server there was revoked";
  if (role != Role::SERVER) {
    return denial(
        "the server there has no certificate of the authority that this machine trusts. If the "
        "cluster was restored without its current recovery phrase, " +
        std::string(kJoinAdvice));
  }
  auto learned = following(*keys, server);
  if (!cluster_ && pinnedAt(address) == nullptr && learned.addresses.size() < kPinnedAddressesMax) {
    learned.addresses.push_back(address);
  }
  if (learned != *keys) {
    learn(learned);
    refresh();
  }
  useCluster(cluster);
  return "";
}

}  // namespace dfs
