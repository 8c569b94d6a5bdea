// Method: stores that are maps; a shelf on a simulated disk.

#include "common/base/checksum.h"
#include "common/storage/backup_format.h"
#include "common/storage/backup_shelf.h"
#include "common/text/time_text.h"
#include "nameserver/backup/dump.h"
#include "nameserver/meta/store.h"
#include "tests/sim/world/world.h"
#include "tests/support/nameserver/test_kv.h"

#include <capnp/serialize-packed.h>
#include <gtest/gtest.h>
#include <kj/encoding.h>

namespace dfs {
namespace {

std::string frameOf(Bytes body, uint64_t sum) {
  std::string frame;
  auto add = [&frame](uint64_t number, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) frame += static_cast<char>(number >> (8 * i));
  };
  add(body.size(), backup_format::kLengthBytes);
  add(sum, backup_format::kSumBytes);
  return frame.append(meta::textOf(body));
}

struct World {
  explicit World(uint64_t seed = 1) : sim(seed) {
    meta::ClusterRecord cluster{{1, 2}, 2, 4096};
    cluster.raisedFormat = kNameStoreFormat;
    meta::Store(kv).putMeta(meta::MetaKey::CLUSTER, cluster);
  }

  std::string dump(Clock& clock, size_t* pieces = nullptr) {
    DumpWriter writer(kv, clock);
    std::string all;
    for (auto piece = writer.next(); piece.size() != 0; piece = writer.next()) {
      all += meta::textOf(piece);
      if (pieces != nullptr) ++*pieces;
    }
    return all;
  }
  void addFiles(uint64_t count) {
    for (uint64_t ino = 1000; ino < 1000 + count; ++ino) {
      meta::Inode file;
      file.ino = InodeId(ino);
      file.size = 6000;
      file.atime = file.mtime = file.ctime = {1'700'000'000, uint32_t(ino * 100'003)};
      meta::Store(kv).put(meta::Table::INODE, meta::key(ino), file.encode());
    }
  }

  void change(int times) {
    for (int i = 0; i < times; ++i) {
      auto table = static_cast<KvTable>(sim.random.between(1, 4));
      auto key = meta::key(sim.random.below(300));
      if (sim.random.chance(30)) {
        kv.erase(table, key);
      } else {
        kv.put(table, key, meta::bytesOf(std::string(sim.random.below(8000), 'x')));
      }
    }
  }
  std::string refusalOf(const std::string& dump, Kv* into = nullptr) {
    kj::ArrayInputStream in(meta::bytesOf(dump));
    auto failure = kj::runCatchingExceptions([&]() { readDump(in, into).wait(sim.scope); });
    KJ_IF_MAYBE(e, failure) return e->getDescription().cStr();
    return "";
  }

  SimWorld sim;
  kj::Own<SimProcess> process = sim.machine("m").process("/data");
  TestKv inner;
  ScannedKv kv{kj::Own<Kv>(&inner, kj::NullDisposer::instance)};
};

TEST(Backup, IsTheStoreOfOneMomentWhateverIsWrittenMeanwhile) {
  for (uint64_t seed = 1; seed <= 5; ++seed) {
    World w(seed);
    w.change(2000);
    DumpWriter writer(w.kv, w.process->env.clock);
    std::string dump;
    uint64_t atItsEnd = 0, pieces = 0;
    for (auto piece = writer.next(); piece.size() != 0; piece = writer.next(), ++pieces) {
      dump += meta::textOf(piece);
      atItsEnd = w.inner.digest();
      w.change(100);
    }
    EXPECT_GT(pieces, 4u);
    TestKv copy;
    EXPECT_EQ(w.refusalOf(dump, &copy), "");
    EXPECT_EQ(copy.digest(), atItsEnd);
  }
}

TEST(Backup, ThatNobodyReadsTakesBoundedMemory) {
  World w;
  w.change(2000);
  DumpWriter writer(w.kv, w.process->env.clock);
  writer.next();
  std::string value(size_t(1) << 20, 'x');
  for (size_t bytes = 0; bytes <= KvScan::kChangeBytesMax; bytes += value.size())
    w.kv.put(KvTable(1), meta::key(0), meta::bytesOf(value));
  EXPECT_FALSE(writer.behind());
  EXPECT_ANY_THROW(writer.next());
}

std::string dumpOfFormat1(Kv& kv) {
  // That format has a list of plain records in place of a run.
  std::string file(backup_format::kMagic);
  uint64_t sum = 0;
  auto addPiece = [&](const std::function<void(schema::DumpPiece::Builder)>& fill) {
    capnp::MallocMessageBuilder message;
    fill(message.initRoot<schema::DumpPiece>());
    kj::VectorOutputStream packed;
    capnp::writePackedMessage(packed, message);
    sum = checksum(packed.getArray(), sum);
    file += frameOf(packed.getArray(), sum);
  };
  addPiece([](schema::DumpPiece::Builder piece) {
    piece.initHead().setFormat(1);
    toWire(Uuid{1, 2}, piece.getHead().initCluster());
  });
  std::vector<KvRecord> records{KvRecord::of(KvTable(1), meta::key(1), meta::bytesOf("erased")),
                                KvRecord::of(KvTable(1), meta::key(1), nullptr)};
  for (uint8_t table = 0; table < meta::kTables; ++table) {
    for (auto at = kv.from(KvTable(table), nullptr); at->valid(); at->next())
      records.push_back(KvRecord::of(KvTable(table), at->key(), at->value()));
  }
  addPiece([&records](schema::DumpPiece::Builder piece) {
    auto list = piece.initRecords(static_cast<uint32_t>(records.size()));
    for (uint32_t i = 0; i < list.size(); ++i) {
      list[i].setTable(records[i].table);
      list[i].setKey(meta::bytesOf(records[i].key));
      list[i].setErased(!records[i].value);
      if (records[i].value) list[i].setValue(meta::bytesOf(*records[i].value));
    }
  });
  addPiece([](schema::DumpPiece::Builder piece) { piece.initEnd(); });
  return file;
}

TEST(Backup, OfFormat1IsReadWholeAndIsThreeTimesAsLarge) {
  World w;
  w.addFiles(1000);
  auto old = dumpOfFormat1(w.inner);
  TestKv copy;
  EXPECT_EQ(w.refusalOf(old, &copy), "");
  EXPECT_EQ(copy.digest(), w.inner.digest());
  EXPECT_LT(3 * w.dump(w.process->env.clock).size(), old.size());
}

TEST(Backup, APieceEndsEarlyWhenReadingIsSlow) {
  struct Hurrying final : Clock {
    explicit Hurrying(Clock& of) : real(of) {}
    kj::Timer& timer() override { return real.timer(); }
    uint64_t bootMs() override { return ms += 8; }
    Time wallTime() override { return real.wallTime(); }
    Clock& real;
    uint64_t ms = 0;
  };
  World w;
  w.addFiles(1000);
  Hurrying clock(w.process->env.clock);
  size_t pieces = 0;
  TestKv copy;
  EXPECT_EQ(w.refusalOf(w.dump(clock, &pieces), &copy), "");
  EXPECT_EQ(copy.digest(), w.inner.digest());
  EXPECT_GT(pieces, 50u);
}

TEST(RecordRun, HasTheseBytes) {
  RecordRunWriter run;
  run.add(KvTable(1), meta::key(0x0102), meta::bytesOf("abc"));
  run.add(KvTable(1), meta::key(0x0103), meta::bytesOf("abd"));
  run.add(KvTable(1), meta::key(0x0103), nullptr);
  EXPECT_STREQ(kj::encodeHex(run.bytes()).cStr(),
               "07"
               "15010803"
               "c00102"
               "07616263"
               "06"
               "8003"
               "0464"
               "01"
               "120100");
}

TEST(RecordRun, GivesBackAnyRecordsAndSurvivesAnyDamage) {
  SimRandom random(1);
  auto text = [&random](size_t least, size_t most) {
    std::string made(random.between(least, most), 0);
    for (auto& c : made) c = static_cast<char>(random.chance(60) ? 0 : random.next());
    return made;
  };
  using Records = std::vector<std::tuple<uint8_t, std::string, std::optional<std::string>>>;
  auto read = [](Bytes bytes) {
    Records all;
    readRecordRun(bytes, [&all](KvTable table, Bytes key, kj::Maybe<Bytes> value) {
      auto record = KvRecord::of(table, key, value);
      all.emplace_back(record.table, record.key, record.value);
    });
    return all;
  };
  for (int round = 0; round < 100; ++round) {
    Records records;
    RecordRunWriter run;
    for (int i = 0; i < 20; ++i) {
      auto& [table, key, value] =
          records.emplace_back(random.below(meta::kTables), text(1, 40), text(0, 150));
      if (random.chance(20)) value.reset();
      run.add(KvTable(table), meta::bytesOf(key),
              value ? kj::Maybe<Bytes>(meta::bytesOf(*value)) : nullptr);
    }
    ASSERT_EQ(read(run.bytes()), records);
    auto damaged = kj::heapArray(run.bytes().slice(0, random.between(1, run.bytes().size())));
    damaged[random.below(damaged.size())] ^= 1 << random.below(8);
    KJ_IF_MAYBE(e, kj::runCatchingExceptions([&]() { read(damaged); }))
      EXPECT_NE(std::string(e->getDescription().cStr()).find("malformed"), std::string::npos);
  }
}

TEST(RecordRun, IsRefusedIfItNamesAnUnknownTable) {
  RecordRunWriter run;
  run.add(KvTable(meta::kTables), meta::key(1), nullptr);
  EXPECT_THROW(readRecordRun(run.bytes(), [](auto&&...) {}), kj::Exception);
}

TEST(RecordRun, IsRefusedIfItExpandsBeyondAFrame) {
  RecordRunWriter run;
  std::string zeros(kFrameBytesMax / 2, 0);
  auto read = [&run]() { readRecordRun(run.bytes(), [](auto&&...) {}); };
  run.add(KvTable(1), meta::key(1), meta::bytesOf(zeros));
  EXPECT_NO_THROW(read());
  run.add(KvTable(1), meta::key(2), meta::bytesOf(zeros));
  EXPECT_THROW(read(), kj::Exception);
}

TEST(Backup, IsRefusedWhereverItIsCutOrDamaged) {
  World w;
  auto dump = meta::textOf(DumpWriter(w.kv, w.process->env.clock).next());
  ASSERT_EQ(w.refusalOf(dump), "");
  for (size_t at = 0; at < dump.size(); ++at) {
    auto damaged = dump;
    damaged[at] ^= 0x10;
    for (auto& bad : {damaged, dump.substr(0, at)})
      EXPECT_NE(w.refusalOf(bad).find("backup"), std::string::npos) << at;
  }
}

std::string backupOfOneFrame(Bytes body) {
  return std::string(backup_format::kMagic) + frameOf(body, checksum(body, 0));
}

TEST(Backup, WithoutItsFirstPieceIsRefused) {
  capnp::MallocMessageBuilder message;
  message.initRoot<schema::DumpPiece>().initEnd();
  kj::VectorOutputStream packed;
  capnp::writePackedMessage(packed, message);
  EXPECT_NE(World().refusalOf(backupOfOneFrame(packed.getArray())).find("backup is damaged"),
            std::string::npos);
}

TEST(Backup, WithAValidChecksumOverNonsenseIsNotIntact) {
  World w;
  auto file = w.process->env.disk.open("backup", OpenMode::CREATE).wait(w.sim.scope);
  auto bytes = backupOfOneFrame(meta::bytesOf("nonsense"));
  ASSERT_EQ((*file)->write(0, meta::bytesOf(bytes)).wait(w.sim.scope), Errno::OK);
  ASSERT_EQ((*file)->sync().wait(w.sim.scope), Errno::OK);
  EXPECT_FALSE(backup_format::isIntact(kj::mv(*file)).wait(w.sim.scope));
}

TEST(Backup, AShelfKeepsTheNewestWholeOnesOfEachCluster) {
  World w;
  BackupShelf shelf(w.process->env.disk, "backups");
  auto put = [&](BackupName name, uint64_t offset, std::string_view data) {
    return shelf.put(name, offset, meta::bytesOf(data), 2).wait(w.sim.scope);
  };
  BackupName foreign{1, 0, 1, 0}, clockAhead{2, 0, 5, 4'000'000'000}, later{2, 0, 9, 1000},
      restored{2, 1, 3, 2000}, begun{2, 1, 4, 3000};
  for (auto name : {foreign, clockAhead, later, restored}) {
    ASSERT_EQ(put(name, 0, "abc"), Errno::OK);
    ASSERT_EQ(put(name, 3, ""), Errno::OK);
  }
  EXPECT_EQ(put(begun, 0, "abc"), Errno::OK);
  EXPECT_EQ(put(begun, 6, ""), Errno::STALE);
  EXPECT_EQ(shelf.list().wait(w.sim.scope), (std::vector{foreign, later, restored}));
  EXPECT_EQ(later.text(), "names-00000002-000-000000000009-19700101T001640Z.dump");
  EXPECT_FALSE(BackupName::parse(later.text() + "/../../identity"));
}

TEST(Backup, ItsPeriodIsATimeAsPeopleTypeIt) {
  EXPECT_EQ(parseDuration("90"), 90u);
  EXPECT_EQ(parseDuration("1d1h30m5s"), 91'805u);
  for (auto wrong : {"", "h", "-1h", "1h30", "1.5h", "1y", "99999d", "99999999999s"})
    EXPECT_FALSE(parseDuration(wrong)) << wrong;
}

}  // namespace
}  // namespace dfs
