#include "nameserver/group/repair_files.h"

#include "common/base/checksum.h"
#include "common/storage/damaged_file.h"
#include "common/text/sentence.h"
#include "nameserver/meta/store.h"

namespace dfs {
namespace {

constexpr const char* kLogMark = "damaged-log";
constexpr const char* kDatabaseMark = "damaged-database";
constexpr const char* kRepairedFile = "repaired";
constexpr size_t kNoteBytesMax = 1u << 20;

struct Note {
  // On disk: a checksum of the rest, the number, the text. Numbers have 8 bytes, big-endian.
  bool exists = false;
  bool intact = false;
  uint64_t number = 0;
  std::string text = {};
};

void requireWritten(Errno err, const char* name) {
  if (err != Errno::OK) KJ_FAIL_REQUIRE(kj::str("cannot write the file ", name, ": ", nameOf(err)));
}

Task<Note> readNote(Disk& disk, const char* name) {
  auto file = co_await disk.open(name, OpenMode::MUST_EXIST);
  Note note{.exists = file.err() != Errno::NO_ENT};
  if (!file.ok()) co_return note;
  auto bytes = kj::heapArray<kj::byte>(kj::min((*file)->size(), kNoteBytesMax));
  auto got = co_await (*file)->read(0, bytes);
  note.intact = got.ok() && *got == bytes.size() && bytes.size() >= 16 &&
                meta::keyNumber(bytes, 0) == checksum(bytes.slice(8, bytes.size()));
  if (!note.intact) co_return note;
  note.number = meta::keyNumber(bytes, 1);
  note.text = meta::textOf(bytes.slice(16, bytes.size()));
  co_return note;
}

Task<void> removeNote(Disk& disk, const char* name) {
  auto err = co_await disk.remove(name);
  if (err == Errno::OK) err = co_await disk.syncDirectory("");
  if (err != Errno::NO_ENT) requireWritten(err, name);
}

Task<void> writeNote(Disk& disk, const char* name, uint64_t number, std::string text) {
  text = meta::textOf(meta::key(number)) + text;
  text = meta::textOf(meta::key(checksum(meta::bytesOf(text)))) + text;
  auto draft = kj::str(name, ".new");
  co_await removeNote(disk, draft.cStr());
  auto file = co_await disk.open(draft, OpenMode::CREATE_NEW);
  auto err = file.err();
  if (err == Errno::OK) err = co_await (*file)->writeAndSync(0, meta::bytesOf(text));
  if (err == Errno::OK) err = co_await disk.rename(draft, name);
  if (err == Errno::OK) err = co_await disk.syncDirectory("");
  requireWritten(err, name);
}

}  // namespace

Task<std::optional<KnownPeers>> loadPeers(Disk& disk) {
  auto note = co_await readNote(disk, kPeersFile);
  std::optional<KnownPeers> peers;
  if (note.intact) peers = KnownPeers{note.number, decodeConfiguration(meta::bytesOf(note.text))};
  co_return peers;
}

Task<void> savePeers(Disk& disk, const KnownPeers& peers) {
  return writeNote(disk, kPeersFile, peers.self, meta::textOf(encode(peers.configuration)));
}

Task<void> forgetPeers(Disk& disk) {
  return removeNote(disk, kPeersFile);
}

Damage damageOf(const kj::Exception& exception) {
  return {isDamage(exception, "the log") || isDamage(exception, "term and vote"),
          sentenceOf(exception)};
}

Task<std::optional<Damage>> loadDamageMark(Disk& disk) {
  std::optional<Damage> damage;
  for (auto name : {kDatabaseMark, kLogMark}) {
    auto note = co_await readNote(disk, name);
    if (note.exists)
      damage = Damage{name == kLogMark, note.intact ? note.text : "its data is damaged"};
  }
  co_return damage;
}

Task<void> markDamage(Disk& disk, Damage damage) {
  return writeNote(disk, damage.ofLog ? kLogMark : kDatabaseMark, 0, kj::mv(damage.text));
}

Task<Repair> loadLastRepair(Disk& disk) {
  auto note = co_await readNote(disk, kRepairedFile);
  Repair repair{static_cast<int64_t>(note.number), note.text};
  co_return repair;
}

Task<void> markRepaired(Disk& disk, Repair repair) {
  co_await writeNote(disk, kRepairedFile, repair.timeSec, kj::mv(repair.damage));
  co_await removeNote(disk, kDatabaseMark);
  co_await removeNote(disk, kLogMark);
}

}  // namespace dfs
