#include "nameserver/backup/dump.h"

#include "common/base/checksum.h"
#include "common/base/little_endian.h"
#include "common/cluster/versions.h"
#include "common/storage/backup_format.h"
#include "common/storage/damaged_file.h"
#include "nameserver/meta/access.h"
#include "nameserver/meta/keys.h"
#include "nameserver/meta/queries.h"
#include "nameserver/meta/store.h"
#include "nameserver/raft/offline_log.h"

#include <capnp/serialize-packed.h>

namespace dfs {
namespace {

using Piece = schema::DumpPiece;
using namespace backup_format;

constexpr size_t kPieceBytes = size_t(512) << 10;
constexpr uint64_t kPieceMs = 5;  // metadata that is not cached is read by page faults
constexpr size_t kCommitBytes = size_t(16) << 20;

void addNumber(kj::Vector<kj::byte>& out, uint64_t number, size_t bytes) {
  out.resize(out.size() + bytes);
  storeLittleEndian({out.end() - bytes, bytes}, number);
}

class Frames {
 public:
  explicit Frames(kj::InputStream& in) : in_(in) {
    char magic[kMagic.size()];
    offset_ = in_.tryRead(magic, sizeof magic, sizeof magic);
    KJ_REQUIRE(std::string_view(magic, offset_).compare(kMagic) == 0,
               "this is not a DFS metadata backup");
  }

  kj::Array<kj::byte> next() {
    auto at = offset_;
    auto length = number(kLengthBytes);
    auto sum = number(kSumBytes);
    auto body = take(length <= kFrameBytesMax ? length : 0);
    sum_ = checksum(body, sum_);
    if (sum_ != sum) {
      KJ_FAIL_REQUIRE(kj::str("this backup is damaged after byte ", at, "; use another one"));
    }
    return body;
  }

 private:
  kj::Array<kj::byte> take(size_t bytes) {
    auto all = kj::heapArray<kj::byte>(bytes);
    auto got = in_.tryRead(all.begin(), bytes, bytes);
    offset_ += got;
    if (got != bytes) {
      KJ_FAIL_REQUIRE(
          kj::str("this backup is truncated after ", offset_, " bytes; use another one"));
    }
    return all;
  }
  uint64_t number(size_t bytes) { return loadLittleEndian(take(bytes)); }

  kj::InputStream& in_;
  uint64_t offset_ = 0, sum_ = 0;
};

void loadRecord(KvTable table, Bytes key, kj::Maybe<Bytes> value, DumpInfo& info, Kv* into) {
  KJ_IF_MAYBE(bytes, value) {
    if (table == meta::kvTable(meta::Table::META) && key == Bytes(meta::key(meta::MetaKey::ACCESS)))
      info.authorities = meta::AccessRecord::decode(*bytes).authorities;
    if (into != nullptr) into->put(table, key, *bytes);
  } else if (into != nullptr) {
    into->erase(table, key);
  }
}

bool readPiece(Bytes body, DumpInfo& info, Kv* into, LogPosition* position = nullptr) {
  // False: it was the last.
  kj::ArrayInputStream bytes(body);
  capnp::PackedMessageReader message(bytes);
  auto piece = message.getRoot<Piece>();
  KJ_REQUIRE(piece.isHead() || info.cluster,
             "this backup is damaged at its start; use another one");
  auto take = [&](KvTable table, Bytes key, const kj::Maybe<Bytes>& value) {
    loadRecord(table, key, value, info, into);
  };
  if (piece.isHead()) {
    auto format = piece.getHead().getFormat();
    if (format > kDumpFormat) {
      refuseTooNew("this backup", format, kDumpFormat, "install the DFS that wrote it");
    }
    info.cluster = fromWire(piece.getHead().getCluster());
    for (auto one : piece.getHead().getEpochs())
      info.epochs[ChainId(one.getChain())] = one.getEpoch();
  } else if (piece.isEnd()) {
    info.timeSec = piece.getEnd().getTime();
    info.inodes = piece.getEnd().getInodes();
    auto at = piece.getEnd().getPosition();
    if (position != nullptr) {
      *position = {at.getIndex(), at.getTerm(), at.getConfigurationIndex(),
                   kj::heapArray(at.getConfiguration())};
    }
  } else if (piece.isRecords()) {
    for (auto record : piece.getRecords()) {
      KJ_REQUIRE(record.getTable() < meta::kTables, "no such table", record.getTable());
      kj::Maybe<Bytes> value;
      if (!record.getErased()) value = Bytes(record.getValue());
      take(static_cast<KvTable>(record.getTable()), record.getKey(), value);
    }
  } else if (piece.isRun()) {
    readRecordRun(piece.getRun(), take);
  }
  return !piece.isEnd();
}

Task<void> commit(Kv& kv) {
  auto err = co_await kv.commit();
  if (err != Errno::OK) {
    KJ_FAIL_REQUIRE("the disk has no space for the metadata");
  }
}

Task<void> commitIfDue(Kv* kv, bool moreFollows) {
  if (kv != nullptr && (!moreFollows || kv->uncommittedBytes() >= kCommitBytes)) co_await commit(*kv);
}

}  // namespace

DumpWriter::DumpWriter(ScannedKv& kv, Clock& clock, ChainEpochs epochs,
                       std::function<LogPosition()> position)
    : kv_(kv), clock_(clock), epochs_(kj::mv(epochs)), position_(kj::mv(position)), scan_(kv) {}

template <typename Fill> void DumpWriter::frame(kj::Vector<kj::byte>& out, Fill fill) {
  capnp::MallocMessageBuilder message;
  fill(message.initRoot<Piece>());
  kj::VectorOutputStream packed;
  capnp::writePackedMessage(packed, message);
  sum_ = checksum(packed.getArray(), sum_);
  addNumber(out, packed.getArray().size(), kLengthBytes);
  addNumber(out, sum_, kSumBytes);
  out.addAll(packed.getArray());
}

void DumpWriter::addRecords(kj::Vector<kj::byte>& out) {
  RecordRunWriter run;
  auto take = [&](KvTable table, Bytes key, const kj::Maybe<Bytes>& value) {
    if (!position_ && meta::isSecret(table, key)) return;  // only other name servers get them (A2)
    run.add(table, key, value);
  };
  auto endMs = clock_.bootMs() + kPieceMs;
  scan_.visit(kPieceBytes, take, [&]() { return clock_.bootMs() >= endMs; });
  frame(out, [&](Piece::Builder piece) { piece.setRun(run.bytes()); });
}

kj::Array<kj::byte> DumpWriter::next() {
  if (scan_.ended()) return nullptr;
  kj::Vector<kj::byte> out;
  Queries queries(kv_);
  if (!std::exchange(begun_, true)) {
    out.addAll(meta::bytesOf(kMagic));
    frame(out, [&](Piece::Builder piece) {
      auto head = piece.initHead();
      head.setFormat(kDumpFormat);
      toWire(KJ_ASSERT_NONNULL(queries.cluster()).uuid, head.initCluster());
      if (epochs_.empty()) return;
      auto list = head.initEpochs(static_cast<uint32_t>(epochs_.size()));
      uint32_t i = 0;
      for (auto& [chain, epoch] : epochs_) {
        list[i].setChain(static_cast<uint32_t>(chain.value));
        list[i++].setEpoch(epoch);
      }
    });
  }
  addRecords(out);
  if (scan_.ended()) {
    frame(out, [&](Piece::Builder piece) {
      auto end = piece.initEnd();
      end.setTime(clock_.wallTime().sec);
      end.setInodes(queries.counts().inodes);
      if (!position_) return;
      auto position = position_();
      auto at = end.initPosition();
      at.setIndex(position.index);
      at.setTerm(position.term);
      at.setConfigurationIndex(position.configurationIndex);
      at.setConfiguration(position.configuration);
    });
  }
  return out.releaseAsArray();
}

Task<DumpInfo> readDump(kj::InputStream& in, Kv* into) {
  Frames frames(in);
  DumpInfo info;
  for (bool more = true; more;) {
    more = readPiece(frames.next(), info, into);
    co_await commitIfDue(into, more);
  }
  co_return info;
}

Task<LogPosition> readSnapshot(DiskFile& file, Kv* into) {
  DumpInfo info;
  LogPosition position;
  auto read = readFrames(file, [&info, &position, into](Bytes body) -> kj::Promise<void> {
    return commitIfDue(into, readPiece(body, info, into, &position));
  });
  bool intact = co_await kj::mv(read);
  if (!intact || position.index == 0)
    throwDamaged("the snapshot of the metadata on this disk",
                 "it is incomplete or has a wrong checksum");
  co_return kj::mv(position);
}

Task<DumpInfo> loadNames(Env& env, kj::InputStream& in) {
  auto kv = co_await env.disk.openKv("store");
  auto info = co_await readDump(in, kv.get());
  StateMachine upgraded(*kv);
  markLoaded(*kv);
  setBackupEpochs(*kv, info.epochs);
  co_await commit(*kv);
  co_await createLog(env, fitted({}, env.disk.space()->totalBytes));
  co_return info;
}

}  // namespace dfs
