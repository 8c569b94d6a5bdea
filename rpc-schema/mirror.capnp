@0xc4a7e19b52d8f036;
# What `dfs mirror` and `dfs mirror serve` say to each other. tools/mirror/README.md has the framing and the order of
# messages. The receiver trusts none of it.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

struct MirrorMessage {
  union {
    heartbeat @0 :Void;
    failure @1 :Failure;      # the last message

    # From the receiver.
    hello @2 :Hello;
    start @3 :Start;
    committed @4 :Void;       # the sender may remove the base
    verify @5 :Void;          # asks for the entries of the base
    forget @6 :Void;          # the mirror ends: the sender removes all of its snapshots

    # From the sender.
    welcome @7 :Welcome;
    begin @8 :Begin;
    step @9 :MirrorStep;
    checkpoint @10 :MirrorPosition;  # of the steps so far
    entry @11 :Entry;
    end @12 :Void;            # of the steps or the entries; also the answer to `committed` and `forget`

    # Among the steps, if `start` allows it. Each question gets one answer, in order.
    question @13 :Question;
    answer @14 :Answer;

    # From the receiver, between `end` and `committed`, if `welcome` allows it (E13).
    fetch @15 :List(Data);    # paths "a/b" in the new snapshot. For each in turn come the steps of a new file, up to `close`
  }

  struct Failure { exitCode @0 :UInt8; text @1 :Data; }

  struct Hello {
    mirror @0 :UInt64;        # its id
    path @1 :Data;            # the source directory, which must be the one that the sender serves
    bases @2 :List(UInt64);   # identities of the receiver's snapshots, best first
    pending @3 :UInt64;       # identity of the snapshot whose transfer was interrupted
    bytesPerSec @4 :UInt64;   # 0: no limit
    snapshots @5 :List(UInt64);  # like `bases`, but also those that it does not want to be updated from
    isDemoted @6 :Bool;       # the receiver; only then a demoted sender works out `sameAs`
  }
  struct Welcome {
    base @0 :UInt64;          # the first of `bases` that the sender has; 0: none
    hasPending @1 :Bool;
    isMirror @2 :Bool;        # the source directory is sealed itself
    isDemoted @3 :Bool;       # and does not follow another yet
    common @4 :UInt64;        # the first of `snapshots` that the sender has; 0: none
    contents @5 :Contents;
    enum Contents {
      unknown @0;             # the sender is older than the fields from `common` on
      some @1;
      none @2;                # it is a mirror without a complete copy
    }
    sameAs @6 :UInt64;        # it is sealed, and has just what the snapshot of this identity has; 0: not known
    fetches @7 :Bool;         # it answers `fetch`
  }
  struct Start {
    resume @0 :MirrorPosition;  # absent: the sender takes a new snapshot
    compares @1 :Bool;        # there is no base, but the receiver has files that the sender may ask about
    needsDemoted @2 :Bool;    # `committed` is answered by a failure unless the source has been demoted since the welcome
    skipsLost @3 :Bool;       # the receiver knows the step `skip`
  }
  struct Question {
    # Whether a range of a file is the same in the receiver's last snapshot. Beyond a file's end lie zeros.
    range @0 :MirrorRange;
    pieceBytes @1 :UInt32;    # a multiple of 4 KiB; the last piece may be shorter
    digests @2 :List(UInt64); # one for each piece
  }
  struct Answer { same @0 :List(Bool); }  # for each piece; empty: it has nothing readable there
  struct Begin {
    identity @0 :UInt64;      # of the snapshot that the steps lead to
    ageMs @1 :UInt64;
    bytes @2 :UInt64;         # an estimate, for progress; 0: unknown
  }

  struct Entry {
    # The tree in preorder.
    depth @0 :UInt32;         # 0: the top, which has no name
    name @1 :Data;
    node @2 :MirrorNode;
    attributes @3 :MirrorAttributes;
    digest @4 :UInt64;        # of a file's contents
    isLost @5 :Bool;          # they cannot be read, so there is no digest
  }
}

struct MirrorPosition {
  changes @0 :UInt64;         # of the diff, counted over all passes, that are complete
  block @1 :UInt64;           # of the next one, those below this index are complete
  digest @2 :UInt64;          # of these changes: shows that a sender counts the same ones
}

struct MirrorCheckpoint {
  # PERSISTED, as Mirror.checkpoint.
  base @0 :UInt64;            # identities
  identity @1 :UInt64;
  dataTime @2 :T.Time;
  position @3 :MirrorPosition;
  generation @4 :UInt32;      # of the receiver's cluster (N6)
  layout @5 :UInt8;           # of the parked inodes; an update of another one is rolled back
}

struct MirrorRange {
  path @0 :Data;              # "a/b" in the receiver's last snapshot
  offset @1 :UInt64;
  bytes @2 :UInt32;           # at most a block
}

struct MirrorNode {
  # What never changes of an inode.
  kind @0 :T.Kind;
  rdev @1 :UInt64;
  target @2 :Data;
  linkKey @3 :UInt64;         # the same for all names of one inode; 0: it has only one
}

struct MirrorAttributes {
  mode @0 :UInt32;
  uid @1 :UInt32;
  gid @2 :UInt32;
  size @3 :UInt64;            # of a file
  atime @4 :T.Time;
  mtime @5 :T.Time;
  xattrs @6 :List(Xattr);     # all, sorted by name
  struct Xattr { name @0 :Data; value @1 :Data; }
}

struct MirrorStep {
  # The receiver has a located inode, which is one of the base, and a stack of open inodes. Steps since a checkpoint may be repeated.
  union {
    locate :group {
      fromTop @0 :Bool;       # otherwise the path continues the last one
      path @1 :Data;          # "a/b" in the base, or empty
    }

    # An entry of the located directory:
    park @2 :Data;            # loses its name, but its inode is kept until the end
    remove @3 :Data;          # is removed with all that is still below it

    open @4 :Void;            # pushes the located inode

    # In the open directory:
    attach @5 :Data;          # a name for the located inode
    create :group {           # a new inode, or another name of one; it is pushed
      name @6 :Data;
      node @7 :MirrorNode;
      permissions @16 :MirrorAttributes;  # if present, its owner, mode and ACL apply at once
    }

    # Of the open file:
    write :group { offset @8 :UInt64; data @9 :Data; }
    punch :group { offset @10 :UInt64; bytes @11 :UInt64; }
    clone :group { directory @12 :UInt64; name @13 :Data; }
    # All contents, from a snapshot of the receiver's own. Only for a rollback: it is refused from a sender.
    reuse @15 :MirrorRange;   # these bytes, at the same offset
    skip @17 :Void;           # the source cannot read its contents; further steps about them mean nothing

    close @14 :MirrorAttributes;  # pops. Absent: they are set under another of its names
  }
}
