@0xe2ef5cde1ca0a81f;
# How the leader compares the members' metadata (N13).

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using G = import "group.capnp";

struct StatePlace {
  # Where a range of records begins. The range ends by its size, at the same record in equal states.
  table @0 :UInt8;
  key @1 :Data;
}

interface CheckedPeer extends(G.RaftPeer) {
  prefetch @0 (from :StatePlace) -> (workMs :UInt64);
  # Reads the range in small steps, so that digest() finds it in memory.
  digest @1 (from :StatePlace, index :UInt64) -> (digest :UInt64);
  # Of the range as it is after that entry of the log. Waits for the entry; 0 if a later one is applied already.
  outvoted @2 (index :UInt64) -> ();
  # A majority has agreed on another digest, so the receiver's metadata is damaged.
  lastRepair @3 () -> (time :Int64, damage :Text);
  # When the receiver last replaced damaged data (seconds since 1970; 0: never), and what was wrong.
}
