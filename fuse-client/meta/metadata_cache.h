#pragma once
// The client's metadata cache (rules M). It holds present and absent names, attributes, extended
// attributes, listings, symlink targets and block maps. The name server invalidates an entry before
// it changes, so a hit is as good as an RPC.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. Nothing is served later than kMemoryMs after the sending of the last renewal that found all
//      invalidations handled.
//   2. What a command of this mount changes is invalidated before the command is sent, and is not
//      cached again until the outcome is known, because another mount may see the change first.
//      Access times are the exception: the outcome replaces the attributes, and Accesses covers the
//      wait (M11).
//   3. A reply from before a change is not cached after that change, in whatever order the two
//      arrive.
//   4. Invalidations are passed on to the KernelCache, where the caller waits for them (V4, V5).

#include "common/base/env.h"
#include "common/posix/touched.h"
#include "fuse-client/kernel/kernel_cache.h"
#include "fuse-client/meta/cached_directory.h"
#include "fuse-client/meta/cached_xattrs.h"
#include "fuse-client/meta/lease_registry.h"

#include <rpc-schema/namespace.capnp.h>

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

namespace dfs {

class MetadataCache {
 public:
  class Change {
    // A change by this mount that is in flight.
   public:
    enum class Keeps { NOTHING, XATTRS, ALL };
    // What stays cached of the inodes that the change touches. ALL applies only until the change is
    // over.

    Change(MetadataCache& cache, std::vector<Touched> what, bool predicted, Keeps keeps);
    ~Change() noexcept(false) { over(); }
    KJ_DISALLOW_COPY(Change);
    std::vector<InodeId> forgot() const;
    // Returns the inodes to which the command's names were assumed to refer.

    void answered(schema::Command::Reader command, schema::Session::ApplyResults::Reader answer);
    // Ends the change, and caches what the reply allows.

   private:
    void over(const std::set<InodeId>& updated = {});
    void accessesAnswered(schema::Session::ApplyResults::Reader answer);

    MetadataCache& cache_;
    std::vector<Touched> what_;
    const bool predicted_;
    const Keeps keeps_;
  };

  MetadataCache(Clock& clock, KernelCache& kernel, kj::Maybe<LeaseRegistry&> leases = nullptr)
      : clock_(clock), kernel_(kernel), leases_(leases) {}
  // Attributes that are cached under `leases` are invalidated together with those in this cache.
  void limit(size_t most) { most_ = most; }
  // Sets the limit that applies to each of names, inodes and symlink targets. At the limit, the
  // least recently used eighth of the names or inodes is evicted, or all targets.
  size_t limit() const { return most_; }
  KJ_DISALLOW_COPY(MetadataCache);

  kj::Maybe<InodeId> lookup(InodeId parent, const std::string& name);
  // Returns 0 if the name is absent, and null if it is not known.
  kj::Maybe<schema::Attr::Reader> attributes(InodeId ino);
  kj::Maybe<schema::Attr::Reader> peekAttributes(InodeId ino) const;
  // Works even if the cache is not valid(), and counts no hit.

  const CachedXattrs* xattrs(InodeId ino);
  // Returns null if none are cached. The results of attributes(), peekAttributes(), xattrs() and
  // rows() are valid until the next call on this object.
  static constexpr uint32_t kRowsPerGroup = 256;
  kj::Maybe<schema::Session::RowsResults::Reader> rows(InodeId ino, uint64_t group);
  // Returns at least the block map entries from group * kRowsPerGroup up to the next group.
  struct SmallFile {
    BlockId block;  // The block that holds the whole file.
    uint32_t bytes;
    uint64_t view;
    uint64_t since;     // Changes whenever the file may have changed.
    InodeId directory;  // Where the file was last found. Use it only for guesses.
  };
  kj::Maybe<SmallFile> smallFile(InodeId ino);
  // Returns null unless the file is known to lie in one block.
  bool isEmpty(InodeId directory);
  // Also returns false if that is not known.
  using Listed = CachedDirectory::Listed;
  using Listing = CachedDirectory::Listing;
  kj::Maybe<Listing> listing(InodeId directory, uint64_t from, size_t most);
  // Returns the entries after the cookie `from`, as far as they are cached. An empty result means
  // that none follow.
  kj::Maybe<Listing> peekListing(InodeId directory, uint64_t from) const;
  // Works like listing() without a limit, even if the cache is not valid(). Counts no use.
  size_t listedAround(InodeId directory, uint64_t cookie) const;
  // Returns the number of entries in the cached part of the listing if that part includes the
  // cookie or ends at it, and otherwise 0.
  Listing listedPart(InodeId directory) const;
  // Works even if the cache is not valid(), so use it only for guesses.

  kj::Maybe<const std::string&> target(InodeId link);
  // A target never changes, so it is never invalidated.

  struct Told {
    schema::Attr::Reader attributes;
    uint64_t timeoutMs;  // For how long the kernel may use them without asking.
  };
  kj::Maybe<Told> tellKernel(InodeId directory);
  // Returns attributes and a timeout for a reply to the kernel. The caller must write that reply at
  // once, and then call KernelTimeouts::written().
  uint64_t nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino, bool mayEnd);
  // Returns for how many ms the kernel may use that name, or its absence if `ino` is 0. The caller
  // must write the reply at once. For `mayEnd`, see KernelNames::give().
  bool isAttributes(InodeId ino, const Time& ctime);
  // Returns whether the cached attributes have this ctime. If so, they are current, and the kernel
  // may get a timeout for them.
  bool valid() { return !isSuspended_ && clock_.bootMs() < untilMs_; }
  // Returns whether the cache may answer at this moment (M2).

  void setSuspended(bool on) { isSuspended_ = on; }
  // The cache is suspended while the name server lacks acknowledged changes that no Change object
  // represents, as during a replay (D5).
  uint64_t rightEndsMs() const { return untilMs_; }
  uint64_t snapshotGeneration() { return valid() ? snapshotGeneration_ : 0; }
  // The result changes when kAllSnapshots is invalidated, and is 0 while nothing may be served.

  void insert(InodeId parent, const std::string& name,
              schema::Session::LookupResults::Reader answer);
  void insert(schema::Session::GetattrResults::Reader answer);
  bool insert(InodeId directory, uint64_t from, schema::Session::ReaddirResults::Reader answer);
  // `from` is the cookie of the request; kFirstCookie begins a listing. Returns false if the page
  // was not cached because the directory is changing.
  void insert(InodeId ino, uint64_t group, schema::Session::RowsResults::Reader answer);
  void insert(InodeId link, std::string target);
  uint64_t attributesSince(InodeId ino);
  // Returns a number that stays the same for as long as the attributes stay cached, and so the
  // inode is unchanged. Returns 0 if they are not cached.
  void insertXattrs(InodeId ino, uint64_t since, kj::FunctionParam<void(CachedXattrs&)> put);
  // `since` is attributesSince() from before the request was sent. Nothing is cached if that number
  // has changed (M9).
  void invalidate(InodeId ino) { forgetInode(ino.value); }
  // Call this when a reply contradicts what is cached about the inode.

  std::vector<Touched> touched(schema::Command::Reader command);
  // Returns what the command touches, resolving its names as far as they are cached.

  kj::Own<Change> begin(schema::Command::Reader command, bool predicted = false);
  // `predicted` means that the outcome is known, and will be passed to insertPredicted().
  kj::Own<Change> begin(InodeId ino);
  void insertPredicted(schema::Command::Reader command,
                       schema::Session::ApplyResults::Reader answer,
                       const schema::Attr::Reader* source);
  // `source` is the directory that a rename leaves, or null if it leaves none.
  bool isBusy(InodeId ino) const { return busy_.count(ino.value) != 0; }
  // Returns whether a command of this mount is changing the inode, and its outcome is not known
  // yet.
  void changed(uint64_t count) { heard_ = kj::max(heard_, count); }
  // Takes the change count from the reply to a change. Replies with a lower count are then not
  // cached (M4).

  void invalidateAll();
  // This includes the kernel's caches, once KernelCache::invalidated() has resolved.
  void reset();  // Call this before each attach.
  void lost() { untilMs_ = 0; }
  void renewed(uint64_t sentMs, uint64_t drop);
  std::vector<InodeId> invalidate(schema::Callback::DropParams::Reader what);
  // Returns the directories that were dropped whole although only entries of them were named.
  void accessed(schema::Callback::AccessedParams::Reader what);
  size_t size() const { return inodes_.size() + names_; }
  uint64_t answers() const { return answers_; }  // Returns how many answers the cache has given.
  void markPrefetched(InodeId ino);
  uint64_t takePrefetchHits() { return std::exchange(prefetchHits_, 0); }
  // Returns the number of first uses of prefetched inodes since the last call.

  static constexpr uint64_t kFirstCookie = CachedDirectory::kFirstCookie;

 private:
  struct Directory {
    CachedDirectory entries;  // Changed only through update().
    uint64_t lastUse = 0;
    size_t dropsLeft = 0;
    // How many more single names may be invalidated without a use of the directory, before it is
    // dropped whole (M1).
  };
  struct Inode {
    kj::Own<schema::Attr::Reader> attributes;
    uint64_t attributesSince = 0;
    kj::Own<CachedXattrs> xattrs;
    // By group. All belong to one data version.
    std::map<uint64_t, kj::Own<schema::Session::RowsResults::Reader>> rows;
    bool hasAllRows = false;  // Group 0 holds the whole block map.
    bool prefetched = false;  // It was prefetched, and has not been used yet.
    uint64_t rowsSince = 0;
    InodeId directory;  // See SmallFile::directory.
    uint64_t lastUse = 0;
  };

  bool mayKeep(schema::Keep::Reader keep, InodeId ino);
  void keepName(InodeId parent, const std::string& name, InodeId ino);
  void keepAttributes(schema::Attr::Reader attr);
  void keepRows(schema::Attr::Reader attr, capnp::List<schema::Row>::Reader rows, uint64_t view,
                InodeId directory);
  // `rows` must be the file's whole block map.
  Inode* useInode(InodeId ino);
  // Returns null if the inode is not cached, or the cache is not valid().

  Directory* useDirectory(InodeId ino);
  Inode& addInode(uint64_t ino);  // Returns the existing entry if there is one.
  Directory& addDirectory(InodeId ino);
  void evictInode(uint64_t ino);
  void evictAttributes(InodeId ino);  // Keeps all else that is cached of the inode.
  void makeRoom();
  void dropInode(InodeId ino);
  bool dropEntry(const Touched& what);  // Returns false if the directory is not worth keeping.
  void forget(const Touched& what);
  void forgetAllButXattrs(const Touched& what);
  void forgetInode(uint64_t ino);
  void forgetRows(Inode& inode);
  void forgetNames(uint64_t directory);
  template <typename Function> void update(Directory& directory, Function change);
  void keepMade(schema::Command::Reader command, schema::Attr::Reader made, bool isEmpty);

  Clock& clock_;
  KernelCache& kernel_;
  size_t most_ = 100'000;
  kj::Maybe<LeaseRegistry&> leases_;
  uint64_t answers_ = 0;
  uint64_t prefetchHits_ = 0;
  uint64_t lastSince_ = 0;
  uint64_t uses_ = 0;
  size_t rowGroups_ = 0;  // The row groups of all inodes, not counting each inode's first.
  size_t xattrBytes_ = 0;
  uint64_t untilMs_ = 0;
  bool isSuspended_ = false;
  uint64_t snapshotGeneration_ = 1;
  uint64_t heard_ = 0;    // Keep.count of the last change that this mount knows of.
  uint64_t dropped_ = 0;  // The count of the last drop.
  size_t names_ = 0;      // All directories, plus their names and listed entries.
  std::unordered_map<uint64_t, Directory> directories_;
  std::unordered_map<uint64_t, Inode> inodes_;
  std::unordered_map<uint64_t, std::string> targets_;
  std::unordered_map<uint64_t, uint32_t> changing_;
  // The number of Changes of each inode, except those of access times.

  std::unordered_map<uint64_t, uint32_t> busy_;
  // The number of Changes of each inode that are not predicted.
};

}  // namespace dfs
