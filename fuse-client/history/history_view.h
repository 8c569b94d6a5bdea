#pragma once
// Gives a client access to history: the contents of old files, and versions, trash and retention
// rules by path (rules P).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/history/snap_view.h"
#include "fuse-client/ops/write_calls.h"
#include "fuse-client/vfs/soft_timeout.h"

namespace dfs {

class HistoryView final : public Past {
 public:
  HistoryView(MetadataClient& metadata, ReadAhead& readAhead, InodeRefs& refs, WriteCalls& writes,
              PastTree& tree, StoredSnaps& snaps, InodeRouter& router, SoftTimeout soft);
  KJ_DISALLOW_COPY(HistoryView);

  // These work like the Vfs's calls, for inodes of the PastTree. They do not time out.
  Task<Outcome<kj::Array<kj::byte>>> read(InodeId ino, uint64_t offset, uint32_t bytes,
                                          ReadHow how = {});
  Task<Outcome<uint64_t>> copyRange(InodeId from, uint64_t fromOffset, FileHandle to,
                                    uint64_t toOffset, uint64_t bytes,
                                    kj::Maybe<Caller> unprivileged);

  kj::Promise<Outcome<std::vector<PastEntry>>> versions(PastScope scope) override;
  kj::Promise<Outcome<Page>> deleted(PastScope scope, bool recursive, std::string cursor) override;
  kj::Promise<Outcome<Purged>> purge(PastScope scope) override { return purgeAll(kj::mv(scope)); }
  uint32_t generation() override;
  kj::Promise<Outcome<KeepRule>> keeping(InodeId directory) override;
  kj::Promise<Outcome<KeepRule>> keep(InodeId directory, KeepRule rule, Caller caller) override;
  kj::Promise<Outcome<Attr>> reach(PastEntry entry) override;
  kj::Promise<Outcome<Attr>> directoryAt(InodeId directory, std::string time) override;
  SnapView& userView() override { return userView_; }
  bool isPlaceholder(InodeId ino) override { return tree_.isPlaceholder(snaps_.resolve(ino)); }
  InodeId origin(InodeId ino) override {
    return snaps_.resolve(ino) != ino ? ino : tree_.origin(ino);
  }

 private:
  struct ReadRows : public kj::Refcounted {
    PastTree::Rows rows;
    uint64_t from = 0;        // The offset in bytes from which `rows` has the entries.
    uint64_t generation = 0;  // PastTree::generation() when they were requested.
  };

  Task<Outcome<kj::Own<ReadRows>>> rowsToRead(InodeId ino, uint64_t offset, uint64_t bytes);
  PastScope confined(PastScope scope);
  Task<Outcome<Purged>> purgeAll(PastScope scope);

  MetadataClient& metadata_;
  ReadAhead& readAhead_;
  InodeRefs& refs_;
  WriteCalls& writes_;
  PastTree& tree_;
  StoredSnaps& snaps_;
  const SoftTimeout soft_;
  SnapView userView_;
  std::map<InodeId, kj::Own<ReadRows>> snapshotRows_;
  // A bounded cache of the block maps of recently read files in snapshots.
};

}  // namespace dfs
