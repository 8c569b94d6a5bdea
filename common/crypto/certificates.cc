#include "common/crypto/certificates.h"

#include "common/crypto/gnutls_handles.h"
#include "common/crypto/machine_keys.h"

#include <algorithm>
#include <array>

namespace dfs {
namespace gnutls {

Handle<gnutls_x509_privkey_int> importPrivateKey(const std::string& privateKey) {
  // PKCS #8 (RFC 8410) is the one form from which GnuTLS computes the public key.
  using namespace std::string_literals;
  KJ_REQUIRE(privateKey.size() == kKeyBytes, "a private key has the wrong length");
  auto der = "\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20"s + privateKey;
  auto datum = datumOf(der);
  auto key = make(gnutls_x509_privkey_init, gnutls_x509_privkey_deinit);
  check(gnutls_x509_privkey_import_pkcs8(key.get(), &datum, GNUTLS_X509_FMT_DER, nullptr,
                                         GNUTLS_PKCS_PLAIN));
  return key;
}

Handle<gnutls_x509_crt_int> importCertificate(const std::string& der) {
  auto certificate = make(gnutls_x509_crt_init, gnutls_x509_crt_deinit);
  auto datum = datumOf(der);
  if (gnutls_x509_crt_import(certificate.get(), &datum, GNUTLS_X509_FMT_DER) < 0) {
    certificate.reset();
  }
  return certificate;
}

}  // namespace gnutls

namespace {

constexpr std::array<std::string_view, 4> kKindNames = {"server", "client", "authority",
                                                        "converting authority"};

bool isAuthority(CertificateKind kind) {
  return kind == CertificateKind::AUTHORITY || kind == CertificateKind::CONVERTING_AUTHORITY;
}

std::string authorityKeyOf(const std::string& secret) {
  KJ_REQUIRE(secret.size() == kSecretBytes, "the authority's secret has the wrong length");
  constexpr std::string_view kPurpose = "DFS certificate authority";
  std::string key(kKeyBytes, '\0');
  gnutls::check(gnutls_hmac_fast(GNUTLS_MAC_SHA256, secret.data(), secret.size(), kPurpose.data(),
                                 kPurpose.size(), key.data()));
  return key;
}

std::string subjectField(gnutls_x509_crt_t certificate, const char* oid) {
  std::array<char, 256> text{};
  size_t size = text.size();
  if (gnutls_x509_crt_get_dn_by_oid(certificate, oid, 0, 0, text.data(), &size) < 0) return "";
  return {text.data(), size};
}

std::string sign(const std::string& publicKey, const Subject& subject,
                 const std::string& issuerSecret, const std::string* issuerCertificate) {
  // Without an issuer's certificate it is self-signed.
  using gnutls::check;
  KJ_REQUIRE(publicKey.size() == kKeyBytes, "a public key has the wrong length");
  auto key = gnutls::make(gnutls_pubkey_init, gnutls_pubkey_deinit);
  auto point = gnutls::datumOf(publicKey);
  check(gnutls_pubkey_import_ecc_raw(key.get(), GNUTLS_ECC_CURVE_ED25519, &point, nullptr));

  auto owned = gnutls::make(gnutls_x509_crt_init, gnutls_x509_crt_deinit);
  auto* made = owned.get();
  check(gnutls_x509_crt_set_version(made, 3));
  check(gnutls_x509_crt_set_pubkey(made, key.get()));
  auto serial = "\x01" + bytesOfUuid(fingerprint(publicKey));
  check(gnutls_x509_crt_set_serial(made, serial.data(), serial.size()));
  check(gnutls_x509_crt_set_activation_time(made, 0));
  check(gnutls_x509_crt_set_expiration_time(made, -1));
  auto setField = [made](const char* oid, std::string_view text) {
    check(gnutls_x509_crt_set_dn_by_oid(made, oid, 0, text.data(), text.size()));
  };
  setField(GNUTLS_OID_X520_ORGANIZATION_NAME, toString(subject.cluster).cStr());
  setField(GNUTLS_OID_X520_ORGANIZATIONAL_UNIT_NAME,
           kKindNames.at(static_cast<size_t>(subject.kind)));
  setField(GNUTLS_OID_X520_COMMON_NAME, subject.name);
  bool signs = isAuthority(subject.kind);
  check(gnutls_x509_crt_set_basic_constraints(made, signs, -1));
  check(gnutls_x509_crt_set_key_usage(
      made, signs ? GNUTLS_KEY_KEY_CERT_SIGN : GNUTLS_KEY_DIGITAL_SIGNATURE));

  auto issuer = gnutls::importCertificate(issuerCertificate != nullptr ? *issuerCertificate : "");
  auto issuerKey = gnutls::importPrivateKey(authorityKeyOf(issuerSecret));
  check(gnutls_x509_crt_sign2(made, issuer ? issuer.get() : made, issuerKey.get(),
                              GNUTLS_DIG_SHA512, 0));
  gnutls_datum_t der{};
  check(gnutls_x509_crt_export2(made, GNUTLS_X509_FMT_DER, &der));
  return gnutls::take(der);
}

std::string signAuthority(const Uuid& cluster, const std::string& secret, CertificateKind kind,
                          const Authority* predecessor) {
  auto key = publicKeyOf(authorityKeyOf(secret));
  Subject subject{{}, cluster, kind, shortId(fingerprint(key))};
  if (predecessor == nullptr) return sign(key, subject, secret, nullptr);
  return sign(key, subject, predecessor->secret, &predecessor->certificates.at(0));
}

bool isSignedBy(const std::string& certificate, const std::string& issuer) {
  auto child = gnutls::importCertificate(certificate), parent = gnutls::importCertificate(issuer);
  auto* trusted = parent.get();
  unsigned status = 0;
  unsigned flags = GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;
  return child && parent && gnutls_x509_crt_verify(child.get(), &trusted, 1, flags, &status) >= 0 &&
         status == 0;
}

}  // namespace

std::string newPrivateKey() {
  return newSecret(kKeyBytes);
}

std::string publicKeyOf(const std::string& privateKey) {
  gnutls_datum_t point{};
  gnutls::check(gnutls_x509_privkey_export_ecc_raw(gnutls::importPrivateKey(privateKey).get(),
                                                   nullptr, &point, nullptr, nullptr));
  return gnutls::take(point);
}

std::optional<Subject> subjectOf(const std::string& certificate) {
  auto parsed = gnutls::importCertificate(certificate);
  if (!parsed ||
      gnutls_x509_crt_get_pk_algorithm(parsed.get(), nullptr) != GNUTLS_PK_EDDSA_ED25519) {
    return std::nullopt;
  }
  gnutls_ecc_curve_t curve{};
  gnutls_datum_t point{};
  if (gnutls_x509_crt_get_pk_ecc_raw(parsed.get(), &curve, &point, nullptr) < 0)
    return std::nullopt;
  auto key = fingerprint(gnutls::take(point));
  auto cluster = parseUuid(subjectField(parsed.get(), GNUTLS_OID_X520_ORGANIZATION_NAME).c_str());
  auto* kind = std::find(kKindNames.begin(), kKindNames.end(),
                         subjectField(parsed.get(), GNUTLS_OID_X520_ORGANIZATIONAL_UNIT_NAME));
  if (cluster == nullptr || kind == kKindNames.end()) return std::nullopt;
  return Subject{key, KJ_ASSERT_NONNULL(cluster),
                 static_cast<CertificateKind>(kind - kKindNames.begin()),
                 subjectField(parsed.get(), GNUTLS_OID_X520_COMMON_NAME)};
}

std::optional<Subject> issuerOf(const Certificates& chain, const Uuid& trustedAuthority) {
  // Only the key of the trusted certificate counts: whoever sent the chain may have made up the rest of it.
  for (size_t i = 1; i < chain.size() && i <= kAuthoritiesMax; ++i) {
    auto authority = subjectOf(chain[i]);
    if (!authority || !isAuthority(authority->kind) || !isSignedBy(chain[i - 1], chain[i])) break;
    if (authority->key == trustedAuthority) return subjectOf(chain[1]);
  }
  return std::nullopt;
}

Authority Authority::create(const Uuid& cluster, std::string secret, CertificateKind kind) {
  auto certificate = signAuthority(cluster, secret, kind, nullptr);
  return {std::move(secret), {certificate}};
}

Authority Authority::rotated() const {
  Authority next{newSecret(), certificates};
  next.certificates.insert(
      next.certificates.begin(),
      signAuthority(subject().cluster, next.secret, CertificateKind::AUTHORITY, this));
  if (next.certificates.size() > kAuthoritiesMax) next.certificates.pop_back();
  return next;
}

Subject Authority::subject() const {
  return subjectOf(certificates.at(0)).value();
}

Certificates Authority::issue(const std::string& publicKey, CertificateKind kind,
                              const std::string& name) const {
  auto chain = certificates;
  chain.insert(chain.begin(),
               sign(publicKey, {{}, subject().cluster, kind, name}, secret, &certificates.at(0)));
  return chain;
}

MachineKeys issueServerKeys(const Authority& authority, const std::string& name) {
  auto issuer = authority.subject();
  MachineKeys keys;
  keys.cluster = issuer.cluster;
  keys.privateKey = newPrivateKey();
  keys.certificates = authority.issue(publicKeyOf(keys.privateKey), CertificateKind::SERVER, name);
  keys.role = Role::SERVER;
  keys.authority = issuer.key;
  keys.closed = issuer.kind == CertificateKind::AUTHORITY;
  return keys;
}

}  // namespace dfs
