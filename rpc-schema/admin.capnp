@0xf022d6dee86ad798;
# What `dfs` asks of a name server.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

interface Admin {
  status @0 () -> (json :Text);
  # The same object as /status over HTTP: schema number, cluster, health with its sentences, name
  # servers, stores, chains, sessions, counts.
  view @1 () -> (view :T.View);
  resolve @2 (path :Data) -> (err :T.Errno, attr :T.Attr);
  # From the root, symlinks not followed.
  rows @3 (ino :UInt64, first :UInt64, count :UInt32) -> (err :T.Errno, rows :List(T.Row), atEnd :Bool, policy :T.StoragePolicy,
      coldAboveBytes :UInt32 = 0xffffffff);
  # As published; recalls nothing. policy: the one that applies to the file, in the answer for `first` 0; absent: the default.
  # coldAboveBytes, likewise: longer blocks are due to be cold, so their class does not matter (J6).
  check @4 (cursor :Data) -> (problems :List(Problem), next :Data, inodes :UInt64, rows :UInt64);
  # One bounded piece of a check of the store against itself; empty `next`: that was the last.
  struct Problem { text @0 :Text; severity @1 :Severity; }
  enum Severity { warning @0; error @1; }
  namedBlocks @5 (above :UInt64, blocksMax :UInt32)
      -> (blocks :List(Named), atEnd :Bool);
  # Every block that a row names, and those handed out or being reclaimed, in order of id.
  struct Named { block @0 :UInt64; ino @1 :UInt64; index @2 :UInt64; end @3 :UInt32; use @4 :Use; }
  enum Use { row @0; handedOut @1; reclaim @2; }
  paths @6 (ino :UInt64) -> (err :T.Errno, paths :List(Data));
  settle @7 () -> (err :T.Errno);
  # Recalls every exclusive lease once, so that all that clients have written is published and a
  # check sees it; answers when done.
  locks @8 (above :UInt64, locksMax :UInt32) -> (locks :List(Lock), atEnd :Bool);
  # Held ones and those waited for, in order of inode; `above`: inodes up to that are left out. All
  # locks of an inode come in one answer, as far as a frame takes them.
  struct Lock {
    ino @0 :UInt64;
    path @1 :Text;           # with the first of an inode; empty: it has no name any more
    host @2 :Text;
    mount @3 :Text;
    pid @4 :UInt32;
    flock @5 :Bool;
    write @6 :Bool;
    start @7 :UInt64;
    end @8 :UInt64;
    waiting @9 :Bool;
    sinceMs @10 :UInt64;     # of the clock on the wall, since 1970; after a restart of the name server: its start
    uid @11 :UInt32 = 0xffffffff;  # the default: unknown
    session @12 :UInt64;
    owner @13 :UInt64;       # within that session
  }
  breakLocks @17 (holder :Lock, force :Bool, uid :UInt32) -> (err :T.Errno, evicted :Bool);
  # Takes a file's locks from one owner (G16), named by ino, session, owner, flock and pid. uid: who asks, for the audit log.
  # CHANGED: it holds none. TIMED_OUT: its mount has not released them yet. force: in that case,
  # end the mount's session. evicted: the locks ended with the session.
  giveUpDisk @9 (store :Text) -> (err :T.Errno);
  # By name or uuid: the disk that it served last with is lost for good. Chains that wait for it go on with
  # the newest that is left, an older disk of that store among it. NO_ENT: there is no such store;
  # INVAL: no chain waits for it.
  order @10 (node :UInt32, order :Order, seconds :UInt64, force :Bool, planOnly :Bool, replicas :UInt8,
             storageClass :T.StorageClass) -> (err :T.Errno, text :Text);
  # A person's word about a store. text: what follows from it, or why not. BUSY: it would cost data or service, and needs `force`.
  enum Order { drain @0; cancelDrain @1; remove @2; maintain @3; endMaintenance @4; giveUpDisk @5; setReplicas @6; setClass @7; useClasses @8;
               serveAlone @9; acceptProtection @10; }
  # setReplicas concerns the whole cluster: it takes `replicas` and no node. So does useClasses (J2), which takes nothing.
  # setClass corrects the `storageClass` of a store (J1).
  # serveAlone takes no node either: each member that waits for a second one resumes its chain (C17).
  # Nor does acceptProtection: it agrees to the failures that data survives on the present stores (H15).
  discard @11 (blocks :List(UInt64), kept :Bool) -> ();
  # Those of them are deleted that nothing names; those from before a leap (N6) only with `kept`. At most kBlocksPerReclaimMax.
  # With `kept`, the others lose their unreferenced tails (R7).
  dump @12 () -> (dump :Dump);
  interface Dump { next @0 () -> (data :Data); }
  # A backup of the names (dump.capnp) in pieces; an empty one is the end.
  backUp @13 () -> (err :T.Errno, text :Text);
  # The regular backup, now. text: where it lies, or why nowhere.
  blockUses @14 (after :BlockUse) -> (uses :List(BlockUse));
  # The next rows in order of block, inode and index, so a shared block comes once for each file. Empty: the end.
  struct BlockUse {
    block @0 :UInt64;
    ino @1 :UInt64;
    index @2 :UInt64;
    end @3 :UInt32;
    user @4 :User;
    backupEpoch @5 :UInt64;  # the block's chain entered this epoch as the loaded backup began (H7); 0: none
    overwriteEpoch @6 :UInt64;  # a snapshot may have lost the block if it was written in this epoch or later (F13); 0: none
    notLive @7 :Bool;           # only snapshots or history have this row
  }
  enum User { file @0; history @1; nobody @2; }
  blockPaths @15 (use :BlockUse, fromByte :UInt32, writtenIn :UInt64) -> (paths :List(Data), more :UInt32);
  # Where the block's bytes from that offset on appear through this row: the live file, then DIR/.snap/NAME/... for each snapshot.
  # With writtenIn, only the snapshots that a write in that epoch has damaged. more: how many paths were left out.
  load @16 () -> (json :Text);
  # What the busiest clients are doing, by user and program: common/status/load.h.
  purge @18 (uses :List(BlockUse)) -> (err :T.Errno, purged :UInt32, kept :UInt32);
  # Drops from history the files and versions that have no name and still have these rows (J9). At most kPastPerCommandMax.
  # purged: entries; call again until it is 0. kept: files that stay because their older versions are found through them.
  stripes @19 (afterChain :UInt32) -> (stripes :List(T.Stripe));
  # All stripes of the next chains that have any, in order. Empty: the end.
}
