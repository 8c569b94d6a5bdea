// What a client says of its own commands before it has sent them is what the name server says when it applies them.

#include "fuse-client/meta/predictor.h"
#include "common/posix/acl.h"
#include "common/posix/xattr.h"
#include "nameserver/meta/policy.h"
#include "nameserver/meta/store.h"
#include "nameserver/session/leases/confinement.h"
#include "tests/support/nameserver/test_sessions.h"

namespace dfs {
namespace {

using schema::Kind;
using sessions_test::FakeReplicator;

constexpr uint32_t kBlock = 4096;

std::string attributesText(schema::Attr::Reader a) {
  // All that a program is told.
  auto time = [](schema::Time::Reader t) { return kj::str(t.getSec(), ".", t.getNsec()); };
  return kj::str("ino ", a.getIno(), " kind ", static_cast<int>(a.getKind()), " mode ", a.getMode(),
                 " owner ", a.getUid(), ":", a.getGid(), " links ", a.getNlink(), " size ",
                 a.getSize(), " allocated ", a.getAllocated(), " blocks of ", a.getBlockBytes(),
                 " xattrs ", a.getXattrs(), " a ", time(a.getAtime()), " m ", time(a.getMtime()),
                 " c ", time(a.getCtime()), " b ", time(a.getBtime()), " mtime set ",
                 a.getMtimeSet())
      .cStr();
}

kj::Array<kj::byte> aclOf(uint32_t mode, bool withMask) {
  // Version 2 of the kernel's form: the three entries that a mode has, and perhaps a mask.
  kj::Vector<kj::byte> bytes;
  bytes.addAll(std::initializer_list<kj::byte>{2, 0, 0, 0});
  std::pair<kj::byte, uint32_t> entries[] = {
      {0x01, mode >> 6}, {0x04, mode >> 3}, {0x10, mode >> 1}, {0x20, mode}};
  for (auto [tag, rights] : entries) {
    if (tag == 0x10 && !withMask) continue;
    bytes.addAll(std::initializer_list<kj::byte>{tag, 0, static_cast<kj::byte>(rights & 7), 0, 255,
                                                 255, 255, 255});
  }
  return bytes.releaseAsArray();
}

struct Both {
  SimRandom random;
  SimWorld world{1};
  kj::Own<SimProcess> process = world.machine("client").process("/data");
  TestKv kv;
  Queries queries{kv};
  FakeReplicator server{kv};
  KernelCache kernel{process->env.clock};
  MetadataCache cache{process->env.clock, kernel};
  Acl inherited;
  uint32_t links = 0;
  Predictor predictor{cache, [](InodeId) { return true; },
                      [this](InodeId directory) {
                        inherited = meta::Store(kv).defaultAcl(directory);
                        return &inherited;
                      }};
  std::vector<InodeId> inodes{kRootInode}, directories{kRootInode};
  Restrictions restrictions;
  uint64_t next = 1000;  // inode
  Time now{1'000'000, 0};
  std::map<InodeId, StoragePolicy> policies;
  uint32_t crossings = 0;
  uint32_t foreseen = 0, asked = 0, moves = 0, inheritances = 0, forbidden = 0;

  explicit Both(uint64_t seed) : random(seed) {
    capnp::MallocMessageBuilder message;
    auto cluster = message.initRoot<schema::Command>().getDo().initCreateCluster();
    toWire(Uuid{1, 2}, cluster.initUuid());
    cluster.setRootMode(0777);
    cluster.setBlockBytes(kBlock);
    EXPECT_EQ(apply(message), Errno::OK);
    message.initRoot<schema::Command>().getDo().setRaiseFormat(kNameStoreFormat);
    EXPECT_EQ(apply(message), Errno::OK);
    cache.reset();
    cache.renewed(process->env.clock.bootMs(), 0);
  }

  Errno apply(capnp::MallocMessageBuilder& message) {
    auto copy = kj::heap<capnp::MallocMessageBuilder>();
    copy->setRoot(message.getRoot<schema::Command>().asReader());
    auto outcome = world.wait(server.propose(kj::mv(copy)));
    return outcome->getRoot<schema::Outcome>().getErr();
  }
  std::string truth(InodeId ino) {
    capnp::MallocMessageBuilder message;
    auto attr = queries.getattr(ino);
    if (!attr.ok()) return nameOf(attr.err()).cStr();
    toWire(*attr, message.initRoot<schema::Attr>());
    return attributesText(message.getRoot<schema::Attr>());
  }
  void learn(InodeId ino) {
    // As the answers to questions tell it: attributes, and the names of a directory.
    capnp::MallocMessageBuilder message;
    auto answer = message.initRoot<schema::Session::GetattrResults>();
    auto attr = queries.getattr(ino);
    if (!attr.ok() || attr->nlink == 0) return;
    toWire(*attr, answer.initAttr());
    answer.initKeep().setAttr(true);
    cache.insert(answer.asReader());
    if (attr->kind != Kind::DIRECTORY) return;
    auto names = message.initRoot<schema::Session::ReaddirResults>();
    auto all = queries.readdir(ino, MetadataCache::kFirstCookie, 10'000);
    auto list = names.initEntries(static_cast<uint32_t>(all->size()));
    for (uint32_t i = 0; i < list.size(); ++i) {
      auto& name = (*all)[i].name;
      list[i].setName(Bytes(reinterpret_cast<const kj::byte*>(name.data()), name.size()));
      list[i].setIno((*all)[i].ino.value);
      list[i].setCookie((*all)[i].cookie);
    }
    names.setAtEnd(true);
    names.initKeep().setName(true);
    cache.insert(ino, MetadataCache::kFirstCookie, names.asReader());
  }

  std::string name() { return "n" + std::to_string(random.below(12)); }
  static Bytes bytes(const std::string& text) {
    return Bytes(reinterpret_cast<const kj::byte*>(text.data()), text.size());
  }
  InodeId directory() { return directories[random.below(kj::min(directories.size(), size_t(3)))]; }
  uint32_t id() { return static_cast<uint32_t>(random.below(4)); }
  void fill(schema::Command::Builder command) {
    auto by = command.initCredentials();
    by.setUid(id());
    by.setGid(id());
    auto groups = by.initGroups(2);
    groups.set(0, id());
    groups.set(1, id());
    by.setCapabilities(by.getUid() == 0 ? ~uint64_t(0) : 0);
    auto ino = random.chance(50) ? directory() : inodes[random.below(inodes.size())];
    auto what = command.getDo();
    auto kind = random.below(17);
    if (kind >= 15) {
      auto r = what.initLink();
      r.setIno(inodes[random.below(inodes.size())].value);
      r.setParent(ino.value);
      r.setName(bytes(name()));
    } else if (kind < 5) {
      auto r = what.initCreate();
      r.setParent(ino.value);
      r.setName(bytes(name()));
      Kind kinds[] = {Kind::FILE, Kind::DIRECTORY, Kind::SYMLINK, Kind::FIFO, Kind::SOCKET};
      r.setKind(kinds[random.below(5)]);
      r.setMode(static_cast<uint32_t>(random.below(010000)));
      r.setUmask(static_cast<uint32_t>(random.below(0100)));
      if (r.getKind() == Kind::SYMLINK) r.setTarget(kj::StringPtr("target").asBytes());
    } else if (kind < 8) {
      auto r = what.initSetattr();
      r.setIno(ino.value);
      auto set = r.initSet();
      set.setMode(random.chance(50));
      set.setUid(random.chance(20));
      set.setGid(random.chance(20));
      set.setAtime(random.chance(20));
      set.setMtime(random.chance(20));
      set.setAtimeNow(!set.getAtime() && random.chance(20));
      set.setMtimeNow(!set.getMtime() && random.chance(20));
      r.setMode(static_cast<uint32_t>(random.below(010000)));
      r.setUid(id());
      r.setGid(id());
      r.initAtime().setSec(5);
      r.initMtime().setSec(random.chance(50) ? 7 : now.sec + 1000);
    } else if (kind < 10) {
      auto r = what.initUnlink();
      r.setParent(ino.value);
      r.setName(bytes(name()));
      r.setDirectory(random.chance(40));
    } else if (kind < 13) {
      auto r = what.initRename();
      r.setFromParent(ino.value);
      r.setToParent(random.chance(50) ? ino.value : directory().value);
      r.setFromName(bytes(name()));
      r.setToName(bytes(name()));
      r.setNoReplace(random.chance(50));
    } else {
      auto r = what.initSetxattr();
      r.setIno(ino.value);
      bool access = random.chance(70);
      auto name = access ? kAccessAclName : kDefaultAclName;
      r.setName(Bytes(reinterpret_cast<const kj::byte*>(name.data()), name.size()));
      r.setRemove(random.chance(40));
      r.setCreate(random.chance(10));
      r.setReplace(random.chance(10));
      if (!r.getRemove())
        r.setValue(aclOf(static_cast<uint32_t>(random.below(01000)), random.chance(30)));
    }
  }

  bool passesConfinement(schema::Command::Builder command) {
    // As a command that is sent alone. Its credentials are rewritten.
    struct NoRecalls final : RecallSender {
      void sendRecall(SessionId, InodeId, uint64_t) override {}
      void nowHolds(SessionId, InodeId) override {}
    } sender;
    LeaseTable leases(process->env, sender, 1);
    Confinement confinement(queries, leases, SessionId(1), restrictions);
    confinement.rewrite(command);
    return confinement.command(command.asReader()) == Errno::OK;
  }

  void changePolicy() {
    auto ino = directory();
    capnp::MallocMessageBuilder message;
    auto command = message.initRoot<schema::Command>();
    command.initCredentials().setCapabilities(~uint64_t(0));
    auto set = command.getDo().initSetPolicy();
    set.setDirectory(ino.value);
    StoragePolicy policy{static_cast<StorageClass>(random.below(2)), 0};
    if (random.chance(70)) toWire(policy, set.initPolicy());
    bool isGiven = set.hasPolicy();
    if (apply(message) != Errno::OK) return;  // it has been removed
    policies.erase(ino);
    if (isGiven) policies[ino] = policy;
  }
  StoragePolicy policyOf(InodeId ino) {
    for (; !policies.contains(ino); ino = queries.getattr(ino)->parent) {
      if (ino == kRootInode) return {};
    }
    return policies[ino];
  }

  void one() {
    now.nsec += 1000;
    capnp::MallocMessageBuilder message;
    auto command = message.initRoot<schema::Command>();
    fill(command);
    auto what = command.getDo();
    NewInode fresh{InodeId(next), 1, kBlock};
    auto known = predictor.answer(command, now, fresh, restrictions);
    if (restrictions.any() && !passesConfinement(command)) {
      ASSERT_TRUE(known == nullptr) << kj::str(command.asReader()).cStr();
      ++forbidden;
      return;
    }
    if (what.isCreate()) what.getCreate().setIno(next++);
    if (known != nullptr && what.isRename()) {
      // The leases name both policies, and the mount leaves such a rename to the name server (J5).
      auto r = what.getRename();
      InodeId from(r.getFromParent());
      if (policyOf(from) != policyOf(InodeId(r.getToParent()))) {
        known = nullptr;
        ++crossings;
        if (!policies.contains(queries.lookup(from, r.getFromName())->ino))
          ASSERT_EQ(apply(message), Errno::X_DEV);
      }
    }
    if (what.isLink()) {
      // The same goes for a link.
      auto store = queries.store();
      InodeId to(what.getLink().getParent());
      if (known != nullptr &&
          meta::policyOf(store, InodeId(what.getLink().getIno())) != policyOf(to))
        known = nullptr;
      links += known != nullptr;
    }
    auto err = apply(message);
    auto touched = touchedBy(command.asReader().getDo(), [this](InodeId directory,
                                                                capnp::Data::Reader name) {
      return cache
          .lookup(directory, std::string(reinterpret_cast<const char*>(name.begin()), name.size()))
          .orDefault(InodeId());
    });
    auto about = kj::str(command.asReader());
    KJ_IF_MAYBE(answer, known) {
      ++foreseen;
      ASSERT_EQ(err, Errno::OK) << about.cStr();
      auto told = answer->message->getRoot<schema::Session::ApplyResults>().asReader();
      ASSERT_EQ(attributesText(told.getAttr()), truth(InodeId(told.getAttr().getIno())))
          << about.cStr();
      if (told.hasParent())
        ASSERT_EQ(attributesText(told.getParent()), truth(InodeId(told.getParent().getIno())))
            << about.cStr();
      if (auto* source = answer->source.get())
        ASSERT_EQ(attributesText(*source), truth(InodeId(source->getIno()))) << about.cStr();
      moves += answer->source.get() != nullptr;
      inheritances += what.isCreate() && told.getAttr().getXattrs();
      if (answer->changes) {
        auto change = cache.begin(command.asReader(), true);
        cache.insertPredicted(command.asReader(), told, answer->source.get());
      }
    } else {
      ++asked;
      auto change = cache.begin(command.asReader());
      change = nullptr;
      for (auto& one : touched) learn(one.ino);
      if (what.isCreate()) learn(InodeId(what.getCreate().getIno()));
    }
    if (err == Errno::OK && what.isCreate()) inodes.push_back(InodeId(what.getCreate().getIno()));
    if (err == Errno::OK && what.isCreate() && what.getCreate().getKind() == Kind::DIRECTORY)
      directories.push_back(inodes.back());
  }
};

TEST(Predictor, SaysWhatTheNameServerSays) {
  uint32_t foreseen = 0, moves = 0, inheritances = 0, links = 0;
  for (uint64_t seed = 1; seed <= 100; ++seed) {
    Both both(seed);
    both.learn(kRootInode);
    for (int i = 0; i < 500 && !testing::Test::HasFailure(); ++i) both.one();
    ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed;
    foreseen += both.foreseen;
    moves += both.moves;
    inheritances += both.inheritances;
    links += both.links;
  }
  EXPECT_GT(links, 20U);
  EXPECT_GT(foreseen, 1000u) << "the test shows little";
  EXPECT_GT(moves, 5u);
  EXPECT_GT(inheritances, 20u);
}

TEST(Predictor, J5SaysWhatTheNameServerSaysWithinAPolicy) {
  uint32_t moves = 0, crossings = 0;
  for (uint64_t seed = 1; seed <= 300; ++seed) {
    Both both(seed);
    both.learn(kRootInode);
    for (int i = 0; i < 500 && !testing::Test::HasFailure(); ++i)
      i % 20 == 0 ? both.changePolicy() : both.one();
    ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed;
    moves += both.moves;
    crossings += both.crossings;
  }
  EXPECT_GT(moves, 2u) << "the test shows little";
  EXPECT_GT(crossings, 2u);
}

TEST(Predictor, A22SaysWhatTheNameServerSaysToASquashedClient) {
  uint32_t foreseen = 0, forbidden = 0;
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    Both both(seed);
    both.learn(kRootInode);
    // An unrestricted machine leaves files of root's and set-id files first.
    for (int i = 0; i < 100 && !testing::Test::HasFailure(); ++i) both.one();
    both.restrictions.rootSquash = true;
    both.foreseen = 0;
    for (int i = 0; i < 400 && !testing::Test::HasFailure(); ++i) both.one();
    ASSERT_FALSE(testing::Test::HasFailure()) << "seed " << seed;
    foreseen += both.foreseen;
    forbidden += both.forbidden;
  }
  EXPECT_GT(foreseen, 200u) << "the test shows little";
  EXPECT_GT(forbidden, 100u);
}

}  // namespace
}  // namespace dfs
