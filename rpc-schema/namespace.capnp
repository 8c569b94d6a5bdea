@0xf95ad503f4cfc2da;
# What a mount asks of the name server. Reads are linearizable. Rule ids (S, G, C, R)
# stand where a field exists because of one; the rules are in docs/design/.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";
using C = import "command.capnp";

enum Lease { none @0; shared @1; exclusive @2; }

struct Grant {
  # G1: (attach, sequence) names this grant. Zero sequence: no lease came with the answer.
  sequence @0 :UInt64;   # grows for each inode; a recall and a release name what they end
  lease @1 :Lease;
  view @2 :UInt64;       # under this lease no older view is used for blocks (G3)
  now @3 :T.Time;        # as in attach: what is written under the lease is stamped by it
}

struct Keep {
  # What of an answer a client may keep and answer from until it is told to forget it (M). Absent: nothing.
  count @0 :UInt64;  # of the changes that have concerned this client: nothing is kept if it has heard of a later one
  name @1 :Bool;     # that the name stands for this inode, or for none
  attr @2 :Bool;
  empty @3 :Bool;    # of a directory that was just made: that nothing is in it
}

enum Names { durable @0; asTheCluster @1; delayed @2; }

interface NameServer {
  attach @0 (session :UInt64, fresh :Bool, callback :Callback, host :Text, what :Text,
             version :UInt32, heard :T.Moment, remembers :UInt64, cluster :T.Uuid, names :Names,
             ownsDirectories :Bool, followsLeader :Bool, isCommand :Bool, reservesQuota :Bool,
             chargesHoles :Bool, programVersion :Text, recoveries :UInt32, predictsRestrictions :Bool,
             obeysLimits :Bool, knowsPolicies :Bool, dropsNames :Bool, takesEarlyRecalls :Bool,
             takesAccessTimes :Bool, cachedMax :UInt32, release :UInt32)
      -> (err :T.Errno, attach :UInt64, session :Session, leaseMs :UInt32, claimsWanted :Bool,
          lastSequence :UInt64, cluster :T.Uuid, leader :Text, view :UInt64, now :T.Time,
          version :UInt32, why :Text, moment :T.Moment, takesGranted :Bool, delaysNames :Bool,
          takesOrdered :Bool, restrictions :T.Restrictions, shares :LoadShares, sendsEarlyRecalls :Bool, ordersLinks :Bool,
          publishesMany :Bool, commitsAccess :Bool, hasWatchers :Bool, release :UInt32);
  # fresh: the id was never used; it is put into the log before the answer. Otherwise the session is
  # continued; STALE: it has ended, attach anew with another id (S3). NOT_LEADER: `leader` is a hint.
  # `attach` numbers this connection of the session: calls through older ones are dropped (G1).
  # claimsWanted is always followed by claim(): what is not claimed is not held afterwards, except in
  # a fresh session, which holds nothing. lastSequence: the highest request sequence that has a
  # stored answer or was acknowledged; sequences go on above what the client has used. now: the
  # cluster's clock, by which clients stamp writes.
  # version: of the calls of a session, as the sender speaks them (common/cluster/versions.h); 0: 1. REFUSED: `why` says it in a sentence.
  # heard: the last moment that this client was told, here or elsewhere. AGAIN if it is not part of this name server's history.
  # remembers: it answers Callback.drop, and has forgotten all that it was told before: in this session for so many times. 0: it remembers
  # nothing. AGAIN: a later one was there before.
  # cluster: to which this client belongs, if it knows. WRONG_CLUSTER: not to this one, of which it has then heard nothing either.
  # names: when what this session changes of them is on the disk; delaysNames: that is soon after the answer, so fsync asks sync() too.
  # ownsDirectories: the client takes `exclusive` on directories that it makes. takesOrdered: it may call applyInOrder() (A22).
  # isCommand: it gives up when servers are away, so its session need not outlast a lost connection for long (S2).
  # programVersion: of a mount, for `dfs upgrade status`.
  # recoveries: the crashes that this mount has survived; it may use what an earlier session did (U8).
  # restrictions: of the caller's machine, empty if it has none; absent: the caller has no key.
  # cachedMax: how many inodes its cache holds; the name server may track more for a large one (M8).
  # shares: as in Session.renew.
  # ordersLinks: applyInOrder() takes this client's links, and a file's offered lease comes with its quota and policy.
  # publishesMany: the client may call publishMany(), and applyInOrder() takes its `publishes`.
  # hasWatchers: Session.watched() may name something.
  # release: the sender's kRelease (common/cluster/versions.h). Release 0.12.0 sends none, and is recognized by takesEarlyRecalls and
  # takesAccessTimes, or by commitsAccess. It also reads followsLeader, reservesQuota, chargesHoles, predictsRestrictions, obeysLimits,
  # knowsPolicies, dropsNames, takesGranted and sendsEarlyRecalls, so all of these are sent as true.

  died @1 (session :UInt64) -> (err :T.Errno);
  # The process that had this session is no more, as its host has seen: the session ends now, as one that was silent for too long, and
  # others need not wait for that. Answered when it has ended. STALE: there is none.
}

interface Session {
  # `unconfirmed`, in a query: the name server need not confirm that it still leads, because the sender uses the reply only while it may
  # answer from its cache (S11). It counts for nothing together with `own`.

  claim @0 (leases :List(Claim), last :Bool, locks :List(FileLock)) -> (err :T.Errno);
  # After attach, in pieces of at most kClaimsPerCallMax; nothing else but renew is accepted before
  # `last`. A lease that was given to somebody else meanwhile is answered by a recall. locks: those
  # that it holds; STALE if one of them is another's meanwhile, and then none is held any more.
  struct Claim { ino @0 :UInt64; sequence @1 :UInt64; lease @2 :Lease; pinned @3 :Bool; isNew @4 :Bool; }
  # isNew: made by applyInOrder(), and not answered yet: the inode may not be there.

  renew @1 (stalledChain :UInt32, load :LoadReport, sharesUsed :LoadShares) -> (err :T.Errno, leaseMs :UInt32, view :UInt64, now :T.Time, index :UInt64,
                  drop :UInt64, room :Bool, activeMs :UInt64, shares :LoadShares, syncsEverything :Bool);
  # stalledChain: one for which a request has waited for several seconds, or 0. activeMs: as in Moment.
  # The client counts its lease from when it sent this. STALE: the session has ended. now: as in attach.
  # index: of the moment, which has moved on. drop: the last that was sent; only who has handled it may go on answering from memory.
  # syncsEverything: all that this leader has applied and will apply is on disk by then, so sync() has nothing to do (Y9).
  # room: new names find some, also such as come later by applyInOrder().
  # load: since the last one; absent if that was less than half a second ago.
  # shares: this client's part of each load limit; they replace the earlier ones. sharesUsed: in the time of `load`.

  lookup @2 (parent :UInt64, name :Data, saved :Bool, own :Bool, unconfirmed :Bool, listBelow :UInt32)
      -> (err :T.Errno, attr :T.Attr, isHeld :Bool, keep :Keep, grant :UInt64, rows :List(T.Row), view :UInt64,
          target :Data, listing :ReaddirResults);
  # saved: nobody is recalled; isHeld: another session holds it, and attr is what that published last.
  # own: the sender holds the directory, and takes `exclusive` on what is in it where nobody else has to do with that. grant: the number
  # of one that came so; 0: none. A recall may come before this answer: it is answered by a release, and then the grant counts for nothing.
  # rows, view: as of rows(), if they may be kept and the file has no more than one block. target: of a symbolic link, if it is short.
  # listing: of `parent`, as by listTrees() without `own`, if it has fewer entries than listBelow.
  getattr @3 (ino :UInt64, below :UInt64, takesReport :Bool, unconfirmed :Bool)
      -> (err :T.Errno, attr :T.Attr, isBelow :Bool, keep :Keep);
  # STALE: freed, or this session said in `stillUsed` that it does not use it (G4). A file that
  # another session holds exclusively is recalled first, so size and times are the last ones.
  # isBelow: one of its names lies in the tree of the directory `below`, if that is given.
  # takesReport: the holder may keep its lease and its unsynced data, if it reports what they change (G15).
  readdir @4 (ino :UInt64, cookie :UInt64, entriesMax :UInt32, attrs :Bool, own :Bool, unconfirmed :Bool, attrsOnlyAtEnd :Bool)
      -> ReaddirResults;
  # Entries with keys above `cookie` (0: from the start). `.` and `..` are the client's work. own: as in lookup(), with `attrs`.
  # attrsOnlyAtEnd: `attrs` counts only if the answer reaches the directory's end.
  struct ReaddirResults {
    err @0 :T.Errno;
    entries @1 :List(DirEntry);
    atEnd @2 :Bool;
    parent @3 :UInt64;
    keep @4 :Keep;
    view @5 :UInt64;
    ino @6 :UInt64;      # of the directory; not in readdir()
  }
  struct DirEntry {
    name @0 :Data;
    ino @1 :UInt64;
    kind @2 :T.Kind;
    cookie @3 :UInt64;
    attr @4 :T.Attr;     # absent if not asked for, or if another session holds the inode (G10)
    keepAttr @5 :Bool;   # as in Keep, with the count of this answer
    grant @6 :UInt64;    # as of lookup()
    rows @7 :List(T.Row);  # likewise
    target @8 :Data;       # likewise, with `attr`
  }
  readlink @5 (ino :UInt64, unconfirmed :Bool) -> (err :T.Errno, target :Data);
  rows @6 (ino :UInt64, first :UInt64, count :UInt32, unconfirmed :Bool, saved :Bool)
      -> (err :T.Errno, size :UInt64, rows :List(T.Row), dataVersion :T.DataVersion, view :UInt64,
          keep :Keep, policy :T.StoragePolicy, blockBytes :UInt32, coldAboveBytes :UInt32 = 0xffffffff);
  # One answer holds all that a read without a lease needs (C9). Rows with first <= index <
  # first + count, at most kRowsPerAnswerMax. Recalls another session's `exclusive` first. keep.attr: size and rows.
  # saved: nobody is recalled, and nothing may be kept. Only then the answer has the file's policy, blockBytes and coldAboveBytes (as in Admin.rows).

  apply @7 ApplyParams -> ApplyResults;
  struct ApplyParams { command @0 :C.Command; forgot @1 :List(UInt64); obsoleteGranted @2 :List(Claim); own @3 :Bool; wantsParent @4 :Bool; }
  struct ApplyResults {
    err @0 :T.Errno;
    outcome @1 :C.Outcome;
    attr @2 :T.Attr;
    parent @3 :T.Attr;
    grant @4 :Grant;
    count @5 :UInt64;
    keep @6 :Keep;
    accessed @7 :List(T.Attr);
    index @8 :UInt64;
    parentGrant @9 :UInt64;
    source @10 :T.Attr;
    sourceGrant @11 :UInt64;
    renamed @12 :T.Attr;
  }
  # One mutation. Recalls what it conflicts with, goes through the log, and is answered when it is
  # durable. The request id makes it happen once (repeat it after a reattach until it is answered).
  # attr: of the inode that the command concerns (created, linked, set), made fresh; parent: of its
  # directory. grant: `exclusive` on what this created: a file, or a directory if the client owns some. err is about the session (STALE);
  # outcome.err is about the command. forgot: what the sender took the command's names to stand for, and has forgotten; of anything else
  # that they stand for it is told by a drop. count: as in Keep, with this change. keep.name: of the directory's names, and `parent`.
  # accessed: after a command of that name, what of it may be kept.
  # index: of the moment, if this is not on the disk yet. own: as in lookup(), of the directory `parent`, by parentGrant.
  # renamed: after a rename within one directory, what has the new name. By keep.name it may be kept, and the old name is free.
  # wantsParent: a setattr has a `parent` too, and a link the file's directory as `source`, likewise by sourceGrant (D6).

  acquire @8 (ino :UInt64, relocates :Bool) -> (err :T.Errno, grant :Grant, attr :T.Attr, rows :List(T.Row),
                               rowsComplete :Bool, count :UInt64);
  # `exclusive` on a file. rows: the first ones. Acquiring what is held answers with the same grant.
  # relocates: only for a Publish of that name (J7), so a mirror's seal is no obstacle. BUSY: the holder does not answer, and keeps its session.
  # The reply that carries a grant acknowledges it (G5).
  obsoleteGranted @9 () -> ();
  release @10 (leases :List(Release)) -> (err :T.Errno);
  # Gives leases up: all published. `pinned`: the kernel still knows the inode (G4).
  struct Release { ino @0 :UInt64; sequence @1 :UInt64; pinned @2 :Bool; suspended @3 :Bool; }
  # suspended: the file has writes that are not committed, and will be replayed (G17).
  releasing @11 (ino :UInt64, sequence :UInt64, waitsFor :Text, waitsForChain :UInt32) -> (err :T.Errno, maySuspend :Bool);
  # Once a second while a recall's work goes on (G5); waitsFor: a text for `dfs status`; waitsForChain: the one that it names, or 0.
  # maySuspend: the lease is wanted even without the writes that wait for a chain which is down (G17).
  unpin @12 (inos :List(UInt64)) -> (err :T.Errno);
  # FORGET of inodes that stillUsed said were pinned.

  allot @13 (inodes :UInt32, blocks :UInt32, forFile :UInt64, onChains :List(UInt32), policy :T.StoragePolicy, small :Bool)
      -> (err :T.Errno, firstInode :UInt64, ranges :List(T.BlockRange), firstGrant :UInt64,
          blockBytes :UInt32);
  # Block ids for new blocks of a file under its placement policy, spread over chains with room.
  # NO_SPACE: none has any. firstInode: of as many numbers for inodes, each with a number for the grant of it, from firstGrant on.
  # blockBytes: of new files. onChains: the ids are wanted on these chains, for copies of their blocks (B7).
  # policy: as a lease has named it; absent: the default. small: for the first blocks of files that may stay small (J3).
  # INVAL: no directory or open file has that policy. PERM: none in the subtree of a restricted machine has.
  statfs @14 (ino :UInt64, policy :T.StoragePolicy) -> (err :T.Errno, stat :Statfs);
  # ino: within the quotas and the policy that apply to it; 0: the whole cluster, as far as `policy` can use it.
  view @15 (known :UInt64, acceptsDelta :Bool) -> (err :T.Errno, view :T.View);
  # Answered when the view is newer than `known`; at once for 0.
  end @16 () -> (err :T.Errno);
  # A clean unmount: the end of the session is committed before the answer (S5).

  getxattr @17 (ino :UInt64, name :Data, unconfirmed :Bool) -> (err :T.Errno, value :Data);
  # NO_DATA if it is not there.
  listxattr @18 (ino :UInt64, unconfirmed :Bool) -> (err :T.Errno, names :List(Data));
  # All of them; who may see which is the kernel's matter.

  lock @19 (lock :FileLock, wait :Bool, ticket :UInt64) -> (err :T.Errno);
  # Sets, changes or removes (kind `none`) a lock, as fcntl(2) and flock(2) do: the owner's own locks
  # in the range are replaced, and split or joined as need be. AGAIN: another has it and `wait` is
  # not set; DEAD_LOCK (POSIX locks only): waiting would close a circle; INTR: given up by cancelLock;
  # NO_SPACE: kLocksPerSessionMax. Repeating it does it once. A wait that is cut off by a reattach is
  # asked for again by the client.
  testLock @20 (lock :FileLock) -> (err :T.Errno, blocker :FileLock, host :Text, pid :UInt32);
  # The first lock that would be in the way; kind `none`: there is none. host, pid: of its holder; blocker.pid is 0 on another host.
  cancelLock @21 (ticket :UInt64) -> (err :T.Errno);
  # Gives a wait up. If it was granted meanwhile, that answer stands.

  sync @22 (made :T.Moment) -> (err :T.Errno);
  # All that has been answered to anybody before this call is on the disk. IO: what was answered at `made` is no more.

  applyInOrder @23 (commands :List(Ordered), keepTimes :Bool, publishes :List(ApplyParams))
      -> (err :T.Errno, outcomes :List(T.Errno), count :UInt64, index :UInt64, keep :Bool, batchMax :UInt32, published :List(ApplyResults));
  # Commands whose outcome the sender knows, and has told its programs: it holds exclusively what they touch, or has made it by one
  # before. They are applied in this order, with their own times, and wait for nobody. At most kOrderedMax at once; the next call comes
  # after the answer. outcomes: empty if all are OK. STALE there: not applied, for the sender does not hold what it takes.
  # count, index: as of apply(). keep: the sender may keep what it knows of all that they touch (M), and is told before it changes.
  # keepTimes: if a restricted sender's command is too old to keep its time (A22), none is applied, and err is AGAIN.
  # batchMax: if not 0, the leader is contended, and asks for no more commands than this in the next call.
  # publishes, published: as in publishMany(), behind the commands and with their log write. No `published`: none was applied.
  struct Ordered {
    command @0 :C.Command;
    grant @1 :UInt64;    # with a create: `exclusive` on the new inode, by this number; 0: none
  }

  # The past (P). Its times are nanoseconds since 1970 by the cluster's clock.

  lookupAt @24 (directory :UInt64, name :Data, at :UInt64, firstRow :UInt64, rowCount :UInt32, xattrs :Bool, root :UInt64,
                snapshot :UInt64, snapshotName :Data, opener :T.Credentials, unconfirmed :Bool)
      -> (err :T.Errno, attr :T.Attr, isKept :Bool, target :Data, rows :List(T.Row), view :UInt64, xattrs :List(Xattr),
          snapshot :UInt64);
  # What the name stood for then. Recalls that file from anybody, the sender too. attr.ino: what has these contents now; isKept: only the
  # past has that, so it does not change. An empty name: the directory itself, NO_ENT unless its past reaches back to `at`.
  # root: the directory to which the reader is confined; a file that was last written outside it is NO_ENT (P6). 0: `directory`.
  # snapshot, or snapshotName as in the directory's `.snap`: in place of `at`; the answer has its id. opener: ACCESS unless that user
  # may read the file (P5), or with an empty name enter the directory, or with "." list it; "." is otherwise NO_ENT.
  # isKept in a snapshot: Callback.drop will name inode 2^64 - 1, or all, before any snapshot is removed (F14).
  struct Xattr { name @0 :Data; value @1 :Data; }
  readdirAt @25 (directory :UInt64, at :UInt64, cookie :UInt64, entriesMax :UInt32, root :UInt64, snapshot :UInt64,
                 unconfirmed :Bool)
      -> (err :T.Errno, entries :List(DirEntry), next :UInt64);
  # next: the cookie to go on from, also where no entry came; 0: the end.
  versions @26 (scope :PastScope) -> (err :T.Errno, entries :List(PastEntry));
  # Of that path, newest first; kVersionsPerAnswerMax.
  deleted @27 (scope :PastScope, recursive :Bool, cursor :Data) -> (err :T.Errno, entries :List(PastEntry), next :Data);
  # Names at and below that path which are gone. One bounded piece; an empty `next`: the last.
  purge @28 (scope :PastScope, cursor :Data) -> (err :T.Errno, purged :UInt64, denied :UInt64, next :Data);
  # Forgets deleted files and old versions there; in pieces likewise. denied: those of other owners.
  keeping @29 (directory :UInt64, credentials :T.Credentials, set :C.SetKeeping)
      -> (err :T.Errno, days :UInt32, minAge :UInt32, inherited :Bool, since :UInt64, enforced :Bool, enforcedAbove :Bool);
  # The rule that holds there, after `set` if that is given. since: how far its past reaches back.
  # enforced: that rule is (P9). enforcedAbove: that of a directory above this one is.

  lastUse @30 (ino :UInt64, sessions :List(UInt64), locked :List(UInt64))
      -> (err :T.Errno, path :Data, writer :Writer, lockPassed :Bool);
  # For a client that recovers the work of its ended `sessions` (S8). Recalls nothing; what the calling session did is ignored.
  # path: one of the inode's, empty if it has none. writer: who changed its contents last. lockPassed: another session has locked one of
  # the files in `locked` since, or may have.
  enum Writer { unknown @0; caller @1; other @2; }

  delegateLocks @31 (ino :UInt64) -> (err :T.Errno);
  # From now on the sender decides on the file's POSIX locks itself (G13), until returnLocks() or its next claims. AGAIN: others use them,
  # or have lately.
  returnLocks @32 (ino :UInt64, locks :List(FileLock)) -> (err :T.Errno);
  # Ends that. locks: all POSIX locks that it holds of the file, at most 2 * kDelegatedLocksMax. Ignored without the delegation.

  # Quotas (Q) and snapshots (F).
  # Lists come in bounded pieces: `next` is the following call's `after`, and 0 at the end.

  usage @33 (directory :UInt64, settle :Bool) -> (err :T.Errno, usage :DirectoryUsage);
  # settle: first the leases below it are recalled, for a few seconds at most.
  quotas @34 (directory :UInt64, credentials :T.Credentials, after :UInt64, defaults :Bool)
      -> (err :T.Errno, quotas :List(DirectoryUsage), next :UInt64);
  # Those at and below the directory that the user can reach. defaults: also directories that have only an eachLimit.
  setQuota @35 (credentials :T.Credentials, set :C.SetQuota) -> (err :T.Errno);
  reserve @36 (quota :UInt64, held :T.Usage, neededBytes :UInt64, wanted :T.Usage)
      -> (err :T.Errno, granted :T.Usage, tight :Bool, patienceMs :UInt32);
  # Sets the session's reservation under that directory to `held` plus `granted`. held: what it has not committed yet, or may still use.
  # granted: up to `wanted`, and at least neededBytes unless they do not fit. Then patienceMs is how long asking again may help.
  # tight: the sender should commit what it has written there and return the rest.

  snapshots @37 (directory :UInt64, credentials :T.Credentials, below :Bool, after :UInt64, settingsOf :UInt64)
      -> (err :T.Errno, snapshots :List(Snapshot), next :UInt64, schedules :List(SnapshotSchedule), settings :DirectorySettings);
  # Newest first: those in the directory's `.snap`, or with `below` those of its whole tree that the user can reach. schedules: its own.
  # settingsOf: a directory that may have been removed; then `settings` is the answer, and is absent if they are unknown (F8).
  changeSnapshots @38 (credentials :T.Credentials, change :C.SnapshotChange, rollsBack :UInt64)
      -> (err :T.Errno, created :Snapshot, pin :PinHandle, suspendedFiles :UInt32, suspendedPaths :List(Data));
  # suspendedFiles: so many lack writes in the created snapshot (G17). The paths of some of them, from its directory.
  # A pin is renewed by repeating it. `created` then has only the snapshot's time.
  # rollsBack, with a new pin: the directory that is about to be rolled back to that snapshot, for the audit log.

  # Differences, mirrors and backups (E).

  diff @39 (query :DiffQuery) -> (err :T.Errno, page :DiffPage);
  # NO_ENT: a snapshot is gone, or lacks the directory. ACCESS: the user could not list the directory in it.
  offsite @40 (credentials :T.Credentials)
      -> (err :T.Errno, mirrors :List(C.Mirror), backupJobs :List(C.BackupJob), now :T.Time);
  changeOffsite @41 (credentials :T.Credentials, change :C.OffsiteChange, force :Bool) -> (err :T.Errno, evicted :List(Text));
  # force: a claim ends the session of the receiver even if that still responds.
  # evicted: of addMirror, the sessions that held leases in the tree and did not return them, as "HOST: MOUNT POINT".
  settings @42 (directory :UInt64, credentials :T.Credentials, after :UInt64)
      -> (err :T.Errno, directories :List(PathSettings), next :UInt64);
  # Of those at and below the directory that have any; in pieces, as quotas(). These three are for administrators, else PERM.
  struct PathSettings {
    path @0 :Data;       # from that directory, "a/b" or empty; cut at kTargetBytesMax
    settings @1 :DirectorySettings;
    keepRule @2 :C.SetKeeping;  # absent: it has none of its own. The directory itself has the one that applies to it
  }

  # After a crash or the end of a session.

  takeOver @43 (sessions :List(UInt64), commands :List(Ordered), files :List(UInt64))
      -> (err :T.Errno, outcomes :List(T.Errno), index :UInt64, reserved :List(UInt64));
  # From sessions of this machine whose process has died (U8). commands: the unanswered ones of one of them, applied in its name as by
  # applyInOrder(). claim() must follow, and may name their locks. The call may be repeated. STALE: one of them has ended.
  # files: at most kReservedFilesMax, whose writes the caller will replay. reserved: those of them that one of these sessions held.
  # No other session gets them before the caller has called acquire().
  appliedRequests @44 (session :UInt64) -> (err :T.Errno, sequences :List(UInt64));
  # Those requests of an ended session that took effect, and whose answers it had not acknowledged (D5). NO_ENT: that is not known.

  listTrees @45 (trees :List(Tree), entriesMax :UInt32, own :Bool, unconfirmed :Bool)
      -> (err :T.Errno, listings :List(ReaddirResults), next :UInt64, nextEntries :UInt32);
  # For the sender's cache (M13): whole listings with attributes, of at most entriesMax directories and those below them, depth
  # first. Recalls nothing. A listing without `keep.name` is empty: that directory was passed over, and nothing says why.
  # entriesMax: in all, at most kDirEntriesPerAnswerMax; each directory counts as one more. next: the directory that did not fit, if any;
  # it has at least nextEntries. own: as in readdir(), also where the lease comes with this answer.
  struct Tree {
    ino @0 :UInt64;
    levels @1 :UInt32;   # of subdirectories
  }

  historyUsage @46 (directory :UInt64, credentials :T.Credentials, cursor :Data)
      -> (err :T.Errno, owners :List(OwnerUsage), next :Data);
  # What the trash and old versions below the directory take, by owner; unless the user is an administrator, only the user's own.
  # One bounded piece of the sum; an empty `next`: the last.
  struct OwnerUsage { uid @0 :UInt32; usage @1 :T.Usage; }

  setDefaultQuota @47 (credentials :T.Credentials, set :C.SetQuota) -> (err :T.Errno);
  # For each subdirectory without a quota of its own (Q10).

  # Load limits, as in fuse-client/vfs/load_limits.h.

  loadLimits @48 (credentials :T.Credentials)
      -> (err :T.Errno, entries :List(LimitEntry), obsoleteClients :List(ObsoleteClient), now :T.Time);
  struct LimitEntry { limit @0 :C.LoadLimit; hasClients @1 :Bool; }
  struct ObsoleteClient {}
  setLoadLimit @49 (credentials :T.Credentials, limit :C.LoadLimit, forSec :UInt32) -> (err :T.Errno);

  # Storage policies (J), as in fuse-client/vfs/policies.h.

  nearestPolicy @50 (directory :UInt64) -> (err :T.Errno, policy :DirectoryPolicy);
  policies @51 (directory :UInt64, credentials :T.Credentials, after :UInt64)
      -> (err :T.Errno, policies :List(DirectoryPolicy), next :UInt64);
  planPolicy @52 (set :C.SetPolicy)
      -> (err :T.Errno, policy :T.StoragePolicy, before :T.PolicyOutlook, after :T.PolicyOutlook,
          cold :T.ColdRule, coldBefore :T.ColdOutlook, coldAfter :T.ColdOutlook, nameServers :UInt8);
  setPolicy @53 (credentials :T.Credentials, set :C.SetPolicy) -> (err :T.Errno, knowsCold :Bool);


  checkFile @54 (ino :UInt64, snapshot :UInt64, first :UInt64, suspectedOnly :Bool)
      -> (err :T.Errno, integrity :Integrity, next :UInt64);
  # Whether the stores can read a file's blocks from that index on (J10). The file is live, in history or in that snapshot.
  # next: the index for the next call; 0: none is needed. suspectedOnly: chains of which no loss is known are not asked.
  enum Integrity { whole @0; unavailable @1; lost @2; }
  suspectsLoss @55 () -> (err :T.Errno, suspectsLoss :Bool);
  # False: with suspectedOnly, every file is whole.

  obsoleteMetadataFormat @56 () -> ();

  publishMany @57 (calls :List(ApplyParams)) -> (err :T.Errno, replies :List(ApplyResults));
  # At most kPublishesPerCallMax calls of apply() with a Publish, which do not depend on each other. Not for restricted clients.

  changes @58 (query :ChangeQuery, unconfirmed :Bool) -> (err :T.Errno, changes :List(Change), next :ChangeCursor, isGap :Bool, isAtEnd :Bool);
  # The change feed (I), as in fuse-client/vfs/changes.h. The query stays the session's subscription until the next one.
  watched @59 (root :UInt64) -> (err :T.Errno, inodes :List(UInt64), trees :List(UInt64), all :Bool);
  # What other sessions subscribe to, for a writer whose tree begins at `root` (I5). inodes: files, and directories whose entries count.

  applyAgain @60 (commands :List(C.Command)) -> (err :T.Errno, applied :UInt32);
  # Repeats commands that an earlier leader answered before they were on its disk (Y9). It comes before claim(), with at most kOrderedMax
  # commands in the order of their answers. Each has its original request id, its time, and in a create the inode's number.
  # They are all of the caller, or all of one session that it may take over (U8).
  # applied: this many from the start are now on disk. The next one has failed, and the others were not tried.
}

struct ChangeCursor {
  # The next change to read is the first at or after (index, ordinal). leap, term, name: as in Moment; they identify the history.
  leap @0 :UInt32;
  term @1 :UInt64;
  name @2 :UInt64;
  index @3 :UInt64;
  ordinal @4 :UInt32;
}

struct ChangeQuery {
  cursor @0 :ChangeCursor;       # absent: from now on
  waitMs @1 :UInt32;
  trees @2 :List(UInt64);
  directories @3 :List(UInt64);
  files @4 :List(UInt64);
  ancestors @5 :List(UInt64);
  ownSessions @6 :List(UInt64);
  user @7 :T.Credentials;        # if present, the changes of one tree are reported by path
  root @8 :UInt64;               # with `user`
}

struct Change {
  enum Kind { created @0; written @1; closed @2; moved @3; exchanged @4; changed @5; removed @6; rescan @7; }
  enum Detail { none @0; existing @1; unchanged @2; mtimeOnly @3; atimeOnly @4; }
  struct Place { directory @0 :UInt64; name @1 :Data; }
  struct Subject { ino @0 :UInt64; type @1 :T.Kind; isGone @2 :Bool; }
  kind @0 :Kind;
  detail @1 :Detail;
  index @2 :UInt64;              # with `ordinal`: the cursor that resumes after this change
  ordinal @3 :UInt32;
  ageUs @4 :UInt64;
  subject @5 :Subject;
  other @6 :Subject;
  place @7 :Place;
  from @8 :Place;
}

struct DirectoryPolicy {
  directory @0 :UInt64;
  path @1 :Data;
  policy @2 :T.StoragePolicy;
  misplacedBytes @3 :UInt64;
  underReplicatedBytes @4 :UInt64;
  isScanned @5 :Bool;
  cold @6 :T.ColdRule;
  coldCounts @7 :T.ColdCounts;
  coldObstacle @8 :Text;
  coldCountedAgoMs @9 :UInt64;
  hidesColdCounts @10 :Bool;
}

struct LoadReport {
  # As in common/base/load.h.
  ms @0 :UInt64;
  programs @1 :List(Program);
  struct Program {
    uid @0 :UInt32;
    name @1 :Data;
    operations @2 :UInt64;
    bytesRead @3 :UInt64;
    bytesWritten @4 :UInt64;
  }
}

struct LoadShares {
  # As in common/base/load_limit.h.
  shares @0 :List(Share);
  struct Share {
    uid @0 :UInt32;
    operations @1 :Float64;
    bytesRead @2 :Float64;
    bytesWritten @3 :Float64;
  }
}

struct DiffQuery {
  # fuse-client/vfs/diff.h describes the parts, and the fields of the answer.
  directory @0 :UInt64;
  from @1 :UInt64;       # snapshots; 0: an empty tree
  to @2 :UInt64;
  credentials @3 :T.Credentials;
  part @4 :Part;
  ino @5 :UInt64;
  cursor @6 :Cursor;     # all zeros: from the start
  enum Part { changes @0; entriesFrom @1; entriesTo @2; names @3; blocks @4; pathFrom @5; pathTo @6; }
  struct Cursor { major @0 :UInt64; minor @1 :UInt64; }
}

struct DiffPage {
  entries @0 :List(Entry);
  blocks @1 :List(UInt64);
  path @2 :Path;
  next @3 :DiffQuery.Cursor;  # absent: this is the last page

  struct Path { tail @0 :Data; above @1 :UInt64; }
  struct Name {
    directory @0 :UInt64;
    path @1 :Path;
    name @2 :Data;
    attr @3 :T.Attr;
    target @4 :Data;
  }
  struct Entry {
    kind @0 :Kind;
    from @1 :Name;
    to @2 :Name;
    renamed @3 :Bool;
    first @4 :Bool;
    contents @5 :Bool;
    attributes @6 :Bool;
    walkFrom @7 :Bool;
    walkTo @8 :Bool;
    enum Kind { removed @0; added @1; changed @2; }
  }
}

interface PinHandle {}  # The client keeps it, which shows the leader that its connection is still open (F7).

struct DirectorySettings {
  limit @0 :T.Usage;
  schedules @1 :List(SnapshotSchedule);
  unknownUpTo @2 :T.Time;  # if there are none: a directory created up to this time may have had some
  eachLimit @3 :T.Usage;   # the default quota of its subdirectories
  enforcedRule @4 :C.SetKeeping;  # absent: it has none
  policy @5 :T.StoragePolicy;     # likewise
  cold @6 :T.ColdRule;            # of that policy
}

struct DirectoryUsage {
  directory @0 :UInt64;
  path @1 :Data;         # in a list: from the directory that was asked about, "a/b" or empty
  used @2 :T.Usage;
  limit @3 :T.Usage;     # of its own quota
  complete @4 :Bool;     # false while an upgraded cluster is still counting (Q2)
  metadataBytes @5 :UInt64;       # both only if its own quota limits metadata (Q7)
  metadataLimitBytes @6 :UInt64;
  isDefault @7 :Bool;    # `limit` is its parent's eachLimit
  eachLimit @8 :T.Usage;
}

struct Snapshot {
  # The fields are those of SnapshotInfo in fuse-client/vfs/snapshots.h.
  id @0 :UInt64;
  name @1 :Data;
  directory @2 :UInt64;
  path @3 :Data;
  directoryRemoved @4 :Bool;
  created @5 :T.Time;
  uid @6 :UInt32;
  everySec @7 :UInt32;
  size @8 :T.Usage;
  heldBytes @9 :UInt64;
  onHold @10 :Bool;
  inUse @11 :Bool;
  identity @12 :UInt64;
}

struct SnapshotSchedule { everySec @0 :UInt32; keep @1 :UInt32; uid @2 :UInt32; paused @3 :Bool; }

struct PastScope {
  directory @0 :UInt64;
  path @1 :Data;         # from there, "a/b"; it may lead through directories that are gone
  credentials @2 :T.Credentials;
  before @3 :UInt64;     # only what ended earlier; 0: all
  root @4 :UInt64;       # as of lookupAt()
}

struct PastEntry {
  path @0 :Data;         # from the scope's directory
  directory @1 :UInt64;  # in which its last name stood
  attr @2 :T.Attr;
  since @3 :UInt64;
  until @4 :UInt64;      # 0: it stands
  ending @5 :T.Ending;
  by @6 :UInt32;         # uid of who ended it
  process @7 :UInt32;    # that ended it; compare for equality only. 0: unknown
  temporary @8 :Bool;    # that process had created the name less than a minute before
  movedTo @9 :Data;      # in versions(): the name that it got, "/a/b" from the scope's root; empty: unknown, or hidden from the caller
}

struct FileLock {
  # Two spaces that know nothing of each other: flock(2), and fcntl(2) with POSIX and OFD locks.
  ino @0 :UInt64;
  owner @1 :UInt64;      # of this session: as the kernel names it
  space @2 :Space;
  kind @3 :Kind;
  start @4 :UInt64;      # of bytes; flock: 0
  end @5 :UInt64;        # the last one; 2^63 - 1 and above: to the end, however far; flock: that
  pid @6 :UInt32;        # on the host that holds it, for people and F_GETLK
  uid @7 :UInt32 = 0xffffffff;  # who took it, for people and for the limit on locks; the default: unknown
  enum Space { posix @0; flock @1; }
  enum Kind { none @0; read @1; write @2; }
}

struct Statfs {
  bytes @0 :UInt64;      # of user data: capacity over copies
  bytesFree @1 :UInt64;
  inodes @2 :UInt64;
  inodesFree @3 :UInt64;
  blockBytes @4 :UInt32;
  nameBytesMax @5 :UInt32;
  bytesPast @6 :UInt64;  # at most so much of what is used gives way when room is needed
  quota @7 :UInt64;      # the nearest directory whose quota went into these figures; 0: none
  bytesInQuota @8 :UInt64;  # what the quotas leave once deleted files are closed
  policy @9 :T.StoragePolicy;  # whose pools these figures describe; absent: the default
}

interface Callback {
  recall @0 (ino :UInt64, sequence :UInt64) -> ();
  # Answered at once (G5); the work ends with release. A sequence that is not held is answered by a
  # release of it.
  stillUsed @1 (inos :List(UInt64)) -> (used :List(UInt64));
  # Which of these the kernel has not forgotten, or is about to be answered with: they stay pinned.
  viewChanged @2 (version :UInt64) -> ();
  drop @3 (count :UInt64, inos :List(UInt64), entries :List(Entry)) -> (dropped :List(UInt64));
  # About to change: answered when nothing is told from memory of `inos` any more, neither attributes nor names in them, and of `entries`
  # neither that name nor the directory's attributes. Both empty: of anything. count: as in Keep.
  # dropped: directories of `entries` that it has dropped whole, and need not hear of again (M1).
  struct Entry { directory @0 :UInt64; name @1 :Data; }
  prepareHandover @4 () -> ();
  # Another name server is about to lead (M7). Answered when the kernel caches no names; it gets none for a few seconds. Only a hint.
  recallLocks @5 (ino :UInt64) -> ();
  # Answered at once; Session.returnLocks follows. It may overtake the answer to delegateLocks.
  breakLocks @7 (holder :FileLock) -> ();
  # If that owner holds a lock of the file that was taken by that pid, it loses all of them (G16). Answered at once; an unlock follows.
  report @6 (ino :UInt64, sequence :UInt64) -> (report :WriterReport);
  # Of a file that is held under that grant (G15). Absent: recall it instead.
  accessed @8 (count :UInt64, times :List(AccessTime)) -> ();
  # Another client's reads have been committed, and nothing else of these inodes has changed (M11). Nobody waits for it. count: as in Keep.
  watchedChanged @9 () -> ();
  # Session.watched() may answer differently now. Only a hint.
  struct AccessTime { ino @0 :UInt64; atime @1 :T.Time; ctime @2 :T.Time; }
  struct WriterReport {
    size @0 :UInt64;
    allocated @1 :UInt64;
    mtime @2 :T.Time;  # of the last write; absent: that is committed
    isStuck @3 :Bool;  # a chain is down, so a recall would not end. Only then may `size` differ from the committed one
  }
}
