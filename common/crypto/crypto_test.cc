// Method: chains that are real or forged, texts as people paste them, and TLS over a pipe.

#include "common/crypto/invitation.h"
#include "common/crypto/machine_keys.h"
#include "common/crypto/tls.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

constexpr Uuid kSomeCluster{1, 2};

Invitation someInvitation() {
  return {Role::RESTRICTED, true,        kSomeCluster,
          {3, 4},           newSecret(), {"host1:7400", "[fd00::1]:7400"}};
}

TEST(Certificates, AChainIsFollowedForwardsOnly) {
  auto first = Authority::create(kSomeCluster, newSecret());
  auto third = first.rotated().rotated();
  auto old = issueServerKeys(first, "old"), current = issueServerKeys(third, "new");
  EXPECT_EQ(issuerOf(current.certificates, first.subject().key).value().key, third.subject().key);
  EXPECT_FALSE(issuerOf(old.certificates, third.subject().key));
  auto subject = leafOf(current.certificates).value();
  EXPECT_EQ(subject.key, machineOf(current.privateKey));
  EXPECT_EQ(subject.cluster, kSomeCluster);
  EXPECT_EQ(subject.name, "new");
}

TEST(Certificates, TheAuthoritysCertificateBehindAForgedOneProvesNothing) {
  auto real = Authority::create(kSomeCluster, newSecret());
  Authority forger{newSecret(), real.certificates};
  auto trusted = real.subject().key;
  EXPECT_FALSE(issuerOf(issueServerKeys(forger, "forged").certificates, trusted));
  EXPECT_FALSE(issuerOf(issueServerKeys(forger.rotated(), "forged").certificates, trusted));
  EXPECT_FALSE(issuerOf(real.certificates, trusted));
  EXPECT_FALSE(issuerOf({"garbage", real.certificates[0]}, trusted));
}

TEST(Certificates, ThePhraseGivesTheSameAuthorityInEveryVersion) {
  auto authority = Authority::create(kSomeCluster, "0123456789abcdef");
  EXPECT_EQ(std::string(toString(authority.subject().key).cStr()),
            "acd10813-c43a-af2d-e3d6-9628a4e48da6");
  EXPECT_EQ(recoveryPhraseText({kSomeCluster, authority.secret}),
            "gaytem-zugu3d-oobzmf-rggzdf-myaaaa-aaaaaa-aaiaaa-aaaaaa-aabpop-wini");
}

TEST(Invitation, SurvivesBeingPasted) {
  auto invitation = someInvitation();
  auto text = invitationText(invitation), upper = text;
  for (auto& letter : upper) letter = static_cast<char>(toupper(letter));
  for (auto& pasted : {text, "  " + text + " \r\n", text.substr(0, 60) + "\n  " + text.substr(60),
                       "\xef\xbb\xbf" + text + "\xc2\xa0", upper}) {
    EXPECT_EQ(parseInvitation(pasted), invitation) << pasted;
  }
  for (auto* host : {"host1", "dfs-1.example.org:7400", "10.0.0.1"})
    EXPECT_FALSE(looksLikeInvitation(host));
}

TEST(Invitation, EveryTypoAndEveryCutIsNoticed) {
  auto text = invitationText(someInvitation());
  for (size_t i = 0; i < text.size(); ++i) {
    auto typo = text;
    typo[i] = typo[i] == 'a' ? 'b' : 'a';
    EXPECT_FALSE(parseInvitation(typo)) << i;
    EXPECT_TRUE(looksLikeInvitation(typo)) << i;
    EXPECT_FALSE(parseInvitation(text.substr(0, i))) << i;
  }
  RecoveryPhrase phrase{kSomeCluster, newSecret()};
  EXPECT_EQ(parseRecoveryPhrase(" " + recoveryPhraseText(phrase) + "\n"), phrase);
  EXPECT_FALSE(parseRecoveryPhrase(recoveryPhraseText(phrase).substr(1)));
}

struct TlsPair {
  TlsPair(const std::string& clientKey, const Certificates& clientChain) {
    auto pipe = io.provider->newTwoWayPipe();
    auto own = issueServerKeys(Authority::create(kSomeCluster, newSecret()), "server");
    kj::Promise<TlsConnection> accepted =
        tlsHandshake(kj::mv(pipe.ends[0]), TlsSide::SERVER,
                     kj::refcounted<TlsIdentity>(own.privateKey, own.certificates));
    client = kj::Promise<TlsConnection>(
                 tlsHandshake(kj::mv(pipe.ends[1]), TlsSide::CLIENT,
                              kj::refcounted<TlsIdentity>(clientKey, clientChain)))
                 .wait(io.waitScope);
    server = accepted.wait(io.waitScope);
    EXPECT_EQ(client.peer, own.certificates);
  }

  kj::AsyncIoContext io = kj::setupAsyncIo();
  TlsConnection client, server;
};

TEST(Tls, CarriesPiecesOfAnySizeAndTellsWhoThePeerIs) {
  auto authority = Authority::create(kSomeCluster, newSecret());
  for (size_t i = 0; i < 2 * kAuthoritiesMax; ++i) authority = authority.rotated();
  auto keys = issueServerKeys(authority, "client");
  TlsPair pair(keys.privateKey, keys.certificates);
  EXPECT_EQ(pair.server.peer, keys.certificates);

  std::vector<std::string> texts;
  std::vector<Bytes> pieces;
  std::string all;
  for (size_t size : {24, 1, 16'384, 16'385, 7, 3'000'000, 100}) texts.push_back(newSecret(size));
  for (auto& text : texts) {
    pieces.push_back(asBytes(text));
    all += text;
  }
  auto written = pair.client.stream->write(kj::arrayPtr(pieces.data(), pieces.size()))
                     .then([&]() { pair.client.stream->shutdownWrite(); })
                     .eagerlyEvaluate(nullptr);
  EXPECT_TRUE(asString(pair.server.stream->readAllBytes().wait(pair.io.waitScope)) == all);
}

TEST(Tls, AClientMayBeAnonymous) {
  EXPECT_TRUE(TlsPair("", {}).server.peer.empty());
}

}  // namespace
}  // namespace dfs
