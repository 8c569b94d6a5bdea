#pragma once
// The directories `.snap`, and the trees of the past in them, as inodes.
//
// Such an inode is a name in a directory at a time, or in a snapshot. For a time, every call asks the name server what that stood for: it may
// expire, be closed by today's rights, or be a file that is still written in place. Attributes in a snapshot are cached while it is known to
// exist (F14). A snapshot's name and a user's rights are always asked for.
//
// Thread: the loop's. Owner: Client. Calls are as the Vfs's of the same name; STALE: it has expired, or was forgotten.
// Invariants:
//   1. Numbers are from a range that no cluster gives (kLeapsMax). A hash of the path chooses them, so they stay the same when the
//      kernel forgets one and finds it again.
//   2. There is one node for each inode that is looked up, and no other.
//   3. Programs see another number of a file, which is the same at all times that show the same contents. Not so of a directory:
//      diff(1) would take two times of it for equal. In each snapshot a file has a number of its own.
//   4. But a mount whose root lies in a snapshot shows the numbers that the inodes had, since it shows nothing else (E10).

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

  void setRoot(InodeId root);  // of the mount, before anything below it is looked up

  Task<Outcome<Attr>> snapOf(InodeId directory);  // counts. NO_ENT: nothing is kept there
  Task<Outcome<Attr>> substituteSnapOf(InodeId directory);
  // Likewise, but read-only: it is shown in place of a stored `.snap`.
  bool isSubstitute(InodeId ino) const;
  Task<Outcome<Attr>> lookup(InodeId parent, std::string name);
  Task<Outcome<Attr>> reach(const PastEntry& entry);
  Task<Outcome<Attr>> directoryAt(InodeId directory, std::string time, InodeId shownIn);
  // time: or the name of a snapshot.
  Task<Outcome<Attr>> topOf(const SnapshotInfo& snapshot);
  Task<Outcome<Attr>> lookupIn(uint64_t snapshot, InodeId directory, std::string name);
  Task<Errno> mayOpen(InodeId ino, Caller caller);  // beyond what its mode says (P5)
  bool isGuarded(InodeId ino) const;  // a directory whose mode does not say who could access it
  enum class Access { ENTER, LIST };
  Task<Errno> mayAccess(InodeId directory, Access access,
                        Caller caller);  // OK if it is not guarded
  void countAgain(InodeId ino) {
    nodes_.at(ino).lookups += 1;
    record(nodes_.at(ino));
  }
  void forget(InodeId ino, uint64_t lookups);
  bool isPlaceholder(InodeId ino) const;  // it came from snapOf(), and is not forgotten
  InodeId origin(InodeId ino) const;
  uint64_t timeoutMs(InodeId ino) const;
  // For its attributes. A guarded directory has none, so the kernel asks for each user who enters it.
  uint64_t nameTimeoutMs(InodeId directory) const;
  // For the names in it. `.snap` has none, so no path enters a removed snapshot.

  std::pair<uint64_t, InodeId> snapshotOf(InodeId ino) const;
  // The id of the snapshot that it is in, or 0, and its directory as the name server knows that.
  bool isInSnapshot(InodeId ino) const { return snapshotOf(ino).first != 0; }
  bool isCached(InodeId ino) const { return known_.exists(snapshotOf(ino).first); }
  uint64_t generation() const {
    return known_.generation();
  }  // as MetadataCache::snapshotGeneration()

  Task<Outcome<Attr>> getattr(InodeId ino);
  Task<Outcome<std::string>> readlink(InodeId ino);
  Task<Outcome<kj::Array<kj::byte>>> getxattr(InodeId ino, std::string name);
  Task<Outcome<std::vector<std::string>>> listxattr(InodeId ino, bool trusted);
  Task<Outcome<std::vector<Listing>>> readdir(InodeId ino, uint64_t cookie, uint32_t entriesMax,
                                              bool attrs);
  Listing listingOf(const SnapshotInfo& snapshot, InodeId snap, InodeId directory) const;
  // Its entry in `snap`, the `.snap` of that directory.
  Task<Outcome<kj::Maybe<uint64_t>>> seek(Seeker& seeker, InodeId ino, uint64_t offset,
                                          bool data);  // `seeker` outlives it

  struct Rows {
    BlockMap map;
    uint64_t end = 0;  // bytes: up to here it has all rows
    uint64_t view = 0;
    InodeId kept;  // whose they are, if they cannot change: only the past has it, or a snapshot
    uint64_t snapshot = 0;
  };
  Task<Outcome<Rows>> rows(InodeId ino, uint64_t offset, uint64_t bytes);

  void save(schema::ClientState::Builder to) const;
  void restore(schema::ClientState::Reader from);
  void recordIn(Recorder recorder) { recorder_ = recorder; }

 private:
  struct Place {
    InodeId parent;     // as the caller knows it
    std::string label;  // its name there
    InodeId directory;  // as the name server knows it
    std::string name;   // empty: that directory itself
    uint64_t at = 0;    // nanoseconds; kNoTime: `.snap`
    InodeId root;       // of the tree that the reader entered (P6)
    uint64_t snapshot = 0;  // in place of `at`; kByLabel until the name server has told its id
    bool operator==(const Place&) const = default;
  };
  struct Node {
    Place place;
    InodeId origin;
    Attr attr;  // as last shown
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
  bool lacksXattrs(InodeId ino) const;  // false also if that is not known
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
