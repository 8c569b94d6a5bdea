@0xd6f1c0a5e3b94701;
# Words that every other schema uses.
#
# Rules for changing any schema here:
#   - Numbers of fields, methods, enumerants and union members are added at the end, never reused
#     and never given another meaning; a field that is no longer used keeps its number and is
#     renamed `obsolete...`.
#   - What lies on disk (command.capnp, and the records of meta) is read for ever: a new member gets
#     a golden-bytes test.
#   - A receiver maps an enumerant that it does not know to something safe (`default:`).
#   - The first result of a method is `err`; what has no POSIX name is an exception.
#   - A number names what must survive a failover (inode, block, chain, node, session); a capability
#     stands for what is held (a session, a registration) and dropping it ends nothing by itself
#     unless its comment says so.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");

enum Errno {
  # Our own numbering: a host's errno never crosses the wire. common/base/outcome.cc holds the table to
  # the host's; a number from a newer peer is treated as `io`.
  ok @0;
  perm @1;
  noEnt @2;
  io @3;
  noMem @4;
  access @5;
  exist @6;
  xDev @7;
  notDir @8;
  isDir @9;
  inval @10;
  tooLarge @11;      # EFBIG
  noSpace @12;
  roFs @13;
  manyLinks @14;     # EMLINK
  nameTooLong @15;
  notEmpty @16;
  loop @17;
  notSup @18;        # EOPNOTSUPP
  stale @19;         # the inode is gone (to users), or an epoch or a view is (between our processes)
  intr @20;
  again @21;
  noSys @22;
  range @23;
  noData @24;
  busy @25;
  overflow @26;
  deadLock @27;
  noTty @28;
  timedOut @29;
  quota @30;
  # From here on never shown to a user as they are.
  corrupt @31;       # the bytes do not match their sums
  wrongEpoch @32;    # the chain has moved on, or the daemon does not serve it: fetch the view
  notLive @33;       # the session is not in the daemon's list of live ones: ask the name server
  noBlock @34;       # no such block here
  overloaded @35;    # a bound is reached: back off and repeat
  wrongCluster @36;  # the uuid is another cluster's
  notLeader @37;
  refused @38;       # a sentence in the log of the refuser says why
  changed @39;       # the precondition of a command does not hold
}

enum Kind { none @0; file @1; directory @2; symlink @3; fifo @4; socket @5; charDevice @6; blockDevice @7; }

enum Ending { none @0; deleted @1; replaced @2; overwritten @3; moved @4; }  # of a name or a version

struct Time {
  sec @0 :Int64;     # since 1970, UTC
  nsec @1 :UInt32;   # below 10^9
}

struct Uuid { high @0 :UInt64; low @1 :UInt64; }

struct RequestId {
  # Names one mutation for ever. Zero `client`: made by the name server itself, never repeated.
  client @0 :UInt64;     # the session's id: random, never 0, never used twice
  sequence @1 :UInt64;   # from 1, without gaps per session
}

struct Moment {
  # In the history of the replicated state (N6). Whoever is told one remembers the last, and tells it when it comes back: a name server
  # that does not know it was put back from an older copy.
  leap @0 :UInt32;       # how often the numbers have leapt ahead before
  term @1 :UInt64;
  name @2 :UInt64;       # of the term: random, so that no other history has it. 0: none was ever told
  index @3 :UInt64;      # of the log: whatever was told with it lies at or below
  inGroup @4 :Bool;      # when it is told back: the teller knows this cluster as a group of several name servers
  activeMs @5 :UInt64;   # when it is told back: when a leader whose clients had changed something last answered; ms since 1970 (N10)
}

struct Credentials {
  uid @0 :UInt32;
  gid @1 :UInt32;
  groups @2 :List(UInt32);   # supplementary groups; at most kGroupsMax
  capabilities @3 :UInt64;   # effective ones, by Linux's numbers; of uid 0 they are not told: he has all
  process @4 :UInt32;        # tells the programs of one client apart, for the trash; grants nothing. 0: unknown
  acknowledged @5 :Bool;     # the command saves work that a program was told is done, so no quota refuses it (Q5)
  onBehalfOf @6 :UInt32;     # the user for whom a gateway acts as uid 0, for the audit log; grants nothing. 0: nobody
  scope @7 :CapabilityScope; # if set, it replaces `capabilities`, also for uid 0. Commands ignore it below format 17
}

struct CapabilityScope {
  # The capabilities that a mount has found its caller to have, and over which files they count (A24).
  effective @0 :UInt64;
  isConfined @1 :Bool;       # they are those of a user namespace, and count only where it maps owner and group
  uids @2 :List(UInt32);     # that it maps: first, count, first, count ...
  gids @3 :List(UInt32);
}

struct DataVersion {
  # Of a file's contents (V7): differs whenever bytes may differ from those read before. Within one
  # `term`, later bytes have a higher count. In a group, `term` is from the data epoch, which outlasts leaders (V13).
  term @0 :UInt64;
  count @1 :UInt64;
  rewrite @2 :UInt64;  # the count at the last change that was no append; 0: unknown
}

enum StorageClass { any @0; ssd @1; hdd @2; }

# These two as in common/base/storage_policy.h.
struct StoragePolicy { storageClass @0 :StorageClass; replicas @1 :UInt8; }
struct PolicyOutlook {
  replicas @0 :UInt8;
  bytes @1 :UInt64;
  bytesFree @2 :UInt64;
  diskFailures @3 :UInt8;
  hostFailures @4 :UInt8;
  obstacle @5 :Text;
  zoneFailures @6 :UInt8;
  hasZones @7 :Bool;
}

struct Attr {
  ino @0 :UInt64;
  kind @1 :Kind;
  mode @2 :UInt32;       # permission bits with set-id and sticky, 0..07777
  uid @3 :UInt32;
  gid @4 :UInt32;
  nlink @5 :UInt32;
  rdev @6 :UInt64;
  size @7 :UInt64;
  allocated @8 :UInt64;  # bytes that rows stand for; st_blocks is this / 512, rounded up
  atime @9 :Time;
  mtime @10 :Time;
  ctime @11 :Time;
  btime @12 :Time;
  dataVersion @13 :DataVersion;
  blockBytes @14 :UInt32;  # of this file
  xattrs @15 :Bool;        # it has extended attributes; lists of access rights (ACLs) are such too
  mtimeSet @16 :Bool;      # a program chose the mtime, so it does not identify the last write
  quota @17 :UInt64;       # for the holder of its lease: the nearest directory with a quota, which may be itself (Q3); 0: none
  policy @18 :StoragePolicy;  # likewise, the policy of a file's new blocks or a directory's entries (J4); absent: the default
}

struct Usage { bytes @0 :UInt64; inodes @1 :UInt64; }
# Of a directory tree (Q1). As a limit, 0 is none.

struct Row {
  # One entry of a file's block list (R1). An absent row, and bytes at or past `end`, are zeros.
  index @0 :UInt64;      # block number in the file
  block @1 :UInt64;      # BlockId: chain in the upper 24 bits, sequence in the lower 40
  end @2 :UInt32;        # bytes of the block that mean anything, 1..blockBytes
  shared @3 :Bool;       # another file has it too: never written in place (G7)
  holes @4 :Data;        # units below `end` that take no space (common/base/hole_map.h); for accounting only (Q8)
}

struct BlockRange {
  # Block ids chain<<40 | [first, first + count), handed to one session, for new blocks.
  chain @0 :UInt32;
  first @1 :UInt64;
  count @2 :UInt32;
}

# --- machines (docs/design/security.md) ---

enum Role {
  none @0;
  server @1;       # runs name servers and stores, and administers the cluster
  client @2;       # trusted with all data
  restricted @3;   # a client with Restrictions
  revoked @4;
}

enum SecurityMode { open @0; converting @1; closed @2; }

struct Restrictions {
  subtree @0 :UInt64;    # the directory that the client sees as its root; 0: the cluster's
  path @1 :Data;         # of that directory when the invitation was made, for people
  readOnly @2 :Bool;
  rootSquash @3 :Bool;
  fixedUser @4 :Bool;    # every call is made as uid and gid
  uid @5 :UInt32;
  gid @6 :UInt32;
}

struct Roster {
  mode @0 :SecurityMode;
  machines @1 :List(Machine);   # clients are sent only the servers and revoked machines
  tokenHash @2 :Data;           # SHA-256 of the token for status pages
  struct Machine { id @0 :Uuid; role @1 :Role; name @2 :Text; }
}

# --- the view ---

enum MemberState {
  serving @0;      # has every committed byte; takes writes and answers reads
  syncing @1;      # is being brought up by the last serving member; takes live writes, serves nobody
  waiting @2;      # is registered and waits for its turn to sync
  offline @3;      # silent, or not yet registered again
  lastServing @4;  # offline, but was the last that served: the chain waits for it
}

struct Member {
  node @0 :UInt32;
  state @1 :MemberState;
  servedFrom @2 :UInt64;
  # The epoch since which it has every acknowledged write of the chain (Y3): its own, where it has served
  # without a break (a restart of the last serving member with an unchanged `since` is none); that of
  # the member it was brought up from, where it joined later (Y6).
  # 2^64 - 2, of an offline or waiting member: no update was committed since it left (C13).
}

struct Chain {
  id @0 :UInt32;         # 24 bits, from 1
  epoch @1 :UInt64;      # from 1; moves with every change of the members or their states
  replicas @2 :UInt8;    # wanted
  members @3 :List(Member);
  # Order: serving ones first, head first; then at most one syncing; then the others.
  poolClass @4 :StorageClass;  # its pool (J2); both are ignored below format 15
  poolReplicas @5 :UInt8;
}

struct Latecomer { chain @0 :UInt32; node @1 :UInt32; epoch @2 :UInt64; }
# As in common/cluster/view.h. It is a part of its chain's record, and travels beside it as a Stripe does.

struct ErasureCode { data @0 :UInt8; parity @1 :UInt8; }
# As in common/base/erasure_code.h.

# These three as in common/base/cold_rule.h.
struct ColdRule { code @0 :ErasureCode; afterSec @1 :UInt64; }
struct ColdOutlook {
  code @0 :ErasureCode;
  bytes @1 :UInt64;
  bytesFree @2 :UInt64;
  diskFailures @3 :UInt8;
  hostFailures @4 :UInt8;
  canHeal @5 :Bool;
  obstacle @6 :Text;
  zoneFailures @7 :UInt8;
}
struct ColdCounts {
  coldBytes @0 :UInt64;
  savedBytes @1 :Int64;
  waitingBytes @2 :UInt64;
  returningBytes @3 :UInt64;
  recentBytes @4 :UInt64;
  openBytes @5 :UInt64;
  skippedBytes @6 :UInt64;
}

struct Stripe {
  # As in common/cluster/stripe.h. It is a part of its chain's record, and travels beside it so that clients need not get it.
  chain @0 :UInt32;
  code @1 :ErasureCode;
  members @2 :List(StripeMember);
  isClosed @3 :Bool;
  manifestsLostAt @4 :UInt64;
}
struct StripeMember { node @0 :UInt32; position @1 :UInt8; isStale @2 :Bool; }

enum Duty {
  # What is wanted of a store (H3).
  normal @0;
  filling @1;      # new, or was replaced: it takes chains of others until it has its share
  draining @2;     # its chains go to others, and it gets none
  superseded @3;   # a new store has begun in its place
  # These stand in no view.
  forgotten @4;    # it was superseded and is in no chain; it may come again, as a new one
  removed @5;      # by a person: it is refused
}

struct Node {
  id @0 :UInt32;         # from 1
  uuid @1 :Uuid;         # of its store
  host @2 :Text;         # failure domain
  addresses @3 :List(Text);  # "unix:/path" and "HOST:PORT"; best first
  incarnation @4 :UInt64;    # grows with each start of the daemon
  online @5 :Bool;
  name @6 :Text;         # as people call it: store2
  http @7 :Text;         # HOST:PORT of its endpoints, or empty
  since @8 :UInt64;      # of the store's memory at its last registration (Y8)
  zone @9 :Text;         # failure domain above the host; empty: its host is one
  duty @10 :Duty;
  dutySince @11 :Int64;  # seconds since 1970
  dutyBytes @12 :UInt64; # what it held when its drain began
  maintainedUntil @13 :Int64;  # seconds since 1970: it is not replaced before
  machine @14 :Uuid;           # whose key it registered with last; set by the name server
  storageClass @15 :StorageClass;  # any: not known. A registration sets it only then (J1). Ignored below format 15
  dutyForced @16 :Bool;        # its drain may take the space of history (H14). From format 17 on
  setAsideCount @17 :UInt64;   # the versions that it has set aside (C17). These two are ignored below format 18
  setAsideBlocks @18 :List(UInt64);  # the blocks of the first ones. Views leave them out
}

struct View {
  version @0 :UInt64;
  cluster @1 :Uuid;
  nodes @2 :List(Node);
  chains @3 :List(Chain);       # sorted by id
  sessions @4 :List(UInt64);    # the live ones, sorted: a daemon serves no other (S7)
  roster @5 :Roster;            # absent: the cluster is open
  base @6 :UInt64;              # not 0: a delta. The four fields above hold only what is new or changed since that version
  removedNodes @7 :List(UInt32);
  endedSessions @8 :List(UInt64);
  format @9 :UInt32;            # of the metadata, also in a delta; 0: below 9
  stripes @10 :List(Stripe);    # only for a store: all stripes of those of `chains` of which it is a member or a latecomer
  latecomers @11 :List(Latecomer);  # likewise; Admin.view has those of all chains
  reservesSsds @12 :Bool;       # some policy names that class (H14); also in a delta
}
