#include "fuse-client/ops/recovered_copy_writer.h"

#include "common/posix/xattr.h"
#include "fuse-client/write/zero_units.h"

namespace dfs {
namespace {

constexpr uint64_t kRecoveredBaseBytesMax =
    1u << 30;  // of a larger file only the unsaved writes are kept
constexpr uint64_t kUnreservedHoleBytesMax = 16U << 20;
constexpr size_t kListStemBytesMax = 200;  // so that recoveredName() cuts nothing off

bool isScattered(const Contents& contents) {
  // A copy of scattered writes may count far more than was reserved, because it takes whole units.
  uint64_t blockBytes = contents.map().blockBytes(), holes = 0;
  std::map<uint64_t, uint64_t> ends;
  for (size_t at = 0; at < contents.journal().size();) {
    auto change = contents.journal().read(at);
    if (!change.hasData() || change.bytes == 0) continue;
    auto from = change.offset % blockBytes, last = change.offset + change.bytes - 1;
    holes += from - kj::min(from, ends[change.offset / blockBytes]);
    ends[last / blockBytes] = kj::max(ends[last / blockBytes], last % blockBytes + 1);
  }
  return holes > kUnreservedHoleBytesMax;
}

}  // namespace

bool canCopyPublished(const BlockMap& map) {
  return map.complete() && map.storedBytes() <= kRecoveredBaseBytesMax;
}

RecoveredCopyWriter::RecoveredCopyWriter(Clock& clock, StoreReader& storage,
                                         AttributeSetter& setter, Xattrs& xattrs,
                                         WriteCalls& writes)
    : clock_(clock), storage_(storage), setter_(setter), xattrs_(xattrs), writes_(writes) {}

Task<Errno> RecoveredCopyWriter::fill(const UnsavedFile& unsaved, Vfs::Created copy, SetAttr rights,
                                      Caller maker, bool withOlder, std::string& name,
                                      bool& partial) {
  auto ino = copy.attr.ino;
  auto handle = copy.opened.handle;
  rights.size = true;
  rights.to.size = unsaved.contents.map().size();

  auto err = Errno::OK;
  if (copy.attr.xattrs)
    err = co_await xattrs_.remove(ino, std::string(kAccessAclName), maker);  // inherited
  if (err == Errno::OK) {
    auto set = co_await setter_.setattr(ino, rights, handle, maker);
    err = set.err();
  }
  partial = unsaved.contents.publishedSize() != 0;
  if (err == Errno::OK && withOlder) err = co_await copyPublished(unsaved, Target{handle}, partial);
  if (err == Errno::OK) err = co_await copyJournal(unsaved, Target{handle});
  if (err == Errno::QUOTA) {
    partial = true;
    name = recoveredName(unsaved.name.name.substr(0, kListStemBytesMax) + ".writes", unsaved.ino,
                         clock_.wallTime());
    KJ_LOG(WARNING,
           "a recovered copy exceeds the quota, so it is a list of writes; see dfs-mount(8)",
           name.c_str());
    rights.to.size = 0;
    auto emptied = co_await setter_.setattr(ino, rights, handle, maker);
    err = emptied.err();
    if (err == Errno::OK) err = co_await packJournal(unsaved, Target{handle});
  }
  auto synced = co_await writes_.fsync(ino, false, handle);
  if (err == Errno::OK) err = synced;
  co_return err;
}

Task<Errno> RecoveredCopyWriter::fillLocal(const UnsavedFile& unsaved, DiskFile& copy,
                                           bool withOlder, bool& partial) {
  Target to{0, &copy};
  partial = unsaved.contents.publishedSize() != 0;
  auto err = co_await copy.truncate(unsaved.contents.map().size());
  if (err == Errno::OK && withOlder) err = co_await copyPublished(unsaved, to, partial);
  if (err == Errno::NO_SPACE) {  // the unsaved writes matter most
    partial = true;
    err = co_await copy.punch(0, unsaved.contents.map().size());
  }
  if (err == Errno::OK) err = co_await copyJournal(unsaved, to);
  if (err == Errno::OK) err = co_await copy.sync();
  co_return err;
}

Task<Errno> RecoveredCopyWriter::copyPublished(const UnsavedFile& unsaved, Target to,
                                               bool& partial) {
  // The old blocks, as far as they still exist.
  auto& map = unsaved.contents.map();
  auto size = unsaved.contents.publishedSize();
  partial = !canCopyPublished(map);
  if (partial) co_return Errno::OK;
  auto rows = map.publishedRows();
  for (auto& [index, row] : rows) {
    uint64_t start = index * map.blockBytes();
    if (start >= size) break;
    auto end = static_cast<uint32_t>(kj::min(uint64_t(row.end), size - start));
    for (uint32_t at = 0; at < end; at += kReadBytesMax) {
      auto data = co_await storage_.read(row.block, at, kj::min(end - at, kReadBytesMax), 0);
      partial |= !data.ok() || data->size() < kj::min(end - at, kReadBytesMax);
      if (!data.ok()) break;
      auto err = co_await writeSparse(to, start + at, kj::mv(*data));
      partial |= err == Errno::QUOTA;
      if (err != Errno::OK) co_return err == Errno::QUOTA ? Errno::OK : err;
    }
  }
  co_return Errno::OK;
}

Task<Errno> RecoveredCopyWriter::copyJournal(const UnsavedFile& unsaved, Target to) {
  auto& journal = unsaved.contents.journal();
  WriteHow how{.acknowledged = !isScattered(unsaved.contents)};
  auto err = Errno::OK;
  for (size_t at = 0; at < journal.size() && err == Errno::OK;) {
    auto change = journal.read(at);
    if (change.hasData()) {
      err = co_await write(to, change.offset, kj::mv(change.data), how);
    } else if (change.kind == FileChange::Kind::ZERO && to.local != nullptr) {
      err = co_await to.local->punch(change.offset, change.bytes);
    } else if (change.kind == FileChange::Kind::ZERO) {
      err = co_await writes_.fallocate(to.handle, SpaceChange::PUNCH, change.offset, change.bytes,
                                       true, nullptr);
    }
  }
  co_return err;
}

Task<Errno> RecoveredCopyWriter::packJournal(const UnsavedFile& unsaved, Target to) {
  auto& journal = unsaved.contents.journal();
  WriteHow how{.append = true, .acknowledged = true};
  auto err = Errno::OK;
  for (size_t at = 0; at < journal.size() && err == Errno::OK;) {
    auto change = journal.read(at);
    if (change.kind == FileChange::Kind::ALLOCATE || change.bytes == 0) continue;
    bool hasData = change.hasData();
    auto line = kj::str(hasData ? "data " : "zero ", change.offset, ' ', change.bytes, '\n');
    err = co_await write(to, 0, kj::heapArray<kj::byte>(line.asBytes()), how);
    if (err == Errno::OK && hasData) err = co_await write(to, 0, kj::mv(change.data), how);
  }
  co_return err;
}

Task<Errno> RecoveredCopyWriter::writeSparse(Target to, uint64_t offset, kj::Array<kj::byte> data) {
  auto part = [&data](UnitRun run) {
    return data.slice(run.span().offset, std::min<size_t>(run.span().end(), data.size()));
  };
  auto runs = runsOf(nonZeroUnits(data));
  for (auto run : runs) {
    auto err = co_await write(to, offset + run.span().offset, kj::heapArray(part(run)), WriteHow());
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> RecoveredCopyWriter::write(Target to, uint64_t offset, kj::Array<kj::byte> data,
                                       WriteHow how) {
  if (to.local != nullptr) co_return co_await to.local->write(offset, data);
  auto bytes = data.size();
  auto written = co_await writes_.write(to.handle, offset, kj::mv(data), how, nullptr);
  co_return written.ok() && *written < bytes ? Errno::IO : written.err();
}

}  // namespace dfs
