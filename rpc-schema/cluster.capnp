@0x8e03aa2fb2434651;
# Between name server and storage daemons.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";
using N = import "namespace.capnp";
using A = import "admin.capnp";
using G = import "group.capnp";
using S = import "security.capnp";

interface NameDoor {
  # What a connection to a name server starts with. On a member that does not lead, the calls of the first three answer NOT_LEADER, and
  # Admin.status tells what that member sees.
  nameServer @0 () -> (nameServer :N.NameServer);
  registry @1 () -> (registry :Registry);
  admin @2 () -> (admin :A.Admin);
  raft @3 () -> (raft :G.RaftPeer);
  group @4 () -> (group :G.Group);
  obsoleteRelayed @5 () -> ();
  security @6 () -> (security :S.Security);
}

interface Registry {
  register @0 (node :T.Node, cluster :T.Uuid, space :Space, since :UInt64, control :NodeControl,
               diskSaw :List(UInt64), untouched :Bool,
               version :UInt32, heard :T.Moment, holds :List(UInt32), revoked :List(T.Uuid),
               fragments :List(HeldFragments), comparesLate :Bool, damage :Damage, release :UInt32)
      -> (err :T.Errno, id :UInt32, registration :Registration, cluster :T.Uuid, why :Text,
          version :UInt32, moment :T.Moment);
  # Each start of a daemon, and each new connection. A store that belongs to no cluster yet has a
  # zero cluster and takes the one in the answer. node.id is ignored. WRONG_CLUSTER, or NOT_LEADER.
  # The chains of a new incarnation move (C4).
  # diskSaw: incarnations that had started on this disk before: the last that knows that it registered
  # (1: none), then those since. If the node's record names a later one than the
  # first, and none of the others, the disk is older than the one that served (C11): REFUSED as long as a
  # chain has its last whole copy on the newer one.
  # untouched: the store was stopped cleanly and has neither served nor been brought up since (C5).
  # version, heard: as in NameServer.attach, of what daemons and name servers say to each other.
  # holds: the chains of which it has blocks (H6).
  # revoked: every machine that it knows to be revoked (A12).
  # fragments: every position of which it has any.
  # release: the store's kRelease (common/cluster/versions.h). Release 0.12.0 sends none, and is recognized by comparesLate, which it also
  # reads. So that is sent as true.
  # comparesLate: it knows what a latecomer has to do (C17).
  view @1 (known :UInt64, acceptsDelta :Bool, base :UInt64, node :UInt32) -> (err :T.Errno, view :T.View);
  # Answered when newer than `known`; at once for 0, and then perhaps as a delta from `base`. node: who asks, for View.stripes.
  newStore @2 (name :Text, host :Text, word :Text) -> (err :T.Errno);
  # Asked by a daemon whose data directory is empty, before it makes a store there. EXIST: the newest
  # store by that name on that host is not in service, so this may be the mount point of its disk.
  # word: the command by which a person says there that the store is lost; for the status.
  blockRights @3 (machine :T.Uuid, session :UInt64, blocks :List(UInt64)) -> (err :T.Errno, rights :List(BlockRight));
  # What a session of a restricted machine may do with each of these blocks. NOT_LIVE: that machine has no such session.
  struct BlockRight { readableBytes @0 :UInt32; writable @1 :Bool; }

  blockFates @4 (blocks :List(UInt64)) -> (err :T.Errno, fates :List(Fate));
  # For at most kInventoryBlocksMax blocks that have fragments and are missing in their chain (Z7). The answer is a confirmed leader's,
  # and no power cut takes it back. AGAIN: nothing may be deleted now (S5).
  enum Fate {
    named @0;   # by a file, a version or a snapshot
    kept @1;    # by nobody, but a newer copy of the metadata may name it (N6)
    freed @2;   # it is being deleted, or was
  }
}

struct HeldFragments { chain @0 :UInt32; code @1 :T.ErasureCode; position @2 :UInt8; bytes @3 :UInt64; }

struct StripeReport {
  # As in common/cluster/stripe.h.
  chain @0 :UInt32;
  code @1 :T.ErasureCode;
  epoch @2 :UInt64;
  isChecked @3 :Bool;
  complete @4 :UInt16;
  degraded @5 :UInt16;
  lostBlocks @6 :UInt64;
  hasManifests @7 :Bool;
  isClean @8 :Bool;
  isEmpty @9 :Bool;
  blockers @10 :List(UInt32);
}

struct Space {
  total @0 :UInt64;
  free @1 :UInt64;
  reserve @2 :UInt64;    # below this much free it takes nothing that needs room
  sharers @3 :UInt32;    # the sizes above are those of the disk divided by this; 0: 1
  disk @4 :UInt64;       # equal for stores that draw on the same free space; 0: unknown
}

struct Damage {
  # All bad replicas that a store knows of, listed in `bad` or not (H13).
  chains @0 :List(Chain);
  unverified @1 :Bool;   # it may have more, and is scrubbing to find them
  struct Chain { chain @0 :UInt32; repairable @1 :UInt64; lost @2 :UInt64; }
}

interface Registration {
  beat @0 (sequence :UInt64, viewInstalled :UInt64, viewSettled :UInt64, space :Space,
           synced :List(SyncedChain), broken :Text, bad :List(BadBlock), report :Report, activity :Activity,
           compared :List(SyncedChain), damage :Damage)
      -> (err :T.Errno, leaseMs :UInt32, view :UInt64, index :UInt64, activeMs :UInt64);
  # Every 200 ms. The daemon counts its right to serve from when it sent the one that was answered
  # (C4). viewSettled: the newest view at which every session that had ended by then has no
  # uncommitted update here and what it wrote is synced (C3). synced: chains for which it asks to
  # serve, in that epoch. broken: why the store is out of service, or empty.
  # bad: blocks whose copy here does not match its sums, at most listedBadBlocksMax; absent: as told last
  # in this registration, or none. damage: with `bad`.
  # report: once a second; absent: as told last.
  # compared: chains of which it is the latecomer of that epoch, and has set aside all that differs (C17).
  # STALE: register anew.
  enum Activity {
    busy @0;
    idle @1;      # no update is under way
    blocked @2;   # an update waits until an absent member no longer counts as up to date (C13)
  }
  struct Report {
    held @0 :List(Held);          # absent: still being counted, or as told last
    unreached @1 :List(UInt32);   # nodes that are online and do not answer it (H4)
    blocks @2 :UInt64;
    scrubPeriod @3 :UInt64;       # seconds; 0: it does not scrub by itself
    scrubBegan @4 :Int64;         # this round; times are seconds since 1970, 0: never
    scrubRead @5 :UInt64;         # blocks of this round
    scrubEnded @6 :Int64;         # the last whole round
    scrubHurried @7 :Bool;        # a person has asked for this round
    mended @8 :UInt64;            # bad copies replaced since the daemon started
    mendedAt @9 :Int64;           # the last of them
    diskProbesUs @10 :List(UInt32);  # how long the last few small writes with a sync took
    traffic @11 :Traffic;
    dropsLarge @12 :List(UInt32); # those of `unreached` that answer small probes
    slow @13 :List(UInt32);       # other nodes, to which its link is very slow
    diskStalls @14 :Bool;         # a recent disk probe has taken several seconds, or still does
    congested @15 :Bool;          # its network interface has carried much data while probes failed
    format @16 :UInt32;           # of its disk
    blocksToConvert @17 :UInt64;  # to that format
    metadataRepairs @18 :UInt64;  # damaged index pages, logs and other files of its own that it has met since it started
    lastMetadataRepair @19 :Text; # a sentence about the last of them
    lastMetadataRepairAt @20 :Int64;
    outOfInodes @21 :Bool;
    outOfDescriptors @22 :Bool;   # within the last minute
    indexDiskFull @23 :Bool;      # its index is on another file system, which is full
    fragments @24 :List(HeldFragments);  # with `held`, which does not count them
    stripes @25 :List(StripeReport);     # of all chains of which it is the head; absent: as told last
    badFragments @26 :UInt32;     # that fail their checksums here; they are not among the beat's `bad`
    setAside @27 :BlockSample;    # blocks of which it keeps another version than their chain's (C17)
    rolledBack @28 :BlockSample;  # blocks that it serves, whose last update a start has discarded although it may have been synced
  }
  struct BlockSample { count @0 :UInt64; first @1 :List(UInt64); }
  struct Traffic {
    # Client requests since the daemon started. A write counts only at the head of its chain.
    clockMs @0 :UInt64;           # the daemon's monotonic clock when it read the counters
    read @1 :Counters;
    write @2 :Counters;
    struct Counters { bytes @0 :UInt64; requests @1 :UInt64; totalUs @2 :UInt64; }
  }
  struct Held { chain @0 :UInt32; bytes @1 :UInt64; }
  struct SyncedChain { chain @0 :UInt32; epoch @1 :UInt64; }
  const listedBadBlocksMax :UInt32 = 1024;
  struct BadBlock {
    block @0 :UInt64;
    lost @1 :Bool;       # no other member has a good copy; else it is replaced by one
  }
}

interface NodeControl {
  remove @0 (blocks :List(UInt64)) -> (removed :List(UInt64));
  # Freed by the name server; absent ones count as removed. Idempotent.
  inventory @1 (above :UInt64, blocksMax :UInt32) -> (blocks :List(UInt64), atEnd :Bool);
  # Every block that lies here, in order (R3).
  backups @2 () -> (names :List(Text), damaged :Bool);
  # The whole backups of the names that lie here (common/storage/backup_shelf.h). damaged: a scrub has set one aside since the last was written.
  keepBackup @3 (name :Text, offset :UInt64, data :Data, kept :UInt32) -> (err :T.Errno);
  # The next piece of one; offset 0 begins it. No data: it is whole, and all but the newest `kept` go.
  intact @4 (blocks :List(UInt64)) -> (err :T.Errno, bytes :List(UInt32));
  # For each of at most kInventoryBlocksMax blocks, its length up to the first lost unit; 0 if it is not here.
  # WRONG_EPOCH: this store does not serve the chain of one of them, or its manifest may yet be recovered (Z9).
  # Of a cold block only the head knows; the other members answer 0.
  extents @5 (chainEpoch :UInt64, blocks :List(UInt64)) -> (err :T.Errno, extents :List(Extent));
  # Of at most kInventoryBlocksMax blocks; all zeros if one is not here. WRONG_EPOCH: this store does not serve their chain in that epoch.
  struct Extent {
    epoch @0 :UInt64;
    version @1 :UInt64;
    length @2 :UInt32;
    tellsHoles @3 :Bool;     # It is always true, for release 0.12.0.
    holes @4 :Data;          # below `length`, as in Row
    code @5 :T.ErasureCode;  # absent: the block is not cold
    isLost @6 :Bool;         # from the head: it is cold, and a part cannot be decoded. `intact` says which
  }
  trim @6 (chainEpoch :UInt64, block :UInt64, to :Extent) -> (err :T.Errno);
  # To the head: all members cut the block to that length, a positive multiple of 4 KiB (R7). STALE: it no longer has that epoch and
  # version. CORRUPT: the last unit that would remain cannot be read.
  sharers @7 (blocks :List(UInt64)) -> (err :T.Errno, sharers :List(Sharer));
  # For at most kInventoryBlocksMax blocks, others that have units in common with them (B7): for each unit at least the nearest lower and
  # the nearest higher id.
  struct Sharer { block @0 :UInt64; other @1 :UInt64; units @2 :Data; }  # units: a bitmap

  convert @8 (chainEpoch :UInt64, above :UInt64, upTo :UInt64, conversions :List(Conversion))
      -> (err :T.Errno, unsuitable :List(UInt64), lastFailure :T.Errno);
  # To the head: these replace what it has queued for that range of one chain's ids (Z3); at most kInventoryBlocksMax. It answers at once
  # and works in the background. Its queue is bounded and forgets what fails, so ask again. WRONG_EPOCH.
  # unsuitable: those that it will not encode, because they are shared, sparse, preallocated or damaged.
  # lastFailure: of its last conversion in this chain. NO_SPACE; AGAIN: the chain or the stripe is incomplete, or a member does not answer.
  struct Conversion {
    block @0 :UInt64;
    epoch @1 :UInt64;        # these two as in Extent: a block that has changed since is left alone
    version @2 :UInt64;
    code @3 :T.ErasureCode;  # absent: back to replicas. A block of another code goes through replicas
  }
}
