#pragma once
// Presents the `.snap` directories, and the historical trees in them, as inodes.
//
// Such an inode stands for a name in a directory, either at a time or in a snapshot. For a time,
// every call asks the name server what the name referred to, because the entry may expire, be
// inaccessible under today's permissions, or be a file that is still written in place. Attributes
// in a snapshot are cached while the snapshot is known to exist (F14). A snapshot's name and a
// user's permissions are never cached.
//
// Thread: the loop's. Owner: Client. Its calls work like the Vfs's calls of the same names, and
// fail with STALE if the inode has expired or was forgotten.
// Invariants:
//   1. Inode numbers come from a range that no cluster allocates (beyond kLeapsMax). A hash of the
//      path chooses them, so an inode keeps its number when the kernel forgets it and finds it
//      again.
//   2. There is one node for each inode that is looked up, and no other.
//   3. Programs see a different number for a file, which is the same at all times that show the
//      same contents. That does not apply to directories, or diff(1) would take two versions of a
//      directory for equal. In each snapshot a file has a number of its own.
//   4. As an exception, a mount whose root lies in a snapshot shows the inodes' original numbers,
//      since it shows nothing else (E10).

#include "fuse-client/file/block_map.h"
#include "fuse-client/file/seeker.h"
#include "fuse-client/history/known_snapshots.h"
#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"

#include <optional>

namespace dfs {

class PastTree {
 public:
  PastTree(MetadataClient& metadata, MetadataCache& cache) : metadata_(metadata), known_(cache) {}
  KJ_DISALLOW_COPY(PastTree);

  static constexpr bool has(InodeId ino) { return leapOf(ino.value, kInodeBits) > kLeapsMax; }

  void setRoot(InodeId root);  // Sets the mount's root. Call this before any lookup below it.

  Task<Outcome<Attr>> snapOf(InodeId directory);
  // Looks up the directory's `.snap`, and counts that lookup. Fails with NO_ENT if no history is
  // kept there.

  Task<Outcome<Attr>> substituteSnapOf(InodeId directory);
  // Like snapOf(), but yields the read-only `.snap` that is shown in place of a stored `.snap`.
  bool isSubstitute(InodeId ino) const;
  Task<Outcome<Attr>> lookup(InodeId parent, std::string name);
  Task<Outcome<Attr>> reach(const PastEntry& entry);
  Task<Outcome<Attr>> directoryAt(InodeId directory, std::string time, InodeId shownIn);
  // `time` may also be the name of a snapshot.
  Task<Outcome<Attr>> topOf(const SnapshotInfo& snapshot);
  Task<Outcome<Attr>> lookupIn(uint64_t snapshot, InodeId directory, std::string name);
  Task<Errno> mayOpen(InodeId ino, Caller caller);
  // Checks the access rules of history that go beyond the inode's mode (P5).

  bool isGuarded(InodeId ino) const;
  // Returns whether `ino` is a directory whose mode alone does not say who could access it.

  enum class Access { ENTER, LIST };
  Task<Errno> mayAccess(InodeId directory, Access access, Caller caller);
  // Yields OK for any directory that is not guarded.

  void countAgain(InodeId ino) {
    nodes_.at(ino).lookups += 1;
    record(nodes_.at(ino));
  }
  void forget(InodeId ino, uint64_t lookups);
  bool isPlaceholder(InodeId ino) const;
  // Returns whether the inode came from snapOf(), and has not been forgotten.

  InodeId origin(InodeId ino) const;
  uint64_t timeoutMs(InodeId ino) const;
  // Returns the kernel's timeout for the inode's attributes. It is zero for a guarded directory, so
  // that the kernel asks for each user who enters it.
  uint64_t nameTimeoutMs(InodeId directory) const;
  // Returns the kernel's timeout for the names in the directory. It is zero for `.snap`, so that no
  // path enters a removed snapshot.

  std::pair<uint64_t, InodeId> snapshotOf(InodeId ino) const;
  // Returns the id of the snapshot that contains the inode, or 0, and the inode's directory as the
  // name server knows it.
  bool isInSnapshot(InodeId ino) const { return snapshotOf(ino).first != 0; }
  bool isCached(InodeId ino) const { return known_.exists(snapshotOf(ino).first); }
  uint64_t generation() const { return known_.generation(); }
  // See MetadataCache::snapshotGeneration().

  Task<Outcome<Attr>> getattr(InodeId ino);
  Task<Outcome<std::string>> readlink(InodeId ino);
  Task<Outcome<kj::Array<kj::byte>>> getxattr(InodeId ino, std::string name);
  Task<Outcome<std::vector<std::string>>> listxattr(InodeId ino, bool trusted);
  // Includes the names that begin with "trusted." only if `trusted` is set.

  Task<Outcome<std::vector<Listing>>> readdir(InodeId ino, uint64_t cookie, uint32_t entriesMax,
                                              bool attrs);
  Listing listingOf(const SnapshotInfo& snapshot, InodeId snap, InodeId directory) const;
  // Returns the snapshot's entry in `snap`, which is the `.snap` of `directory`.
  Task<Outcome<kj::Maybe<uint64_t>>> seek(Seeker& seeker, InodeId ino, uint64_t offset,
                                          bool data);  // `seeker` must outlive the task.

  struct Rows {
    BlockMap map;
    uint64_t end = 0;  // `map` has all entries up to this byte offset.
    uint64_t view = 0;
    InodeId kept;
    // The file's inode at the name server. It is set only if the entries cannot change, because the
    // file exists only in history or is in a snapshot.

    uint64_t snapshot = 0;
  };
  Task<Outcome<Rows>> rows(InodeId ino, uint64_t offset, uint64_t bytes);

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Place {
    InodeId parent;     // The parent as the caller knows it.
    std::string label;  // The name in `parent`.
    InodeId directory;  // The directory as the name server knows it.
    std::string name;   // Empty for `directory` itself.
    uint64_t at = 0;    // In nanoseconds, or kNoTime for `.snap` itself.
    InodeId root;       // The root of the tree that the reader entered (P6).
    uint64_t snapshot = 0;
    // Used in place of `at`. It is kByLabel until the name server has returned the snapshot's id.

    bool operator==(const Place&) const = default;
  };
  struct Node {
    Place place;
    InodeId origin;
    Attr attr;  // The attributes that were last shown.
    uint64_t lookups = 0;
  };
  struct Wanted {
    uint64_t firstRow;
    uint32_t rowCount;
    bool xattrs;
    const Caller* opener = nullptr;
  };
  using Answer = Outcome<capnp::Response<schema::Session::LookupAtResults>>;
  static constexpr uint64_t kNoTime = INT64_MAX;
  static constexpr uint64_t kByLabel = UINT64_MAX;

  Task<Answer> send(Place place, Wanted wanted);
  Task<Answer> ask(Place place, Wanted wanted);
  bool lacksXattrs(InodeId ino) const;  // Also returns false if that is not known.
  std::optional<Attr> cachedAttr(InodeId ino) const;
  Task<Answer> askOf(InodeId ino, Wanted wanted);
  Task<Outcome<Attr>> enter(Place place);
  Task<Errno> listSnapshots(InodeId snap, Node node, uint64_t cookie, uint32_t entriesMax,
                            std::vector<Listing>& list);
  Place placeIn(InodeId parent, const Node& node, const std::string& name) const;
  InodeId numberOf(const Place& place) const;
  uint64_t shownNumber(schema::Kind kind, uint64_t origin, uint64_t snapshot) const;
  Attr shownAs(InodeId ino, schema::Attr::Reader told, uint64_t snapshot) const;
  Attr count(const Place& place, schema::Attr::Reader told);
  std::optional<Node> nodeOf(InodeId ino) const;
  static void save(const Node& node, schema::ClientState::HistoryNode::Builder to);
  void record(const Node& node);

  MetadataClient& metadata_;
  KnownSnapshots known_;
  std::map<InodeId, Node> nodes_;
  bool showsOrigins_ = false;
  Recorder recorder_;
};

}  // namespace dfs
