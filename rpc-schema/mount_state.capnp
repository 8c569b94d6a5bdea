@0x897ccd2ef96d9883;
# What a running dfs-mount passes to the program that replaces it (docs/design/remount.md). The two
# may be of any releases, so the rules of types.capnp apply. Raise kMountStateFormat when a program
# that ignored a new field would lose or misread something.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";
using C = import "command.capnp";
using N = import "namespace.capnp";

struct MountState {
  format @0 :UInt32;
  descriptors @1 :List(Int32);  # all that are inherited; the fields named ...Fd are among them
  previousProgramFd @2 :Int32;
  options @3 :Options;
  fuse @4 :FuseState;
  client @5 :ClientState;
  guardPageFd @6 :Int32;
  listenerFd @7 :Int32;
  requesterFd @8 :Int32;        # of `dfs remount`, which waits for the outcome
  deputyListenerFd @9 :Int32 = -1;
  deputies @10 :List(Deputy);
  supervisorFd @11 :Int32 = -1; # with `-o recover`
  journalFd @12 :Int32 = -1;    # after a crash: the memory that holds the data of ClientState.Crash.changes

  struct Deputy { pid @0 :Int32; account @1 :Text; }

  struct Options {
    # As they took effect. Neither the command line nor the configuration is read again.
    enum AccessTimes { relatime @0; never @1; strict @2; }
    mountpoint @0 :Text;
    nameservers @1 :List(Text);
    source @2 :Text;
    subdir @3 :Text;
    fuseOptions @4 :List(Text);
    words @5 :List(Text);
    accessTimes @6 :AccessTimes;
    accessTimesOfDirectories @7 :Bool;
    names @8 :N.Names;
    readOnly @9 :Bool;
    directIo @10 :Bool;
    parallelDirectWrites @11 :Bool;
    allowOther @12 :Bool;
    softTimeoutMs @13 :UInt64;
    http @14 :Text;
    memoryBytes @15 :UInt64;
    snapName @16 :Text;
    zone @17 :Text;
    logLevel @18 :Text;
    logFile @19 :Text;
    embeddedData @20 :Text;
    embeddedLockFd @21 :Int32 = -1;
    cacheDirectory @22 :Text;
    cacheBytes @23 :UInt64;
    findsWatches @24 :Bool;
    notifyDirectories @25 :List(Text);
  }
}

struct FuseState {
  deviceFd @0 :Int32;
  deviceMajor @1 :UInt32;
  deviceMinor @2 :UInt32;
  init @3 :Data;               # the kernel's request
  initFlags @4 :UInt64;        # of the reply
  lockWaits @5 :List(Data);    # unanswered requests, oldest first
  held @6 :List(Data);         # requests that were read but not begun, oldest first
  directories @7 :List(Directory);
  newestNodes @8 :List(UInt64);  # of directories that have several (V9)
  probeLookups @9 :List(Lookups);
  unreportedSyncError @10 :T.Errno;
  interrupted @11 :List(Data);   # after a crash: requests that cannot be repeated, cut short
  notify @12 :Notify;            # with `-o notify`

  struct Notify {
    cursor @0 :N.ChangeCursor;   # earlier changes have been echoed
    sessions @1 :List(UInt64);   # the last ones of this mount
    upTo @2 :T.Time;             # when that was
  }
  struct Directory {
    node @0 :UInt64;
    lookups @1 :UInt64;
    parent @2 :UInt64;
    name @3 :Data;
    ownsPlace @4 :Bool;
  }
  struct Lookups { node @0 :UInt64; count @1 :UInt64; }
}

struct ClientState {
  session @0 :SessionState;
  nextBlockRequest @1 :UInt64;
  unsyncedMetadata @2 :T.Moment;
  hasLostMetadata @3 :Bool;    # and no fsync has reported it
  root @4 :UInt64;
  inodes @5 :List(Inode);
  aliases @6 :List(Alias);
  pinned @7 :List(UInt64);
  files @8 :List(File);
  closedFiles @9 :List(Pages);
  handles @10 :List(Handle);
  directoryHandles @11 :List(UInt64);
  nextHandle @12 :UInt64;
  lockOwners @13 :List(LockOwner);
  lostCreates @14 :List(LostCreate);
  historyNodes @15 :List(HistoryNode);
  snapAliases @16 :List(StoredSnap);
  storedSnaps @17 :List(StoredSnap);
  snapWalks @18 :List(SnapWalk);
  lostChanges @19 :List(UInt64);  # inodes whose next fsync reports a lost metadata change
  crash @20 :Crash;               # absent: the previous program saved this state itself

  struct Crash {
    commands @0 :List(QueuedCommand);
    lockedFiles @1 :List(UInt64);  # while those were queued
    files @2 :List(InterruptedFile);
    changes @3 :List(JournalEntry);  # oldest first
    answered @4 :List(AnsweredCommand);  # oldest first
  }
  struct AnsweredCommand { at @0 :T.Moment; command @1 :C.Command; }  # Y9
  struct QueuedCommand {
    command @0 :C.Command;
    subject @1 :UInt64;
    mode @2 :UInt32;
    replaced @3 :UInt64;
    grant @4 :UInt64;
    modeBefore @5 :UInt32;
    versions @6 :List(C.VersionChange);
  }

  # Only the program that wrote the next four reads them, so they are no format.
  struct UnsavedFile {
    hasWrites @0 :Bool;      # the fields from `unlinked` on are set only with this
    hasError @1 :Bool;       # that no fsync has reported (Y11)
    directory @2 :UInt64;
    name @3 :Data;
    handlesHaveError @4 :Bool;
    unlinked @5 :Bool;
    mayHaveAcl @6 :Bool;
    mode @7 :UInt32;
    uid @8 :UInt32;
    gid @9 :UInt32;
    size @10 :UInt64;        # this and the following fields are those of Contents::Baseline
    mtime @11 :T.Time;
    ctime @12 :T.Time;
    sentSize @13 :UInt64;
    sentMtime @14 :T.Time;
    mtimeDirty @15 :Bool;
  }
  struct ReplayOrigin {
    # A replay was in progress (S8).
    sessions @0 :List(UInt64);
    locked @1 :List(UInt64);
    leaseWasLost @2 :Bool;
  }
  struct InterruptedFile { ino @0 :UInt64; file @1 :UnsavedFile; origin @2 :ReplayOrigin; }
  struct JournalEntry {
    ino @0 :UInt64;
    kind @1 :UInt8;          # a FileChange::Kind
    offset @2 :UInt64;
    bytes @3 :UInt32;
    mtime @4 :T.Time;
    extent @5 :UInt64;       # this and the following fields are those of JournalMemory::Place
    extentBytes @6 :UInt32;
    within @7 :UInt32;
  }

  struct SessionState {
    id @0 :UInt64;
    cluster @1 :T.Uuid;
    heard @2 :T.Moment;
    attachTries @3 :UInt64;
    nextRequest @4 :UInt64;
    delaysNames @5 :Bool;
    restrictions @6 :T.Restrictions;  # absent: it has no key
    clock @7 :T.Time;
    recoveries @8 :UInt32;
    crashed @9 :List(UInt64);  # sessions to be ended, oldest first; then `id` is not continued
    predecessors @10 :List(UInt64);  # after a crash: those that may have its locks and commands
  }

  struct Inode {
    ino @0 :UInt64;
    lookups @1 :UInt64;
    kind @2 :T.Kind;
    blockBytes @3 :UInt32;
    directory @4 :UInt64;
    name @5 :Data;
    ownsName @6 :Bool;
    view @7 :KernelView;
    mayBeOvercounted @8 :Bool;
    hadCall @9 :Bool;          # a SETATTR or LINK, which sets the kernel's size
  }
  struct Alias { ino @0 :UInt64; directory @1 :UInt64; name @2 :Data; }

  struct KernelView {
    # docs/design/page-cache.md
    enum Effect { none @0; raise @1; set @2; }
    sizeMin @0 :UInt64;
    sizeMax @1 :UInt64;
    finalMin @2 :UInt64;
    finalMax @3 :UInt64;
    effect @4 :Effect;
    effectMin @5 :UInt64;
    effectMax @6 :UInt64;
    caller @7 :Int32;
    effectIsVisible @8 :Bool;
    mayAcceptSize @9 :Bool;
    uid @10 :UInt32;
    gid @11 :UInt32;
    mode @12 :UInt16;
  }

  struct Pages {
    ino @0 :UInt64;
    version @1 :T.DataVersion;
    end @2 :UInt64;
    present @3 :Bool;
    stale @4 :Bool;
    wereRead @5 :Bool;
  }

  struct File {
    pages @0 :Pages;
    view @1 :KernelView;
    blockBytes @2 :UInt32;
    wasSynced @3 :Bool;
    unlinked @4 :Bool;
    error @5 :T.Errno;         # Y11
    errorWasReported @6 :Bool;
    handleErrors @7 :List(HandleError);
    failedDirectHandle @8 :UInt64;  # V10; 0: none
    failedDirectThread @9 :Int32;
    unused10 @10 :Bool;
    unused11 @11 :Bool;
    errorHasFailedMountSync @12 :Bool;
  }
  struct HandleError { handle @0 :UInt64; error @1 :T.Errno; }

  struct Handle {
    number @0 :UInt64;
    ino @1 :UInt64;
    flags @2 :Int32;
    direct @3 :Bool;
    outlivedSession @4 :Bool;
    obsoleteFailed @5 :Bool;
    request @6 :UInt64;        # only in the RecoveryTable: the kernel's, which opened it
    uid @7 :UInt32 = 0xffffffff;  # who opened it; the default: unknown
  }

  struct LockOwner {
    held @0 :List(N.FileLock);
    lost @1 :List(N.FileLock);
    handles @2 :List(UInt64);
    lowered @3 :List(N.FileLock);  # These write locks return if the owner's pending call for a read lock is refused (U7).

    # Only the RecoveryTable has the following fields.
    changed @4 :N.FileLock;  # It names the owner, and the span in which `held` and `lost` replace those of earlier records.
    isGivenUp @5 :Bool;      # That call was interrupted, so the kernel may not repeat it.
  }

  struct LostCreate { thread @0 :Int32; directory @1 :UInt64; name @2 :Data; }  # G8

  struct HistoryNode {
    attr @0 :T.Attr;
    shownIno @1 :UInt64;
    origin @2 :UInt64;
    lookups @3 :UInt64;
    parent @4 :UInt64;
    label @5 :Data;
    directory @6 :UInt64;
    name @7 :Data;
    at @8 :UInt64;
    root @9 :UInt64;
    snapshot @10 :UInt64;
  }
  struct StoredSnap { parent @0 :UInt64; stored @1 :UInt64; placeholder @2 :UInt64; }
  struct SnapWalk {
    enum Stage { none @0; found @1; listing @2; listed @3; }
    parent @0 :UInt64;
    uid @1 :UInt32;
    process @2 :UInt32;
    stage @3 :Stage;
  }
}
