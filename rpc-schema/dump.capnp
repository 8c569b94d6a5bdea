@0xc83f5a7e91d2b604;
# A backup of the names. PERSISTED.
#
# The file: "DFSNAMES", then frames. A frame: the length of its body (4 bytes, little-endian), the xxh3-64 of the body seeded with the sum of
# the frame before (8 bytes; the first with 0), and the body: one packed message with a DumpPiece. A head, records, and an end.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

struct DumpPiece {
  union {
    head @0 :Head;
    records @1 :List(Record);  # of the store (nameserver/meta/README.md); a later one replaces an earlier one of its key
    end @2 :End;
    run @3 :Data;              # from format 2, in place of `records`: the same, as in nameserver/backup/record_run.h
  }
  struct Head {
    format @0 :UInt32;
    cluster @1 :T.Uuid;
    epochs @2 :List(Epoch);  # blocks last written in these epochs or later have changed since the backup began (H7); absent: unknown
  }
  struct Epoch { chain @0 :UInt32; epoch @1 :UInt64; }
  struct Record {
    table @0 :UInt8;
    erased @1 :Bool;
    key @2 :Data;
    value @3 :Data;
  }
  struct End {
    time @0 :Int64;    # seconds since 1970: the backup is the state of this moment
    inodes @1 :UInt64;
    position @2 :Position;  # only in the snapshot for a member of the group
  }
  struct Position {
    # In the replicated log: the last entry that was applied, and the members as of that entry.
    index @0 :UInt64;
    term @1 :UInt64;
    configurationIndex @2 :UInt64;
    configuration @3 :Data;
  }
}
