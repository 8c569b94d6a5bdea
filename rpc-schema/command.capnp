@0xb21f7a3c90de4f12;
# Commands: one mutation of the replicated state each, complete in itself. They lie in logs for ever:
# see the rules in types.capnp. Applying one is a pure function of the store and the command.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

struct Entry {
  # What one entry of the replicated log holds: many commands, applied in order, in one transaction.
  commands @0 :List(Command);
}

struct Command {
  request @0 :T.RequestId;
  ackedUpTo @1 :UInt64;      # the client has the answers up to this sequence: they may be dropped
  credentials @2 :T.Credentials;
  time @3 :T.Time;           # stamped by the leader, or by the holder of an exclusive lease (O4)
  do :union {
    nothing @4 :Void;
    createCluster @5 :CreateCluster;
    # the namespace
    create @6 :Create;
    link @7 :Link;
    unlink @8 :Unlink;
    rename @9 :Rename;
    setattr @10 :Setattr;
    publish @11 :Publish;
    # what follows a removal
    reap @12 :Reap;
    trim @13 :Trim;
    reclaimed @14 :Reclaimed;
    # sessions
    startSession @15 :StartSession;
    endSession @16 :EndSession;
    allot @17 :Allot;
    # the cluster
    putNode @18 :T.Node;         # new, or changed; the view's version moves
    putChains @19 :PutChains;
    forgetSession @20 :UInt64;   # it is fenced: its ranges are no longer anybody's (R3); once more: its name
    deleteOrphans @21 :List(UInt64);  # blocks that a daemon has and perhaps nobody names (R3)
    # the namespace, continued
    setxattr @22 :Setxattr;
    punch @23 :Punch;
    clone @24 :Clone;
    # the history
    beginTerm @25 :BeginTerm;
    leapAhead @26 :UInt32;       # to that leap: see meta/history.cc
    accessed @27 :List(Access);  # times of reading, as setattr.access; kAccessesPerCommandMax
    # the past (P)
    setKeeping @28 :SetKeeping;
    expire @29 :Expire;
    purge @30 :List(PastId);     # at most kPastPerCommandMax
    # groups of name servers
    raiseFormat @31 :UInt32;     # of the store (meta/upgrade.cc); a lower one changes nothing
    noteHolders @32 :NoteHolders;
    # security (A)
    changeAccess @33 :List(AccessChange);  # in order, up to the first that is refused
    # quotas and snapshots (Q, F); from format 7 on
    countUsage @34 :Void;        # adds the next inodes to the directory totals (Q2)
    setQuota @35 :SetQuota;
    changeSnapshots @36 :SnapshotChange;
    collectSnapshots @37 :Void;  # frees some records of removed snapshots (F5)
    # from format 9 on
    correctHoles @38 :List(HoleCorrection);  # at most kSparseRowsPerCommandMax (Q9)
    # from format 10 on
    changeOffsite @39 :OffsiteChange;
    # from format 14 on
    setLoadLimit @41 :LoadLimit;
    # from format 15 on
    setPolicy @42 :SetPolicy;
    # from format 18 on
    setProtection @44 :List(Protection);  # replaces all entries (H15)
    setFindings @45 :Findings;
  }
  precondition @40 :Precondition;  # ignored below format 11
  notes @43 :List(FileNote);       # at most kNotesPerCommandMax. They count only if the command succeeds
}

struct FileNote {
  # What the sender's programs did to a file before this command. It changes no state, and only enters the change feed (I4).
  ino @0 :UInt64;
  kind @1 :Kind;
  ageMs @2 :UInt32;          # it happened at least so long before the command was sent
  enum Kind { written @0; closed @1; closedUnchanged @2; }  # closed: by its last writer, and all is committed
}

struct Precondition {
  # What the sender has seen (X2). Where it does not hold, the command changes nothing and is CHANGED.
  subject @0 :Expected;      # what the command removes, renames or changes
  replaced @1 :Expected;     # what a rename replaces
  struct Expected {
    ino @0 :UInt64;          # 0: anything
    version @1 :UInt64;      # as in common/posix/inode_version.h; 0: any
  }
}

struct VersionChange { ino @0 :UInt64; before @1 :UInt64; after @2 :UInt64; }  # 0: it does not exist

struct Mirror {
  # The fields are those of MirrorInfo in common/base/offsite.h.
  directory @0 :UInt64;
  id @1 :UInt64;
  source @2 :Data;
  everySec @3 :UInt32;
  keep @4 :UInt32;
  bytesPerSec @5 :UInt64;
  since @6 :T.Time;
  demoted @7 :Bool;
  updating @8 :Bool;
  snapshot @9 :UInt64;
  dataTime @10 :T.Time;
  triedAt @11 :T.Time;
  error @12 :Data;
  checkpoint @13 :Data;
  receiver @14 :UInt64;
}

struct BackupJob {
  # Likewise, of BackupJob.
  directory @0 :UInt64;
  name @1 :Data;
  overdueSec @2 :UInt32;
  since @3 :T.Time;
  succeededAt @4 :T.Time;
  exitCode @5 :UInt32;
}

struct OffsiteChange {
  # Each may be repeated. INVAL: a field is out of bounds. OVERFLOW: kMirrorsMax, kBackupJobsMax.
  session @0 :UInt64;          # stamped: the sender's
  union {
    addMirror @1 :Mirror;      # seals the directory, for the sender. EXIST: it is in a mirror, or has one below. PERM: it is the root
    claimMirror @2 :UInt64;    # by directory: the sender becomes its receiver. BUSY: another session is. NO_ENT: it is no mirror
    putMirror @3 :Mirror;      # by its receiver, else BUSY
    removeMirror @4 :UInt64;   # likewise; unseals the directory
    putBackupJob @5 :BackupJob;
    removeBackupJob @6 :BackupJob;  # by directory and name
  }
}

struct LoadLimit {
  # As in common/base/load_limit.h. The command replaces the limit of that user or machine, or without rates removes it, and drops those
  # that have expired by its time. INVAL: a field is out of bounds. OVERFLOW: kLoadLimitsMax.
  uid @0 :UInt32 = 0xffffffff;
  machine @1 :Data;
  operations @2 :UInt64;
  bytesRead @3 :UInt64;
  bytesWritten @4 :UInt64;
  untilSec @5 :Int64;
}

struct HoleCorrection { ino @0 :UInt64; row @1 :T.Row; }
# Sets the holes of that row, if it still has this block and end. No time moves.

struct SetQuota { directory @0 :UInt64; limit @1 :T.Usage; each @2 :Bool; }
# Without any limit the quota is removed. NO_SPACE: kQuotasMax.
# each: stamped; it is the default of the subdirectories (Q10). OVERFLOW: it has more than kQuotasMax entries. Ignored below format 14.

struct SetPolicy {
  # INVAL: a field is out of bounds. NO_SPACE: kPoliciesMax.
  directory @0 :UInt64;
  policy @1 :T.StoragePolicy;    # absent: it has none of its own any more
  expected @2 :T.StoragePolicy;  # if given: CHANGED unless this one applies there now
  cold @3 :T.ColdRule;           # with `policy`; absent: the one that applies there now. These two are ignored below format 16
  expectedCold @4 :T.ColdRule;   # like `expected`
}

struct SnapshotChange {
  directory @0 :UInt64;
  admin @1 :Bool;              # stamped: the caller administers the cluster
  union {
    create :group {
      # outcome.count: its id. EXIST: the name is taken. OVERFLOW: too many snapshots.
      name @2 :Data;
      token @3 :UInt64;        # random; a retry that finds it under that name succeeds
      everySec @4 :UInt32;     # of the schedule that takes it; 0: none does
    }
    remove @5 :UInt64;         # by id; `directory` is unused. One that is gone already is no error
    schedule :group {
      everySec @6 :UInt32;
      keep @7 :UInt32;         # 0: the schedule ends, and its snapshots stay
    }
    # From format 8 on (F7). NO_ENT: there is no such snapshot.
    hold @8 :UInt64;           # by id
    release @9 :UInt64;
    pin @10 :Pin;              # `directory`: one in the snapshot that the machine may see. OVERFLOW: too many pins
    unpin @11 :Pin;
  }
  force @12 :Bool;             # remove: also if it is pinned. Otherwise that is BUSY, as is a held one
  session @13 :UInt64;         # stamped: the sender's. Only a mirror's receiver takes snapshots in it during an update; others get BUSY
  struct Pin { snapshot @0 :UInt64; token @1 :UInt64; }  # token: random
}

struct Authority {
  secret @0 :Data;
  certificates @1 :List(Data);  # its own, then its predecessors'
}

struct AccessChange {
  union {
    setAuthority @0 :Authority;  # voids all invitations. An open cluster begins its conversion, and gets format 6
    close @1 :Void;
    setToken @2 :Text;           # for status pages
    invite :group {
      invitation @3 :T.Uuid;     # the hash of its secret
      role @4 :T.Role;
      restrictions @5 :T.Restrictions;
      count @6 :UInt32;
      seconds @7 :UInt32;
    }
    enroll :group {
      # NO_ENT: no such invitation. TIMED_OUT: it has expired. BUSY: it is used up. EXIST: the key is listed. NO_SPACE: kMachinesMax.
      invitation @8 :T.Uuid;     # zero: a server that has shown a certificate (A3)
      machine @9 :T.Uuid;
      name @10 :Text;
    }
    revoke @11 :List(T.Uuid);    # also keys that are not listed
  }
}

struct NoteHolders {
  # Which sessions may hold a lease or a lock on which inodes (S9). At most kHoldersPerCommandMax.
  added @0 :List(Holder);    # an inode has one lease holder: a new one replaces it
  removed @1 :List(Holder);
  complete @2 :Bool;         # from here on every holder is noted before it is told
  struct Holder { ino @0 :UInt64; session @1 :UInt64; lock @2 :Bool; dataVersion @3 :UInt64; suspended @4 :Bool; }
  # suspended: this is no lease, but the record that the session has writes to replay (G17). Ignored below format 18.
  # dataVersion: of a removed lease, the count to store for the file (V13); 0: it allowed no writes. Ignored below format 13.
  # A lock on inode 0: the client of that session does not follow the leader (NameServer.attach).
}

struct SetKeeping {
  # By the directory's owner. The first one raises the store's format, and is the right of who owns the root.
  directory @0 :UInt64;
  days @1 :UInt32;           # 0: nothing is kept
  minAge @2 :UInt32;         # seconds: what existed for less is kept only for the grace period
  inherit @3 :Bool;          # it has no rule of its own any more
  # Ignored below format 14 (P9):
  enforcement @4 :Enforcement;
  admin @5 :Bool;            # stamped: the caller administers the cluster
  enum Enforcement { unchanged @0; on @1; off @2; }
}

struct Expire {
  # Drops up to kPastPerCommandMax entries of the past. outcome.count: how many.
  bytes @0 :UInt64;          # 0: those whose days are over; else the oldest, until files of that size have gone
  # From format 8 on:
  uncountedNs @1 :UInt64;    # so much time before this command adds to no entry's age (P8)
  chosen @2 :List(PastId);   # if set, these expire early, and no others (P4)
}

struct PastId { ino @0 :UInt64; until @1 :UInt64; }

struct Access {
  ino @0 :UInt64;            # nothing happens if it is gone
  at @1 :T.Time;             # by the cluster's clock
}

struct CreateCluster {
  uuid @0 :T.Uuid;
  rootUid @1 :UInt32;
  rootGid @2 :UInt32;
  rootMode @3 :UInt32;
  replicas @4 :UInt8;        # wanted copies; 0 means auto: 2 once two daemons are registered
  blockBytes @5 :UInt32;
  delaysNames @6 :Bool;      # names are on the disk soon after the answer, or with fsync, unless a mount wants it otherwise
  keepDays @7 :UInt32;       # of the past, from the root down; 0: the cluster has none
  access @8 :List(AccessChange);  # of a cluster that is closed from the start
}

struct Create {
  # EEXIST if the name is there. Owner, group (set-gid directories) and permission to write the
  # parent are decided at apply from the credentials.
  parent @0 :UInt64;
  name @1 :Data;
  ino @2 :UInt64;            # stamped; 0: apply takes the next number and says so in the outcome
  kind @3 :T.Kind;
  mode @4 :UInt32;           # as the program gave it
  rdev @5 :UInt64;
  target @6 :Data;           # of a symlink, 1..4095 bytes
  umask @7 :UInt32;          # taken off `mode`, unless the parent has a default ACL
  unnamed @8 :Bool;          # O_TMPFILE: an orphan from the start; `name` is empty
  replayed @9 :Bool;         # `ino` was given to an earlier session of the sender (D5), or by a lost command (Y9); no lease comes with it
  held @10 :Bool;            # stamped: the sender is noted as the lease holder of the new inode (S9)
}

struct Link { ino @0 :UInt64; parent @1 :UInt64; name @2 :Data; }

struct Unlink {
  parent @0 :UInt64;
  name @1 :Data;
  directory @2 :Bool;        # rmdir
}

struct Rename {
  fromParent @0 :UInt64;
  fromName @1 :Data;
  toParent @2 :UInt64;
  toName @3 :Data;
  noReplace @4 :Bool;
  exchange @5 :Bool;
  whiteout @6 :Bool;         # leaves a character device 0:0 at the old name
}

struct Setattr {
  ino @0 :UInt64;
  set :group {
    mode @1 :Bool;
    uid @2 :Bool;
    gid @3 :Bool;
    size @4 :Bool;
    atime @5 :Bool;
    mtime @6 :Bool;
    atimeNow @7 :Bool;       # the command's time
    mtimeNow @8 :Bool;
  }
  mode @9 :UInt32;
  uid @10 :UInt32;
  gid @11 :UInt32;
  size @12 :UInt64;          # sender holds the file exclusively
  atime @13 :T.Time;
  mtime @14 :T.Time;
  openForWrite @15 :Bool;    # ftruncate: the descriptor is the permission
  killSetId @16 :Bool;       # a write or truncation by somebody who may not keep set-id bits
  access @17 :Bool;          # with atimeNow: as reading does it; needs no right, leaves ctime alone
}

struct Publish {
  # The holder of `exclusive` makes known what it has written and synced (Y1).
  ino @0 :UInt64;
  size @1 :UInt64;
  rows @2 :List(T.Row);      # new or changed ones, sorted by index; at most kRowsPerPublishMax.
                             # A row whose block differs from the one that stands there replaces it,
                             # and the old block is reclaimed.
  mtime @3 :T.Time;          # of the last write
  setMtime @4 :Bool;         # false if `utimes` came after the last write
  obsoleteKillSetId @5 :Bool;
  appendsOnly @6 :Bool;      # every write went through O_APPEND, so a download may go on
  pins @7 :Bool;             # it is open under a quota: if it has no name, the sender pins it (Q6)
  tellsHoles @8 :Bool;       # otherwise each row keeps the holes of the one that it replaces. Below format 9 there are none
  relocates @9 :Bool;        # the same bytes in other blocks: no time moves, and it is no write (J7). Ignored below format 15
  accessed @10 :T.Time;      # if present, the holder has read the file then (M11). Ignored below format 17
  # For the change feed alone (I4):
  isNoted @11 :Bool;         # a FileNote has reported these writes
  closed @12 :Bool;          # its last writer has closed the file, and this commits all of it
  ageMs @13 :UInt32;         # of the last write or close, as in FileNote
}

struct Setxattr {
  # Sets or removes one extended attribute. Rights as Linux has them: user.* by who may write,
  # trusted.* and security.* by root, system.posix_acl_* by the owner; other names are NOT_SUP.
  # system.posix_acl_access changes the mode's permission bits with it. TOO_LARGE never: a value
  # that is too long is INVAL at the sender; NO_SPACE: more than kXattrBytesMax of one inode.
  ino @0 :UInt64;
  name @1 :Data;             # with its prefix, 1..255 bytes
  value @2 :Data;            # at most 64 KiB
  create @3 :Bool;           # EXIST if it is there
  replace @4 :Bool;          # NO_DATA if it is not there
  remove @5 :Bool;           # likewise
}

struct Punch {
  # Takes rows [first, end) of a file away: they read as zeros. The sender holds it exclusively and
  # has published. At most kRowsPerTrim rows at a time; outcome.count is not 0 if there are more.
  ino @0 :UInt64;
  first @1 :UInt64;
  end @2 :UInt64;
  mtime @3 :T.Time;
  killSetId @4 :Bool;
}

struct Clone {
  # Rows [fromFirst, fromFirst + count) of one file become rows of another (or of the same one,
  # elsewhere) by reference, in place of those that stand there; absent ones become holes (G7). Both
  # have equal blockBytes. The sender has published both and holds `to` exclusively; no other session
  # holds `from`, which may be an inode that only the past has. At most kRowsPerTrim rows.
  from @0 :UInt64;
  fromFirst @1 :UInt64;
  count @2 :UInt64;
  to @3 :UInt64;
  toFirst @4 :UInt64;
  size @5 :UInt64;           # of `to` afterwards, if it is not larger already; rows past it are cut to it
  mtime @6 :T.Time;
  killSetId @7 :Bool;
  snapshot @8 :UInt64;       # `from` as that snapshot has it, whoever holds it now; 0: the present
  anyPool @9 :Bool;          # `to` has no name, and takes blocks that its policy does not accept (J7). Otherwise they are X_DEV (J5)
}

struct Reap { inos @0 :List(UInt64); }
# Frees orphans that nobody holds: each leaves `orphan` for `trim`, or goes at once if it has few rows.

struct Trim { ino @0 :UInt64; rowsMax @1 :UInt32; }
# Gives back up to rowsMax rows of a removed inode, or past the end of a truncated one (R4).

struct Reclaimed { blocks @0 :List(UInt64); }
# Every member of these blocks' chains has deleted them.

struct StartSession { id @0 :UInt64; host @1 :Text; what @2 :Text; machine @3 :T.Uuid; }
# Repeated for a session without a machine, it binds the session to that one (A9).
struct EndSession { id @0 :UInt64; clean @1 :Bool; }

struct Allot {
  # Ids for a session's use; the answer holds them. Inode ids: [next, next + inodes).
  session @0 :UInt64;
  inodes @1 :UInt32;
  blocks @2 :List(Want);
  struct Want { chain @0 :UInt32; count @1 :UInt32; }
}

struct PutChains {
  chains @0 :List(T.Chain);  # new, or changed: each with an epoch above the one that stands
  replicas @1 :UInt8;        # the cluster's replica count from now on, and `chains` may be empty; 0: unchanged
  losesData @2 :Bool;        # older bytes may serve from now on, so all data versions change (V13). Ignored below format 13
  useClasses @3 :Bool;       # from now on (J2), and `chains` may be empty. Ignored below format 15
  stripes @4 :List(T.Stripe);  # all that `chains` have from now on. Ignored below format 16
  latecomers @5 :List(T.Latecomer);  # likewise. Ignored below format 17
}

struct Protection {
  # The failures that data must survive if it has this many replicas, or else this code.
  replicas @0 :UInt8;
  code @1 :T.ErasureCode;
  hostFailures @2 :UInt8;
  zoneFailures @3 :UInt8;
}

struct Findings { hasDamagedFiles @0 :Bool; hasUnderReplicatedFiles @1 :Bool; }
# What the block scan has found (R10).

struct BeginTerm { term @0 :UInt64; name @1 :UInt64; graceSec @2 :UInt32; }
# The first command of each leader: from here on the history is his (N6). graceSec: how long short-lived files are kept (P2); 0 in the logs
# of releases that dropped them at once.

struct Outcome {
  # The answer to a command: stored until acknowledged (X1: never attributes, never a lease).
  err @0 :T.Errno;
  ino @1 :UInt64;            # create: the new inode; unlink, rename over: the victim
  firstInode @2 :UInt64;     # allot
  ranges @3 :List(T.BlockRange);
  links @4 :UInt32;          # of the victim after unlink or rename over
  count @5 :UInt64;
  # trim, forgetSession: not 0 if there is more to do: send it again. reclaimed, deleteOrphans: blocks
  # that it concerned. create of an unnamed file: 1.
  versions @6 :List(VersionChange);  # if it had a precondition, even an empty one: of the inodes that it touched
}
