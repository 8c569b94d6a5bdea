@0xa94d1f6be27c5803;
# The group of name servers: what its members say to each other, and what clients and `dfs group` ask of one.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

struct GroupMember {
  id @0 :UInt64;             # never reused: an emptied data directory is a new member. Below 2^53
  name @1 :Text;             # for people: --id
  addresses @2 :List(Text);  # best first
  http @3 :Text;             # HOST:PORT of its status pages, or empty
  voter @4 :Bool;            # otherwise a standby, which has the log and does not count for the quorum
  tieBreaker @5 :Bool;       # it hands leadership on when it is elected
}

struct GroupState {
  # As one member sees it.
  stamp @0 :UInt64;          # changes with any of the fields up to `members`; never 0
  cluster @1 :T.Uuid;
  leap @2 :UInt32;           # (leap, term) orders leaders
  term @3 :UInt64;
  self @4 :UInt64;           # not among `members` if it is joining or was removed
  leader @5 :UInt64;         # 0: it knows of none
  serving @6 :Bool;          # it is the leader, and accepts sessions and stores
  mustRecover @7 :Bool;      # it is the leader, and serves nobody until Group.recover: somebody has seen a later state (N6)
  members @8 :List(GroupMember);  # in order of joining. A name server that has never had a peer lists no address
  lastIndex @9 :UInt64;      # of its log; the newest log has the highest (leap, lastTerm, lastIndex)
  lastTerm @10 :UInt64;
}

interface Group {
  # Of one member. `text` says what was done, or why not and what to do.
  # All calls but watch(), recover() and introduce() answer NOT_LEADER unless this member leads. AGAIN: repeat it in a moment.

  watch @0 (known :UInt64) -> (state :GroupState);
  # Answered when the stamp differs from `known`.

  join @1 (member :GroupMember, isNew :Bool, format :UInt32, group :UInt64) -> (err :T.Errno, text :Text);
  # Adds the sender as a standby (isNew), or updates its name and addresses. format: the highest that it can read.
  # A new member replaces an unreachable one of the same name or address once it has caught up.
  # EXIST: such a member is running. NO_ENT: it was removed, or is of another group. REFUSED: the group is full, or the sender too old.
  remove @2 (member :UInt64, planOnly :Bool) -> (err :T.Errno, text :Text);
  # NO_ENT: no such member. BUSY: the rest would have no quorum, or it is the only one.
  # The leader hands over first and answers NOT_LEADER: ask the next one.
  lead @3 (member :UInt64) -> (err :T.Errno, text :Text);
  # Transfers leadership. NO_ENT; BUSY: that member cannot lead now.
  finalize @4 (planOnly :Bool) -> (err :T.Errno, text :Text);
  # Raises the metadata format to the highest that all members can read. BUSY: a member is unreachable.
  recover @5 () -> (err :T.Errno, text :Text);
  # Without a leader: this member becomes a new group of one, with all that its log holds, and leaps (N6). The caller has made sure that
  # no quorum answers and that this is the newest log. With `mustRecover`: the group leaps and keeps its members.
  # Answered when it serves, after about 10 s. BUSY: the group has a leader.

  snapshot @6 (member :GroupMember, format :UInt32) -> (err :T.Errno, text :Text, snapshot :Snapshot);
  # The metadata, for a member that is new or behind the start of the leader's log. Refuses a new one as join() would.
  interface Snapshot { next @0 () -> (data :Data); }
  # A backup (dump.capnp) with its position in the log, in pieces; an empty one is the end.

  introduce @7 (addresses :List(Text)) -> ();
  # Other members may be at these addresses now (N11). Answered when each was tried.
  reserve @8 (name :Text, membersMax :UInt32) -> (err :T.Errno, text :Text);
  # Keeps a place for a minute for a name server that is about to join. REFUSED: members and reservations are that many already.
}

struct RaftMessage {
  # As RaftCoreMessage in nameserver/raft/raft_core.h.
  type @0 :UInt8;
  version @1 :UInt8;
  term @2 :UInt64;
  index @3 :UInt64;
  indexTerm @4 :UInt64;
  commit @5 :UInt64;
  rejected @6 :UInt64;
  disruptLeader @7 :Bool;
  preVote @8 :Bool;
  granted @9 :Bool;
  features @10 :UInt16;
  capacity @11 :UInt16;
  entries @12 :List(Entry);
  senderLastIndex @13 :UInt64;
  struct Entry { term @0 :UInt64; type @1 :UInt8; body @2 :Data; }
}

struct RaftPing {
  # As Ping in nameserver/raft/peer_transport.h.
  term @0 :UInt64;
  time @1 :T.Time;
  commit @2 :UInt64;
  keepFrom @3 :UInt64;
  logs @4 :List(Log);
  struct Log { member @0 :UInt64; index @1 :UInt64; }
}

struct RaftPong {
  # As Pong in nameserver/raft/peer_transport.h.
  term @0 :UInt64;
  quietMs @1 :UInt64;
  wallTime @2 :T.Time;
  applied @3 :UInt64;
  durable @4 :UInt64;
  logBytes @5 :UInt64;
  diskTrouble @6 :Bool;
  format @7 :UInt32;
  version @8 :Text;
  heardLeader @9 :Bool;
  diskFull @10 :Bool;
  diverged @11 :Bool;
}

interface RaftPeer {
  # Of one connection, on which calls keep their order.
  hello @0 (group :UInt64, from :GroupMember, to :UInt64, cluster :T.Uuid, leap :UInt32, instance :UInt64, padding :Data)
      -> (instance :UInt64, padding :Data);
  # The first call; throws unless the receiver is that member of that group. It carries addresses, because the receiver's log may not
  # name the sender yet. instance: random for each start, to tell a member from its clone. Padding is sent back, also by ping() (L3).
  send @1 (message :RaftMessage, answerLater :Bool) -> ();
  # answerLater: the answer may wait for that of a later call.
  ping @2 (ping :RaftPing, padding :Data) -> (pong :RaftPong, padding :Data, cannotDial :Bool);
  # cannotDial: its last attempts at a new connection to the caller have failed.
}
