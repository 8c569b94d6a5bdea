#pragma once
// The client's cache of metadata (M): names, absent ones too, attributes, extended attributes, listings, symlink targets and block lists.
// The name server invalidates an entry before it changes, so a hit is as good as an RPC.
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. Nothing is served later than kMemoryMs after a renewal was sent that found all invalidations handled.
//   2. What a command of this mount changes is invalidated before it is sent, and is not cached again until the outcome is known: another
//      mount may see the change first. Access times are the exception: the outcome replaces the attributes, and Accesses covers the wait (M11).
//   3. A reply from before a change is not cached after it, in whatever order they arrive.
//   4. Invalidations are passed on to the KernelCache. The caller waits for them there (V4, V5).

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
    // One of this mount, on its way.
   public:
    enum class Keeps { NOTHING, XATTRS, ALL };  // of what it touches; ALL: until it is over
    Change(MetadataCache& cache, std::vector<Touched> what, bool predicted, Keeps keeps);
    ~Change() noexcept(false) { over(); }
    KJ_DISALLOW_COPY(Change);
    std::vector<InodeId> forgot() const;  // what its names were taken to stand for
    void answered(schema::Command::Reader command, schema::Session::ApplyResults::Reader answer);
    // The outcome: what it tells may be kept.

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
  // leases: attributes that are cached under these are invalidated together with those here.
  void limit(size_t most) { most_ = most; }
  // Names, inodes, targets of links, of each so many: then the eighth that was used least recently is evicted.
  size_t limit() const { return most_; }
  KJ_DISALLOW_COPY(MetadataCache);

  kj::Maybe<InodeId> lookup(InodeId parent, const std::string& name);
  // 0: there is no such name. Null: not known.
  kj::Maybe<schema::Attr::Reader> attributes(InodeId ino);
  kj::Maybe<schema::Attr::Reader> peekAttributes(InodeId ino) const;  // valid or not; counts no hit
  const CachedXattrs* xattrs(InodeId ino);                            // null: none are cached
  // These and rows(): until the next call of this object.
  static constexpr uint32_t kRowsPerGroup = 256;
  kj::Maybe<schema::Session::RowsResults::Reader> rows(InodeId ino, uint64_t group);
  // At least those from group * kRowsPerGroup up to the next group.
  struct SmallFile {
    BlockId block;  // that holds all of it
    uint32_t bytes;
    uint64_t view;
    uint64_t since;     // differs when anything may have changed in between
    InodeId directory;  // where it was last found; only for guesses
  };
  kj::Maybe<SmallFile> smallFile(InodeId ino);
  // Null also if that is not known.
  bool isEmpty(InodeId directory);
  // False also if that is not known.
  using Listed = CachedDirectory::Listed;
  using Listing = CachedDirectory::Listing;
  kj::Maybe<Listing> listing(InodeId directory, uint64_t from, size_t most);
  // What follows that cookie, as far as it is cached; empty: nothing follows.
  kj::Maybe<Listing> peekListing(InodeId directory, uint64_t from) const;
  // Likewise all of it, but valid or not. Counts no use.
  size_t listedAround(InodeId directory, uint64_t cookie) const;
  // The entries in the cached part of its listing, if that includes the cookie or ends at it; else 0.
  Listing listedPart(InodeId directory) const;  // valid or not, so only for guesses
  kj::Maybe<const std::string&> target(InodeId link);
  // For ever: it never changes.

  struct Told {
    schema::Attr::Reader attributes;
    uint64_t timeoutMs;  // the kernel may go by them for so long without asking
  };
  kj::Maybe<Told> tellKernel(InodeId directory);
  // What an answer that is written at once may say; then comes KernelTimeouts::written().
  uint64_t nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino, bool mayEnd);
  // For how many ms it may go by that name; ino 0: by its absence. In an answer that is written at once. mayEnd: as KernelNames::give.
  bool isAttributes(InodeId ino, const Time& ctime);
  // Those of the last change: the kernel may go by them.
  bool valid() { return !isSuspended_ && clock_.bootMs() < untilMs_; }  // it may answer now (M2)
  void setSuspended(bool on) { isSuspended_ = on; }
  // While the name server lacks acknowledged changes that no Change stands for (D5).
  uint64_t rightEndsMs() const { return untilMs_; }
  uint64_t snapshotGeneration() { return valid() ? snapshotGeneration_ : 0; }
  // Changes when kAllSnapshots is invalidated. 0: nothing may be served now.

  void insert(InodeId parent, const std::string& name,
              schema::Session::LookupResults::Reader answer);
  void insert(schema::Session::GetattrResults::Reader answer);
  bool insert(InodeId directory, uint64_t from, schema::Session::ReaddirResults::Reader answer);
  // from: the cookie that was asked with; kFirstCookie begins a listing. False: something changes there, and nothing was kept.
  void insert(InodeId ino, uint64_t group, schema::Session::RowsResults::Reader answer);
  void insert(InodeId link, std::string target);
  uint64_t attributesSince(InodeId ino);
  // Equal for as long as they stay cached, and so the inode unchanged. 0: they are not cached.
  void insertXattrs(InodeId ino, uint64_t since, kj::FunctionParam<void(CachedXattrs&)> put);
  // since: attributesSince() before the request was sent. Nothing is kept if it differs now (M9).
  void invalidate(InodeId ino) { forgetInode(ino.value); }
  // An answer contradicts what is known of it.

  std::vector<Touched> touched(schema::Command::Reader command);  // as far as names are cached
  kj::Own<Change> begin(schema::Command::Reader command, bool predicted = false);
  // predicted: its outcome is known, and given to insertPredicted().
  kj::Own<Change> begin(InodeId ino);
  void insertPredicted(schema::Command::Reader command,
                       schema::Session::ApplyResults::Reader answer,
                       const schema::Attr::Reader* source);
  // source: the directory that a rename leaves, if it does.
  bool isBusy(InodeId ino) const { return busy_.count(ino.value) != 0; }
  // A command of this mount is about to change it, and what comes of that is not known yet.
  void changed(uint64_t count) { heard_ = kj::max(heard_, count); }
  // As the answer to it says.

  void invalidateAll();
  // The kernel too, from KernelCache::invalidated() on.
  void reset();  // before each attach
  void lost() { untilMs_ = 0; }
  void renewed(uint64_t sentMs, uint64_t drop);
  std::vector<InodeId> invalidate(schema::Callback::DropParams::Reader what);
  // Returns the directories of its entries that were dropped whole.
  void accessed(schema::Callback::AccessedParams::Reader what);
  size_t size() const { return inodes_.size() + names_; }
  uint64_t answers() const { return answers_; }  // that it has given
  void markPrefetched(InodeId ino);
  uint64_t takePrefetchHits() { return std::exchange(prefetchHits_, 0); }  // first uses of those

  static constexpr uint64_t kFirstCookie = CachedDirectory::kFirstCookie;

 private:
  struct Directory {
    CachedDirectory entries;  // changed only through update()
    uint64_t lastUse = 0;
    size_t dropsLeft = 0;  // of single names, before it has to be used again (M1)
  };
  struct Inode {
    kj::Own<schema::Attr::Reader> attributes;
    uint64_t attributesSince = 0;
    kj::Own<CachedXattrs> xattrs;
    // By group; all of one data version.
    std::map<uint64_t, kj::Own<schema::Session::RowsResults::Reader>> rows;
    bool hasAllRows = false;  // in group 0
    bool prefetched = false;  // and not used yet
    uint64_t rowsSince = 0;
    InodeId directory;  // as in SmallFile
    uint64_t lastUse = 0;
  };

  bool mayKeep(schema::Keep::Reader keep, InodeId ino);
  void keepName(InodeId parent, const std::string& name, InodeId ino);
  void keepAttributes(schema::Attr::Reader attr);
  void keepRows(schema::Attr::Reader attr, capnp::List<schema::Row>::Reader rows, uint64_t view,
                InodeId directory);
  // All that the file has.
  Inode* useInode(InodeId ino);  // null: there is none, or the cache is not valid
  Directory* useDirectory(InodeId ino);
  Inode& addInode(uint64_t ino);  // unless it is there
  Directory& addDirectory(InodeId ino);
  void evictInode(uint64_t ino);
  void evictAttributes(InodeId ino);  // and nothing else of it
  void makeRoom();
  void dropInode(InodeId ino);
  bool dropEntry(const Touched& what);  // false: the directory is not worth keeping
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
  size_t rowGroups_ = 0;  // of all inodes, without their first
  size_t xattrBytes_ = 0;
  uint64_t untilMs_ = 0;
  bool isSuspended_ = false;
  uint64_t snapshotGeneration_ = 1;
  uint64_t heard_ = 0;    // Keep.count of the last change that this mount knows of
  uint64_t dropped_ = 0;  // of the last drop
  size_t names_ = 0;      // of all directories and listings, and the directories
  std::unordered_map<uint64_t, Directory> directories_;
  std::unordered_map<uint64_t, Inode> inodes_;
  std::unordered_map<uint64_t, std::string> targets_;
  std::unordered_map<uint64_t, uint32_t> changing_;  // by inode: Changes, except of access times
  std::unordered_map<uint64_t, uint32_t> busy_;      // all that are not predicted
};

}  // namespace dfs
