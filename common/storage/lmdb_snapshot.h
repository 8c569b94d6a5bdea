#pragma once
// Reads one transaction of an LMDB file through verified pages alone. LMDB's own reader trusts
// every page, so it would take a damaged key for a missing one, or crash.
//
// Thread: one at a time. Owner: the LMDB backing. The file outlives the snapshot, and the snapshot
// outlives its cursors. All functions throw as those of File do.
// REQUIRES: at most one later transaction has begun, because the one after that reuses the
// snapshot's pages.

#include "common/storage/key_order.h"
#include "common/storage/lmdb_file.h"

#include <array>
#include <memory>
#include <vector>

namespace dfs::lmdb {

class Snapshot {
 public:
  Snapshot(File& file, const Meta& meta);
  KJ_DISALLOW_COPY(Snapshot);

  const Meta& meta() const { return meta_; }
  const Tree& tree(uint8_t id) const { return trees_[id]; }
  uint8_t tables() const { return tables_; }
  // Older files have fewer tables. The missing ones read as empty.

  File& file() { return file_; }

 private:
  friend class Cursor;
  using Copy = std::shared_ptr<kj::byte[]>;
  Copy branch(const Tree& tree, uint64_t number, unsigned height);

  File& file_;
  const Meta meta_;
  uint8_t tables_ = 0;
  std::array<Tree, kTrees> trees_;
  std::array<Copy, 512> branches_;
  // Verified copies of branch pages, by page number. Most are read again and again.
};

class Cursor final : public KvCursor {
 public:
  Cursor(Snapshot& snapshot, uint8_t tree);

  void seek(Bytes key);  // Moves to the first key that is not less than `key`.
  bool find(Bytes key);  // Returns false if the key is absent. The position is then undefined.
  void verifyForWrite(Bytes key, bool erases);
  // Reads, and so verifies, the pages that LMDB will read to write or erase that key.

  bool valid() override { return !path_.empty(); }
  Bytes key() override { return node().key(); }
  Bytes value() override { return file_.value(tree_, node()); }
  void next() override;

 private:
  struct Level {
    Page page;
    unsigned at = 0;
    Snapshot::Copy copy = {};  // Holds the bytes of a branch page.
    std::string_view low = {}, high = {};
    // The page's keys are in [low, high). An empty bound means that there is none.

    bool covers(std::string_view key) const {
      return compareKeys(key, low) >= 0 && (high.empty() || compareKeys(key, high) < 0);
    }
  };

  Node node() const { return path_.back().page.node(path_.back().at); }
  void push();
  void descendTo(Bytes key);
  void descendToEdge(bool last);
  bool stepLeaf(bool back);
  void verifySiblings();

  Snapshot& snapshot_;
  File& file_;
  const Tree& tree_;
  std::vector<Level> path_;  // from the root
  uint64_t siblingsVerifiedOf_ = kNoPage;
};

}  // namespace dfs::lmdb
