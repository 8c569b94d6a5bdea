// Metadata backups and snapshots, through each of their readers. An input is a mode, and then either
// the file, or the bodies of its frames, which get valid checksums here.

#include "common/base/checksum.h"
#include "common/cluster/versions.h"
#include "common/storage/backup_format.h"
#include "common/storage/overlay_kv.h"
#include "nameserver/backup/dump.h"
#include "nameserver/meta/keys.h"
#include "tests/fuzz/fuzzing.h"

#include <capnp/serialize-packed.h>

#include <cstdlib>
#include <cstring>

namespace dfs::fuzz {
namespace {

enum class BackupMode : char {
  RAW,
  PACKED,    // bodies as they are in the file
  UNPACKED,  // each body is one segment, in which a mutation changes one field
  COUNT
};

class MemoryFile final : public DiskFile {
 public:
  explicit MemoryFile(std::string_view bytes) : bytes_(bytes) {}

  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    return readNow(offset, into);
  }
  Outcome<size_t> readNow(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    return bytes_.copy(into.asChars().begin(), into.size(), kj::min(offset, bytes_.size()));
  }
  uint64_t size() override { return bytes_.size(); }
  kj::Promise<Errno> write(uint64_t, Bytes) override { abort(); }
  kj::Promise<Errno> sync() override { abort(); }
  kj::Promise<Errno> allocate(uint64_t, uint64_t) override { abort(); }
  kj::Promise<Errno> punch(uint64_t, uint64_t) override { abort(); }
  kj::Promise<Errno> truncate(uint64_t) override { abort(); }

 private:
  const std::string_view bytes_;
};

class NoBacking final : public KvBacking {
  // Takes LMDB's place under the real store, whose checks of tables and keys the readers rely on.
 public:
  kj::Maybe<Bytes> get(uint8_t, Bytes) override { return nullptr; }
  kj::Own<KvCursor> from(uint8_t, Bytes) override { abort(); }
  kj::Promise<Errno> commit(const KvDelta&) override { return Errno::OK; }
  void renew() override {}
};

std::string packed(std::string_view segment) {
  auto words = kj::heapArray<capnp::word>(segment.size() / sizeof(capnp::word) + 1);
  memset(words.asBytes().begin(), 0, words.asBytes().size());
  segment.copy(words.asChars().begin(), segment.size());
  kj::ArrayPtr<const capnp::word> only = words;
  kj::VectorOutputStream out;
  capnp::writePackedMessage(out, kj::arrayPtr(&only, 1));
  return asText(out.getArray());
}

std::string backupOf(BackupMode mode, std::string_view input) {
  if (mode == BackupMode::RAW) return std::string(input);
  std::string file(backup_format::kMagic);
  auto add = [&file](uint64_t number, size_t bytes) {
    for (size_t i = 0; i < bytes; ++i) file += static_cast<char>(number >> (8 * i));
  };
  for (uint64_t sum = 0; !input.empty();) {
    std::string body(takeCounted(input));
    if (mode == BackupMode::UNPACKED) body = packed(body);
    sum = checksum(asBytes(body), sum);
    add(body.size(), backup_format::kLengthBytes);
    add(sum, backup_format::kSumBytes);
    file += body;
  }
  return file;
}

struct Verdicts {
  bool checked = false, loaded = false, intact = false, snapshot = false;
};

Verdicts verdictsOn(std::string_view file, kj::WaitScope& scope) {
  auto reads = [&](Kv* into) {
    kj::ArrayInputStream in(asBytes(file));
    return failureOf([&]() { readDump(in, into).wait(scope); }) == nullptr;
  };
  Verdicts is;
  is.checked = reads(nullptr);
  is.loaded = reads(newOverlayKv(kj::heap<NoBacking>()).get());
  is.intact = backup_format::isIntact(kj::heap<MemoryFile>(file)).wait(scope);
  MemoryFile snapshot(file);
  is.snapshot = failureOf([&]() { readSnapshot(snapshot, nullptr).wait(scope); }) == nullptr;
  return is;
}

void runBackups(std::string_view input, kj::WaitScope& scope) {
  auto mode = static_cast<BackupMode>(takeByte(input) % static_cast<int>(BackupMode::COUNT));
  auto is = verdictsOn(backupOf(mode, input), scope);
  verify(is.checked || !is.loaded, "what can be loaded passes the check");
  verify(is.checked || !is.snapshot, "a snapshot is a backup");
  verify(is.intact || !is.checked, "a backup that passes the check is not set aside as damaged");
}

std::string segmentOf(void (*fill)(schema::DumpPiece::Builder)) {
  capnp::MallocMessageBuilder message;
  fill(message.initRoot<schema::DumpPiece>());
  return asText(message.getSegmentsForOutput()[0].asBytes());
}

Seeds backupSeeds(kj::WaitScope& scope) {
  auto head = segmentOf([](schema::DumpPiece::Builder piece) {
    auto to = piece.initHead();
    to.setFormat(kDumpFormat);
    toWire(Uuid{1, 2}, to.initCluster());
    to.initEpochs(2)[1].setChain(3);
  });
  auto records = segmentOf([](schema::DumpPiece::Builder piece) {
    auto list = piece.initRecords(4);
    for (auto record : list) {
      record.setTable(meta::kTables - 1);
      record.setKey(asBytes("key"));
    }
    list[0].setValue(asBytes("value"));
    list[1].setErased(true);
  });
  auto run = segmentOf([](schema::DumpPiece::Builder piece) {
    RecordRunWriter writer;
    writer.add(KvTable(1), asBytes("key"), asBytes("value"));
    writer.add(KvTable(1), asBytes("key"), nullptr);
    piece.setRun(writer.bytes());
  });
  auto end = segmentOf([](schema::DumpPiece::Builder piece) {
    auto position = piece.initEnd().initPosition();
    position.setIndex(7);
    position.setConfiguration(asBytes("members"));
  });
  std::string segments, bodies;
  for (auto& segment : {head, records, run, end}) {
    segments += counted(segment);
    bodies += counted(packed(segment));
  }
  auto file = backupOf(BackupMode::UNPACKED, segments);
  auto is = verdictsOn(file, scope);
  verify(is.checked && is.loaded && is.intact && is.snapshot, "each reader accepts the seed");
  return {static_cast<char>(BackupMode::RAW) + file, static_cast<char>(BackupMode::PACKED) + bodies,
          static_cast<char>(BackupMode::UNPACKED) + segments,
          static_cast<char>(BackupMode::UNPACKED) + counted(records)};
}

}  // namespace

const FuzzTarget kBackups{"backups", runBackups, backupSeeds};

}  // namespace dfs::fuzz
