#include "fuse-client/history/history_view.h"

#include "fuse-client/history/past_lists.h"

namespace dfs {

HistoryView::HistoryView(MetadataClient& metadata, ReadAhead& readAhead, InodeRefs& refs,
                         WriteCalls& writes, PastTree& tree, StoredSnaps& snaps,
                         InodeRouter& router, SoftTimeout soft)
    : metadata_(metadata),
      readAhead_(readAhead),
      refs_(refs),
      writes_(writes),
      tree_(tree),
      snaps_(snaps),
      soft_(soft),
      userView_(metadata, tree, snaps, router, soft) {}

PastScope HistoryView::confined(PastScope scope) {
  scope.directory = snaps_.resolve(scope.directory);
  if (!scope.root) scope.root = refs_.root();
  return scope;
}

kj::Promise<Outcome<std::vector<PastEntry>>> HistoryView::versions(PastScope scope) {
  return soft_(askVersions(metadata_, confined(kj::mv(scope))));
}

kj::Promise<Outcome<Past::Page>> HistoryView::deleted(PastScope scope, bool recursive,
                                                      std::string cursor) {
  return soft_(askDeleted(metadata_, confined(kj::mv(scope)), recursive, kj::mv(cursor)));
}

kj::Promise<Outcome<KeepRule>> HistoryView::keeping(InodeId directory) {
  return soft_(askKeeping(metadata_, directory, std::nullopt, {}));
}

kj::Promise<Outcome<KeepRule>> HistoryView::keep(InodeId directory, KeepRule rule, Caller caller) {
  return soft_(askKeeping(metadata_, directory, rule, kj::mv(caller)));
}

kj::Promise<Outcome<Attr>> HistoryView::reach(PastEntry entry) {
  return soft_(tree_.reach(entry));
}

kj::Promise<Outcome<Attr>> HistoryView::directoryAt(InodeId directory, std::string time) {
  directory = snaps_.resolve(directory);
  return soft_(tree_.directoryAt(directory, kj::mv(time), directory));
}

Task<Outcome<kj::Own<HistoryView::ReadRows>>> HistoryView::rowsToRead(InodeId ino, uint64_t offset,
                                                                      uint64_t bytes) {
  constexpr size_t kFilesKept = 256;
  constexpr uint64_t kBytesMapped = uint64_t{64} * kBlockBytes;
  bool isCached = tree_.isCached(ino);
  if (auto found = snapshotRows_.find(ino); isCached && found != snapshotRows_.end()) {
    auto& known = *found->second;
    auto end = kj::min(offset + bytes, known.rows.map.size());
    if (known.generation == tree_.generation() && known.from <= offset && end <= known.rows.end)
      co_return kj::addRef(known);
  }
  auto fetched = kj::refcounted<ReadRows>();
  fetched->from = offset;
  fetched->generation = tree_.generation();
  if (isCached) bytes += kBytesMapped;
  auto rows = co_await tree_.rows(ino, offset, bytes);
  if (!rows.ok()) co_return rows.err();
  fetched->rows = kj::mv(*rows);
  if (snapshotRows_.size() >= kFilesKept) snapshotRows_.clear();
  if (isCached) snapshotRows_[ino] = kj::addRef(*fetched);
  co_return kj::mv(fetched);
}

Task<Outcome<kj::Array<kj::byte>>> HistoryView::read(InodeId ino, uint64_t offset, uint32_t bytes,
                                                     ReadHow how) {
  constexpr int kTries =
      3;  // a block may have been replaced or have expired since its row was told (C9)
  bytes = kj::min(bytes, kReadBytesMax);
  auto stream = how.cached && tree_.isInSnapshot(ino) ? ino : InodeId();
  auto reach = bytes + (stream ? readAhead_.windowBytesMax() : 0);
  for (int i = 0; i < kTries; ++i) {
    auto found = co_await rowsToRead(ino, offset, reach);
    if (!found.ok()) co_return found.err();
    auto& rows = (*found)->rows;
    ReadAhead::Request request{stream, offset, bytes, rows.view, {.era = (*found)->generation}};
    auto data = co_await readAhead_.read(request, rows.map);
    if (data.ok() && (!rows.kept || rows.snapshot != 0)) {
      // Meanwhile the file may have been moved away and written (P6), or lost its snapshot.
      auto still = co_await tree_.getattr(ino);
      if (!still.ok()) co_return still.err();
    }
    if (data.err() != Errno::NO_BLOCK) co_return kj::mv(data);
    snapshotRows_.erase(ino);
  }
  co_return Errno::IO;
}

Task<Outcome<uint64_t>> HistoryView::copyRange(InodeId from, uint64_t fromOffset, FileHandle to,
                                               uint64_t toOffset, uint64_t bytes,
                                               kj::Maybe<Caller> unprivileged) {
  auto rows = co_await tree_.rows(from, fromOffset, bytes);
  if (!rows.ok()) co_return rows.err();
  if (fromOffset >= rows->end || bytes == 0) co_return uint64_t(0);
  bytes = kj::min(bytes, rows->end - fromOffset);
  if (rows->kept) {
    auto cloned = co_await writes_.cloneKept(rows->kept, rows->snapshot, kj::mv(rows->map),
                                             fromOffset, to, toOffset, bytes, unprivileged);
    if (!cloned.ok() || *cloned > 0) co_return kj::mv(cloned);
  }
  auto data =
      co_await read(from, fromOffset, kj::min(bytes, kWriteBytesMax - toOffset % kWriteBytesMax));
  if (!data.ok()) co_return data.err();
  auto written = co_await writes_.write(to, toOffset, kj::mv(*data), {}, kj::mv(unprivileged));
  if (!written.ok()) co_return written.err();
  co_return uint64_t(*written);
}

uint32_t HistoryView::generation() {
  return leapOf(metadata_.view().version, kVersionBits);
}

Task<Outcome<Past::Purged>> HistoryView::purgeAll(PastScope scope) {
  // A deleted directory goes in the pass after what was in it.
  uint64_t purged = 0;
  for (;;) {
    Purged pass;
    std::string cursor;
    do {
      auto next = co_await soft_(purgePiece(metadata_, scope, cursor, &pass));
      if (!next.ok()) co_return next.err();
      cursor = kj::mv(*next);
    } while (!cursor.empty());
    if (pass.purged == 0) co_return Purged{purged, pass.denied};
    purged += pass.purged;
    // Others may go on deleting. Our clock may lag a little.
    if (scope.before == Time()) scope.before = {metadata_.clock().wallTime().sec + 2, 0};
  }
}

}  // namespace dfs
