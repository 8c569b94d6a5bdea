#pragma once
// The file system as one mounted client sees it: POSIX calls in, answers out. No FUSE header here:
// the kernel's edge (fuse/), the simulator and the tools drive the same class.
//
// Thread: the loop's. Owner: Mount.
// Rules for all calls:
//   - They wait as long as servers are away (or fail with IO after `softTimeoutMs`, if that is
//   set), and may be
//     given up by dropping the promise at any moment: a mutation in flight then happens or not,
//     once.
//   - Each answer that carries an Attr has counted one lookup of the inode where its comment says
//   "counts": forget()
//     takes it back.
//   - Errors are Errnos. An exception is a bug or a lost cluster; the edge turns it into IO.

#include "common/base/env.h"
#include "common/base/load.h"
#include "common/base/outcome.h"
#include "common/cluster/leader_link.h"
#include "common/cluster/view.h"
#include "common/posix/capabilities.h"
#include "common/posix/file_lock.h"
#include "common/posix/inode_version.h"
#include "fuse-client/vfs/state_transfer.h"

#include <kj/async.h>
#include <kj/debug.h>

#include <atomic>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace dfs {

struct DataVersion {
  // Equal versions of a file have equal bytes (V7); different ones may too. Zero: unknown.
  uint64_t term = 0;
  uint64_t count = 0;
  bool operator==(const DataVersion&) const = default;
};
inline DataVersion fromWire(schema::DataVersion::Reader r) {
  return {r.getTerm(), r.getCount()};
}
inline void toWire(const DataVersion& version, schema::DataVersion::Builder to) {
  to.setTerm(version.term);
  to.setCount(version.count);
}

struct Attr {
  InodeId ino;
  schema::Kind kind = schema::Kind::NONE;
  uint32_t mode = 0;  // permission bits
  uint32_t uid = 0;
  uint32_t gid = 0;
  uint32_t nlink = 0;
  uint64_t rdev = 0;
  uint64_t size = 0;
  uint64_t allocated = 0;  // bytes
  Time atime, mtime, ctime, btime;
  uint32_t blockBytes = 0;
  bool xattrs = false;  // it has extended attributes
  // These two leave out writes that this client has not published yet.
  bool mtimeSet = false;  // a program chose the mtime, so it does not identify the last write
  DataVersion dataVersion = {};
  uint64_t lastRewrite =
      0;  // within dataVersion.term: stays while the file is only appended to; 0: unknown
  uint64_t shownIno = 0;  // st_ino, where that is not `ino`
};

inline Precondition::Expected asSeen(const Attr& attr) {
  InodeState state{attr.mode, attr.uid, attr.gid, attr.atime, attr.mtime, attr.ctime};
  return {attr.ino, versionOf(state)};
}

struct EntryName {
  InodeId directory;
  std::string name;
  auto operator<=>(const EntryName&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct Caller {
  uint32_t uid = 0;
  uint32_t gid = 0;
  std::vector<uint32_t> groups;
  uint64_t capabilities = 0;
  int32_t tid = 0;  // of the calling thread on this host; 0: unknown
  uint32_t umask = 0;
  uint32_t process = 0;       // the same for all threads of a program; 0: unknown
  bool acknowledged = false;  // the Vfs's own: as in schema::Credentials
  uint64_t request = 0;       // of an open or create: the kernel's number for it (U6)
  bool lacksRights = false;   // groups and capabilities were not read: Vfs::openNeedsRights()
  uint32_t onBehalfOf = 0;    // as in schema::Credentials
  std::optional<CapabilityScope> scope = {};  // likewise

  void requireRights() const {
    // A missing group can grant access too, where the mode gives that group less than others.
    KJ_REQUIRE(!lacksRights, "the caller's groups and capabilities were not read");
  }
  bool has(Capability wanted, const OwnerIds* over = nullptr) const {
    requireRights();
    return holds(uid, capabilities, scope, wanted, over);
  }
  bool isFullRoot() const { return uid == 0 && !scope; }
  bool seesTrustedXattrs() const {
    if (!scope) return uid == 0;
    return !scope->isConfined && (scope->effective & bitOf(Capability::SYS_ADMIN)) != 0;
  }
};

struct SetAttr {
  bool mode = false, uid = false, gid = false, size = false;
  bool atime = false, mtime = false, atimeNow = false, mtimeNow = false;
  bool killSetId = false;  // asked for by itself; a truncation decides by its caller
  uint64_t onlyEra = 0;    // the Vfs's own: of the locks under which a size is set; 0: any
  Attr to;
};

struct Listing {
  std::string name;
  InodeId ino;
  schema::Kind kind;
  uint64_t cookie;        // where the next readdir goes on
  kj::Maybe<Attr> attr;   // counts, except for "." and ".."
  uint64_t shownIno = 0;  // as in Attr
};

struct FsStat {
  uint64_t bytes, bytesFree, inodes, inodesFree;
  uint32_t blockBytes, nameBytesMax;
  uint64_t bytesPast = 0;     // at most so much of what is used gives way when room is needed
  InodeId quota = {};         // the nearest directory whose quota went into these figures
  uint64_t bytesInQuota = 0;  // what the quotas leave once deleted files are closed
  StoragePolicy policy = {};  // whose pools these figures describe
};

struct LockBlocker {
  // The holder of a lock, for people.
  uint32_t uid = kUnknownUid;
  uint32_t pid = 0;
  std::string host;  // It is empty if the name server does not know it.
};

struct ReadHow {
  bool cached = false;  // into the kernel's page cache, which pads a short reply with zeros
  int32_t tid = 0;      // of the thread that reads; 0: unknown
  bool warms = false;   // it is meant to fill the disk cache, and waits for that
};

struct WriteHow {
  bool append = false;  // at the end of the file, whatever the offset says
  bool fromWriteback = false;
  // Pages stored through a mapping; never extends the file (V2).
  bool durable = false;       // before it is answered
  bool direct = false;        // past the kernel's pages (O_DIRECT)
  int32_t tid = 0;            // of the thread that writes; 0: unknown
  bool dataOnly = false;      // with durable: as by fdatasync
  bool acknowledged = false;  // as in Caller
};

enum class SpaceChange { ALLOCATE, PUNCH, ZERO };  // fallocate(2)

struct InodeHold {};  // the kernel's lock of an inode is attached to it

class KernelCaches {
  // What the kernel remembers of inodes, as seen from vfs. Implemented by fuse/invalidator on a
  // thread of its own (never from within a request: docs/design/pitfalls.md), by a model in tests. Nothing
  // here may be waited for by a request that the drop itself waits for: see V3.
 public:
  virtual kj::Promise<void> dropPages(InodeId ino, uint64_t offset, uint64_t bytes) = 0;
  // And the attributes. bytes 0: to the end. Waits for locked pages, and writes dirty ones back. Calls are not ordered.

  // These three also resolve as soon as they have to wait for a page.
  virtual kj::Promise<void> dropUnlockedPages(InodeId ino, uint64_t offset, uint64_t bytes) {
    return dropPages(ino, offset, bytes);
  }
  virtual kj::Promise<void> raiseSize(InodeId ino, uint64_t size) = 0;
  // To at least that, without changing a cached byte. REQUIRES: size > 0.
  virtual kj::Promise<void> storePages(InodeId ino, uint64_t offset, kj::Array<kj::byte> data) = 0;
  // Raises the size likewise, then copies into one page, unless that is locked.

  // These three are system calls on the file itself. If the mount cannot open it, they do nothing and return null.
  virtual kj::Promise<std::optional<uint64_t>> cachedSize(InodeId) {
    return std::optional<uint64_t>();
  }
  virtual kj::Promise<bool> offerAttributes(InodeId, uint64_t size, kj::Maybe<Attr> others) {
    return false;
  }
  // Resolves when the kernel has refused them, or has accepted them and truncated its pages. True: it has the others.
  virtual kj::Promise<kj::Own<InodeHold>> lockInode(InodeId) { return kj::Own<InodeHold>(); }
  // Until the result goes, no write, truncation or other call with that lock is in progress.

  virtual void withdrawOffers(InodeId) {}  // those for which the kernel has not asked yet
  virtual bool mapsDirectFiles() const { return false; }  // with MAP_SHARED; see Opened::direct
  virtual bool forwardsSyncs() const { return true; }     // sync(2) reaches the mount (Y5)
  virtual kj::Maybe<kj::Promise<bool>> endTimeout(InodeId) { return nullptr; }
  // Of its attributes: from when it resolves the kernel asks for them; null: from now on. False: it does not know the inode
  // (yet).
  virtual bool endsNames() const { return false; }
  virtual kj::Promise<void> endNames(InodeId, std::vector<std::string>) { return kj::READY_NOW; }
  // REQUIRES: endsNames(). From when it resolves the kernel asks for these names in that directory. It waits for calls of programs that
  // are under way there.
  virtual kj::Promise<void> dropName(InodeId, std::string) { return kj::READY_NOW; }
  // What has that name there goes, as soon as no program uses it. It waits as endNames() does.
};

struct ThreadState {
  bool ready = false;  // to run, or running, or it waits where no signal ends it
  bool runs = false;   // or would, if it had a processor
  uint64_t ranNs = 0;  // of a processor's time, since it began
};

enum class InCall { YES, NO, RUNS, UNSEEN };
// Whether a thread is in a certain system call. RUNS: it is about to wait, look again. UNSEEN: it is gone or of another pid namespace, or this
// process may not look.

struct CallerRights {
  std::vector<uint32_t> groups;  // supplementary ones
  uint64_t capabilities = 0;
  std::optional<CapabilityScope> scope = {};
  std::optional<uint32_t> uid = {};  // with which the thread accesses files, if that is known

  void giveTo(Caller& caller) && {
    caller.groups = kj::mv(groups);
    // The kernel may act with other credentials than the thread's, as for nfsd and overlayfs.
    if (uid.value_or(caller.uid) != caller.uid) return;
    caller.capabilities = capabilities;
    caller.scope = kj::mv(scope);
  }
};

class Callers {
  // What is asked for only where it decides something: of most callers nobody looks the rights up.
 public:
  virtual ~Callers() noexcept(false) {}
  virtual kj::Maybe<ThreadState> thread(int32_t tid) = 0;
  // Nothing if it is gone, or of another pid namespace (0).
  virtual InCall truncating(int32_t tid) = 0;                     // ftruncate(2)
  virtual InCall seeking(int32_t tid) { return InCall::UNSEEN; }  // lseek(2)
  virtual InCall reading(int32_t tid) { return InCall::UNSEEN; }  // read(2) or the like
  // REQUIRES: its request is not answered yet.
  virtual CallerRights rights(int32_t tid) = 0;
  // None if the thread is gone. REQUIRES: its request is not answered yet.
};

using AccessTimes = schema::MountState::Options::AccessTimes;
// When reading moves a file's access time: if it is not past the last change or a day old, never, or
// each time.

inline constexpr const char* kSnapName = ".snap";

struct KernelWaits {
  // All time limits on waits for a file's state in the kernel. V7 says what happens when each expires.
  uint64_t optionalMs = 20;        // a wait that only saves later work
  uint64_t unseenLockMs = 100;     // for the inode lock, if the caller may be holding it
  uint64_t blockedWriterMs = 500;  // a READ's, if a writer may be waiting for its page
  uint64_t statMs = 1'000;         // for a caller that needs no pages
  uint64_t evidenceMs = 10'000;    // for a thread that only needs a processor
};

class LocalCopies;

class CacheDisk;
class WorkerPool;

struct VfsOptions {
  std::vector<std::string> nameservers;  // "HOST:PORT" or "unix:/path"
  std::string host;                      // for `dfs status`
  std::string what;                      // likewise: the mount point
  uint64_t softTimeoutMs = 0;            // 0: hard
  bool readOnly = false;
  std::string subdir;  // where the tree begins, from the cluster's root or the machine's subtree
  AccessTimes accessTimes = AccessTimes::RELATIME;
  bool accessTimesOfDirectories = true;
  bool directIo = false;                                // every file is opened past the page cache
  schema::Names names = schema::Names::AS_THE_CLUSTER;  // when what changes of them is on the disk
  uint64_t memoryBytes =
      kMountMemory;  // half for names and attributes, an eighth each for files and for contents; a quarter for unsynced writes
  std::atomic<uint64_t>* sessionAt = nullptr;  // as of SessionOptions
  bool recoversWork = false;
  // What an ended session had not committed is repeated by the next (S8). Not for clients that sync before they report success.
  std::string snapName = kSnapName;  // under which history is shown; empty: it is not
  GroupMemory groupMemory = {};
  bool isCommand = false;             // as in NameServer.attach
  bool parallelDirectWrites = false;  // the mount option
  InodeId top = {};  // Vfs::top() of the mount whose paths it is given; 0: any will do
  KernelWaits kernelWaits = {};
  std::string zone = {};                         // whose replicas it prefers to read (H11)
  uint32_t readAheadPieceBytes = kReadBytesMax;  // scales all of M10
  std::string programVersion = {};               // as in NameServer.attach
  bool singleSession = false;          // once that has ended, every call fails with ACCESS
  LocalCopies* localCopies = nullptr;  // outlives the Vfs
  WorkerPool* workers = nullptr;       // likewise; null: the loop computes everything
  CacheDisk* cacheDisk = nullptr;      // likewise; null: there is no disk cache
  uint64_t cacheBytes = kDiskCacheBytes;
};

using FileHandle = uint64_t;  // an open file; never 0
using DirHandle = uint64_t;

class ChangeFeed;
class IntegrityChecks;
class KernelEntries;
class LoadLimits;
class LoadThrottle;
class Offsite;
class Past;
class Policies;
class Quotas;
class Snapshots;

class Vfs {
 public:
  virtual ~Vfs() noexcept(false) {}

  // --- names. lookup, create, mkdir, mknod, symlink, link count.
  virtual kj::Promise<Outcome<Attr>> lookup(InodeId parent, std::string name,
                                            bool saved = false) = 0;
  // saved: a file that the kernel does not know yet and another mount holds is told as that has saved it last, without waiting for
  // it. The kernel has the directory locked meanwhile, and asks again before it goes by a size or a time.
  // `.` and `..` may be asked of whatever number a file handle holds, and of files: STALE for what has no name in this mount's
  // tree (any more).
  virtual void forget(InodeId ino, uint64_t lookups) = 0;
  virtual kj::Promise<Outcome<Attr>> mknod(InodeId parent, std::string name, schema::Kind kind,
                                           uint32_t mode, uint64_t rdev,
                                           Caller caller) = 0;  // FILE too
  virtual kj::Promise<Outcome<Attr>> mkdir(InodeId parent, std::string name, uint32_t mode,
                                           Caller caller) = 0;
  virtual kj::Promise<Outcome<Attr>> symlink(InodeId parent, std::string name, std::string target,
                                             Caller caller) = 0;
  virtual kj::Promise<Outcome<Attr>> link(InodeId ino, InodeId parent, std::string name,
                                          Caller caller) = 0;
  virtual kj::Promise<Errno> unlink(InodeId parent, std::string name, Caller caller,
                                    Precondition precondition = {}) = 0;
  virtual kj::Promise<Errno> rmdir(InodeId parent, std::string name, Caller caller) = 0;
  virtual kj::Promise<Errno> rename(InodeId fromParent, std::string fromName, InodeId toParent,
                                    std::string toName, uint32_t flags, Caller caller,
                                    Precondition precondition = {}) = 0;
  // flags: RENAME_NOREPLACE 1, RENAME_EXCHANGE 2, RENAME_WHITEOUT 4; others INVAL.
  // CHANGED: the precondition does not hold (X2).
  virtual kj::Promise<Outcome<std::string>> readlink(InodeId ino) = 0;

  // --- attributes
  virtual kj::Promise<Outcome<Attr>> getattr(InodeId ino, int32_t tid = 0) = 0;
  // Waits for this mount's unanswered writes to it (V1), and for pages of another data version to
  // be dropped (V7). tid: the thread that asks, if it is known.
  virtual kj::Promise<Outcome<Attr>> getattrToRead(InodeId ino, FileHandle handle,
                                                   int32_t tid = 0) = 0;
  // The same, before the kernel reads from pages that it has: which is an access, and does not wait
  // until earlier ones are known.
  virtual kj::Promise<Outcome<Attr>> setattr(InodeId ino, SetAttr set, kj::Maybe<FileHandle> handle,
                                             Caller caller) = 0;
  virtual uint64_t timeoutMs(Attr&) { return 0; }
  // For how long the kernel may go by these attributes, as they are after this call, without asking. REQUIRES, also for names: it is told
  // so at once, and then timeoutGiven() is called.
  virtual void timeoutGiven(InodeId) {}
  virtual uint64_t nameTimeoutMs(InodeId, const std::string&, InodeId, bool) { return 0; }
  // By what that name in the directory stands for; 0: by its absence. Last: the kernel knows the directory by its inode's number.
  virtual void nameTimeoutGiven(int32_t) {}
  // By the answer to that thread.
  virtual kj::Promise<Outcome<FsStat>> statfs(InodeId ino = {}) = 0;
  // Within the quotas and the storage policy that apply to `ino`; without one, of the whole cluster.

  // --- extended attributes, lists of access rights (ACLs) among them
  enum class Replace { EITHER, CREATE, REPLACE };
  virtual kj::Promise<Errno> setxattr(InodeId ino, std::string name, kj::Array<kj::byte> value,
                                      Replace replace, Caller caller) = 0;
  // EXIST, NO_DATA: as `replace` says. NOT_SUP: of a name like this there is none. NO_SPACE: kXattrBytesMax,
  // kXattrListBytesMax. An ACL changes the mode with it.
  virtual kj::Promise<Outcome<kj::Array<kj::byte>>> getxattr(InodeId ino, std::string name) = 0;
  // NO_DATA: it is not there. Answered from the lease where the file has none.
  virtual bool isKnownToLackAcls(InodeId /*ino*/) { return false; }
  // True: getxattr() of either ACL would say NO_DATA without waiting. REQUIRES: the kernel is then
  // told so at once (V8).
  virtual kj::Promise<Outcome<std::vector<std::string>>> listxattr(InodeId ino, Caller caller) = 0;
  // trusted.* for root alone.
  virtual kj::Promise<Errno> removexattr(InodeId ino, std::string name, Caller caller) = 0;

  virtual std::vector<EntryName> otherKernelNames(InodeId /*ino*/, const EntryName& /*than*/,
                                                  size_t /*countMax*/) {
    return {};
  }
  // Under which the kernel has got that inode, which is no directory. They may be outdated.
  virtual kj::Promise<bool> isNameOf(EntryName /*name*/, InodeId /*ino*/) { return false; }
  // A lookup whose answer is not for the kernel.

  // --- files
  struct Opened {
    FileHandle handle;
    bool keepCache;  // the kernel's pages of it are still right
    bool direct = false;
    // What goes through it leaves no pages in the kernel: of an append it would put them where it takes the end to be, and would
    // cut it in two where a page of the writer's memory is missing.
    bool parallelWrites = false;  // with `direct`: writes within the size share the inode lock
  };
  struct Created {
    Attr attr;  // counts
    Opened opened;
  };
  virtual kj::Promise<Outcome<Created>> create(InodeId parent, std::string name, uint32_t mode,
                                               int flags, Caller caller) = 0;
  // An empty name: an unnamed file (O_TMPFILE), which link() may give one.
  // STALE if the name exists and O_EXCL is not set, EXIST if it is (G8; the second CREATE of the
  // same thread that loses again checks the mode and answers the inode or ACCESS).
  virtual kj::Promise<Outcome<Opened>> open(InodeId ino, int flags, Caller caller) = 0;
  // O_TRUNC in flags truncates. A kernel sends a setattr instead, under the inode lock (V7).
  virtual bool openNeedsRights(InodeId /*ino*/, int /*flags*/) { return true; }
  // False: an open() in this turn of the loop does not use the caller's groups and capabilities.
  virtual kj::Promise<Errno> release(FileHandle handle) = 0;
  virtual kj::Promise<Errno> flush(FileHandle handle, uint64_t lockOwner = 0) = 0;
  // close(2): reports a write error, and leaves it (Y11). The POSIX locks of that owner on the file go, also if the answer is
  // not waited for: who is killed has closed too. The last close of an open file, release(), takes the others.
  virtual kj::Promise<Outcome<kj::Array<kj::byte>>> read(FileHandle handle, uint64_t offset,
                                                         uint32_t bytes, ReadHow how = {}) = 0;
  // At most kReadBytesMax; shorter only at the end of the file. INTR, if cached: the kernel would show its padding (V7).
  // The result may share memory with the client: do not change it, and free it on the loop's thread.
  virtual kj::Promise<Outcome<uint32_t>> write(FileHandle handle, uint64_t offset,
                                               kj::Array<kj::byte> data, WriteHow how,
                                               kj::Maybe<Caller> unprivileged) = 0;
  // unprivileged: a writer who may not keep the file's set-id bits (its groups may be left out).
  // O_SYNC and O_DSYNC of the handle make it durable too.
  virtual kj::Promise<Errno> fsync(InodeId ino, bool dataOnly, FileHandle handle = 0) = 0;
  // Y4. Of a directory too; of root(): everything of this mount (Y5). handle: of the descriptor, if
  // it is one of a file: its write error is reported and cleared (Y11).

  // --- locks. A handle through which locks were taken that went with a session gets IO from read,
  // write, flush, fsync, fallocate, copyRange and a setattr of the size until they are taken anew or
  // given up, or it is closed (S3).
  virtual kj::Promise<Errno> lock(FileHandle handle, FileLock lock, bool wait,
                                  kj::Promise<void> interrupted) = 0;
  // fcntl(2) and flock(2); `lock.ino` is the handle's. AGAIN, DEAD_LOCK; NO_SPACE: too many of them.
  // With `wait`, INTR soon after `interrupted`, unless the lock has been given by then. Dropping the
  // promise gives the lock up, if it was not there before.
  virtual bool mayHoldLocks(InodeId /*ino*/) { return true; }  // any program of this mount
  virtual kj::Promise<Outcome<FileLock>> testLock(FileHandle handle, FileLock lock) = 0;
  // F_GETLK: what is in the way, or a lock of kind NONE.
  virtual kj::Promise<Outcome<LockBlocker>> blockerOf(FileHandle /*handle*/, FileLock /*lock*/) {
    return Outcome<LockBlocker>(Errno::NO_ENT);
  }
  // Whose lock a call that waits for this one is blocked by. NO_ENT: nobody's.

  // --- space and ranges of files
  virtual kj::Promise<Errno> fallocate(FileHandle handle, SpaceChange change, uint64_t offset,
                                       uint64_t bytes, bool keepSize,
                                       kj::Maybe<Caller> unprivileged) = 0;
  // ALLOCATE and ZERO write zeros where there is nothing, so that the space is taken; past the size
  // nothing can be, so there keepSize only looks whether there is room. PUNCH keeps the size
  // anyway. NO_SPACE: the size is as before. TOO_LARGE; INVAL: no bytes.
  virtual kj::Promise<Outcome<kj::Maybe<uint64_t>>> seek(FileHandle handle, uint64_t offset,
                                                         bool data) = 0;
  // SEEK_DATA, SEEK_HOLE. Null: ENXIO.
  virtual kj::Promise<Outcome<uint64_t>> copyRange(FileHandle from, uint64_t fromOffset,
                                                   FileHandle to, uint64_t toOffset, uint64_t bytes,
                                                   kj::Maybe<Caller> unprivileged) = 0;
  // copy_file_range(2). Whole blocks by reference if both offsets lie alike in their blocks, the
  // rest through this client, at most kCopyBytesMax in a call: less than was asked for is usual, 0
  // is the end of the source. INVAL: ranges of one file that overlap.
  virtual bool leaveCopyToKernel(FileHandle from, uint64_t bytes) = 0;
  // Before copyRange(). True: the copy is small and the kernel's pages of the source are current,
  // so it should write from these instead (V12). That counts as a read.

  // --- directories
  virtual kj::Promise<Outcome<DirHandle>> opendir(InodeId ino) = 0;
  virtual kj::Promise<Outcome<std::vector<Listing>>> readdir(InodeId ino, DirHandle handle,
                                                             uint64_t cookie, uint32_t entriesMax,
                                                             bool attrs) = 0;
  // With "." and ".."; empty: the end. A Listing that the caller does not pass on is given back
  // with forget().
  virtual void releasedir(DirHandle handle) = 0;

  virtual Past& past() { KJ_UNIMPLEMENTED("this file system has no history"); }
  // What newVfs() makes has one, and shows it as DIR/.snap/TIME to all calls above (past.h).
  virtual bool dependsOnCaller(InodeId /*directory*/) { return false; }
  virtual bool isSnapName(const std::string& /*name*/) { return false; }
  // What a user sees in such a directory, or under such a name, is answered by past().userView().
  virtual Quotas& quotas() { KJ_UNIMPLEMENTED("this file system has no quotas"); }
  // Calls above that would exceed one answer QUOTA. Hard links cannot cross its border: X_DEV from
  // link(), and from a rename() of anything that has some.
  virtual Policies& policies() { KJ_UNIMPLEMENTED("this file system has no storage policies"); }
  // link() and rename() between different ones are X_DEV, unless a directory with its own moves (J5).
  virtual Snapshots& snapshots() { KJ_UNIMPLEMENTED("this file system has no snapshots"); }
  virtual Offsite& offsite() { KJ_UNIMPLEMENTED("this file system has no mirrors"); }
  virtual LoadLimits& loadLimits() { KJ_UNIMPLEMENTED("this file system has no load limits"); }
  virtual IntegrityChecks& integrity() { KJ_UNIMPLEMENTED("this file system has no stores"); }
  virtual ChangeFeed& changes() { KJ_UNIMPLEMENTED("this file system has no change feed"); }
  virtual KernelEntries& kernelEntries() { KJ_UNIMPLEMENTED("this file system has no kernel"); }
  virtual void willMove(const EntryName& /*from*/, InodeId /*toDirectory*/) {}
  virtual bool hasClosesInFlight() { return false; }
  virtual kj::Promise<void> closesReported() { return kj::READY_NOW; }
  // A change that waits for this first follows earlier closes of watched files in the change feed (I5). The wait is brief.

  // --- the mount
  virtual void setKernel(KernelCaches& kernel) = 0;  // once its features are known
  virtual void setCallers(Callers& callers) = 0;     // without: nobody has any
  // Before the first call. Outlives the Vfs.
  virtual kj::Promise<void> attach() = 0;
  // Resolves when the session is there and the root answers. Throws with a sentence that says what
  // to do if the cluster refuses (WRONG_CLUSTER, too many sessions) or `subdir` is no directory of
  // it; waits while it is away.
  virtual InodeId root() const { return kRootInode; }
  // Where the tree begins: nothing above it can be reached, and its ".." is itself. Known after
  // attach(). It stays in use until the end, also when somebody removes it.
  virtual InodeId top() const { return kRootInode; }  // the root, or this machine's subtree (A14)
  virtual bool isReadOnly() const { return false; }   // by option or by key; known after attach()
  virtual bool isIdle() { return false; }  // it has no change to send, and no write error to report
  virtual uint32_t metadataFormat() const { return 0; }  // of the cluster; known after attach()
  virtual kj::Promise<Errno> saveOwnChanges(uint64_t /*stallMsMax*/) { return Errno::OK; }
  // Makes all changes of this client durable, and asks no server if they are. Unlike fsync() it clears
  // no error. TIMED_OUT: nothing more has become durable for that long, and the work continues.
  virtual kj::Promise<void> syncAll() = 0;
  virtual kj::Promise<void> detach() = 0;
  // A clean unmount: all is synced and published, the session is ended. Throws if data could not be
  // saved.
  virtual StateTransfer& transfer() { KJ_FAIL_REQUIRE("this file system cannot be remounted"); }
  virtual void countLoad(uint32_t /*uid*/, std::string_view /*program*/, const LoadCounts&) {}
  // For `dfs top`. Only the users of a Vfs know on whose behalf they call it.
  virtual const LoadThrottle* throttle() { return nullptr; }
  // How long they have to wait for what they have counted. Null: no load limit applies at the moment.
  virtual bool isContended(InodeId /*file*/) { return true; }
  // Several users have it open, its lease is being recalled, or this client waits for its pages or its lock in the kernel.
  virtual void setWriteDelayed(InodeId /*file*/, bool /*delayed*/) {}
  // A WRITE has arrived and is not passed on yet. It may be the rest of an append, for which the lease is kept.
  virtual std::string describe() = 0;
  // JSON: what it waits for and has asked others so far, for `dfs stats`.
};

kj::Own<Vfs> newVfs(Env& env, VfsOptions options);
// env.disk is not used.

}  // namespace dfs
