@0xb0f6ea4030321a75;
# Block I/O. `StorageDaemon` faces clients, `BlockReplica` faces the other members of a chain.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("dfs::schema");
using T = import "types.capnp";

struct At {
  # What the sender takes the world to be. A daemon whose view is older than `view` fetches first.
  view @0 :UInt64;
  session @1 :UInt64;    # must be live there (S7); 0 between daemons and for tools
  epoch @2 :UInt64;      # of the block's chain; another one is WRONG_EPOCH
  cluster @3 :UInt64;    # low half of the cluster's uuid: WRONG_CLUSTER
}

struct Stamp {
  # What lets a client judge whether a write is covered by a sync (Y3).
  node @0 :UInt32;
  since @1 :UInt64;          # an unbroken stretch of this store's memory (Y8)
  servedFrom @2 :UInt64;     # as in Member
}

struct Span { offset @0 :UInt32; bytes @1 :UInt32; }
# Within a block.

struct Update {
  # A write to one block: [offset, offset + size of data). sums: xxh3-64 of each 4 KiB-aligned unit
  # that it touches, of the touched part alone (B1).
  block @0 :UInt64;
  offset @1 :UInt32;
  data @2 :Data;             # 1..kWriteBytesMax, within the block
  sums @3 :List(UInt64);
  request @4 :T.RequestId;   # of its own numbering per session, not the name server's
  windowFrom @5 :UInt64;     # the client has answers to all its block requests below this (C6)
  clearFrom @6 :UInt32;      # bytes at or past this mean nothing until written (R1); block size: no clearing
  validEnd @7 :UInt32;       # the row's end before this write: what the block lacks below it is lost, not zeros (B5). 0: new, or not told
  sync @8 :Bool;             # each member syncs before it answers (Y2)
  punch @9 :Bool;            # units that it leaves all zeros become holes

  # The following count only in StorageDaemon.update and BlockReplica.applyUpdates. There `data` may be
  # empty if there is a hole or an allocation. The update is atomic, in this order: base, clearFrom, hole, data, allocate.
  spans @10 :List(Span);     # instead of `offset`: ascending, disjoint, not empty. `data` and `sums` are theirs, one after the other;
                             # at most kUnitsPerWriteMax sums
  base @11 :UInt64;          # the block is new, and starts as a copy of this one of the same chain, sharing its units (B7).
                             # clearFrom says how much is copied
  hole @12 :Span;            # becomes zeros, and units left all zeros lose their space. It does not lengthen the block
  allocate @13 :Span;        # holes that it touches get space (R9). It lengthens the block to its end

  background @14 :Bool;      # it could go elsewhere, so it gets NO_SPACE below the floor of H14
}

struct Write {
  at @0 :At;
  update @1 :Update;
}

struct Written {
  # What became of a Write.
  err @0 :T.Errno;
  version @1 :UInt64;
  stamps @2 :List(Stamp);
  roomy @3 :Bool;          # every member has so much free that a client may tell its programs of a success before it has the answer
  synced @4 :Bool;         # as by sync() at every member, in the epoch of the request
}

struct Apply {
  # A Write on its way along the chain; see BlockReplica.apply.
  at @0 :At;
  update @1 :Update;
  version @2 :UInt64;
  baseEpoch @3 :UInt64;
  epoch @4 :UInt64;
  copiedEpoch @5 :UInt64;    # at which Update.base must stand
  copiedVersion @6 :UInt64;
}

struct Applied {
  err @0 :T.Errno;
  stamps @1 :List(Stamp);
  roomy @2 :Bool;          # as of reserve()
  synced @3 :Bool;         # as in Written, of this member and all after it
}

interface StorageDaemon {
  read @0 (at :At, block :UInt64, offset :UInt32, bytes :UInt32, map :Bool, validEnd :UInt32)
      -> (err :T.Errno, data :Data, sums :List(UInt64), filled :Data, lost :Data);
  # At most kReadBytesMax. Shorter data than asked for: the rest of the block was never written; the
  # caller's row says whether zeros are right (R1). sums as in Update, of what is sent. CORRUPT: this
  # copy is bad, ask another; NO_BLOCK (C9). map: instead of data, `filled`: one bit for each
  # unit of the block, lowest first: whether it holds more than zeros.
  # What the block lacks below validEnd (0: its length) counts as filled. lost, with map: one bit for each unit that no replica can read (B5).

  write @1 Write -> Written;
  # To the head of the chain; REFUSED elsewhere never happens: WRONG_EPOCH. Answered when every
  # serving member has it in memory (Y2). NO_SPACE: nothing was done.

  sync @2 (at :At, chains :List(ChainAt)) -> (err :T.Errno, since :UInt64, servedFrom :List(UInt64));
  # To each serving member: all that was applied here before is on the disk. At.epoch is unused;
  # servedFrom goes with `chains`. WRONG_EPOCH if one of the chains has moved.
  struct ChainAt { chain @0 :UInt32; epoch @1 :UInt64; }

  readSmall @3 (at :At, blocks :List(Wanted)) -> (contents :List(Contents));
  # Many small blocks from their beginning, kReadBytesMax together, for who reads ahead. Whatever would have to wait, for an update or a
  # sync, is AGAIN. contents: as many as blocks; none: all were refused. At.epoch is unused.
  struct Wanted { block @0 :UInt64; bytes @1 :UInt32; epoch @2 :UInt64; }
  struct Contents { err @0 :T.Errno; data @1 :Data; sums @2 :List(UInt64); }

  writeSmall @4 (writes :List(Write)) -> (written :List(Written));
  # Each as by write(), kWriteBytesMax together; answered when the last one is, so they should go along chains of the same members.
  # AGAIN there: its outcome is not known, repeat it by write().

  update @5 (writes :List(Write)) -> (written :List(Written));
  # As writeSmall, with all fields of Update; AGAIN: repeat it by this call. NOT_SUP: nothing was done, because the base is missing, too
  # short or unreadable, or the update meets lost data (B5); plain writes handle these cases.

  checksums @6 (at :At, ranges :List(Range)) -> (results :List(Checksums));
  # Of what read() would return, by the same rights, to validate a client's disk cache (M15). Up to kChecksumRangesMax ranges, of
  # kBlockBytes together; each begins at a unit. AGAIN, `results` and At.epoch as in readSmall.
  struct Range { block @0 :UInt64; offset @1 :UInt32; bytes @2 :UInt32; epoch @3 :UInt64; }
  struct Checksums {
    err @0 :T.Errno;         # NO_BLOCK also if the block ends before the range
    sums @1 :List(UInt64);   # xxh3-64 of consecutive parts, the last one padded with zeros
    units @2 :Data;          # the length of each part; absent: one unit each
  }
}

struct SharedUnits {
  # Units that a block has in common with another (B7).
  other @0 :UInt64;
  epoch @1 :UInt64;
  version @2 :UInt64;
  units @3 :Data;        # a bitmap
  digest @4 :UInt64;     # of their sums
}

struct BlockState {
  block @0 :UInt64;
  epoch @1 :UInt64;      # of its last update
  version @2 :UInt64;    # counts its updates
  committed @3 :Bool;
  length @4 :UInt32;
  digest @5 :UInt64;     # of its unit sums, for comparing copies
  bad @6 :Bool;          # known not to match its sums; only in StoreAdmin.blocks
  intact @7 :UInt32;     # with bad: the bytes before its first unit for which no good replica was found
  code @8 :T.ErasureCode;  # of a cold block, whose `digest` is the id of its manifest; otherwise absent
}

interface BlockReplica {
  apply @0 Apply -> Applied;
  # From the predecessor of the same epoch. The block here must stand at (baseEpoch, version - 1),
  # or at `version` by the same request (a repeat, C2); NO_BLOCK or STALE otherwise: the predecessor
  # sends the whole block (C7). Answered when this member and all after it have applied it.
  # epoch: in which the head took the update, and so the block's from now on; at.epoch is a later one
  # when it is forwarded again after the chain has moved (C2).

  install @1 (at :At, state :BlockState, offset :UInt32, data :Data, sums :List(UInt64), last :Bool,
              request :T.RequestId, requestVersion :UInt64, hole :UInt32, sharing :List(SharedUnits), allocated :Data,
              manifest :Data, background :Bool)
      -> (err :T.Errno, stamps :List(Stamp), acceptsHoles :Bool, shared :Data);
  # A whole block in pieces, in order; it replaces what is here with `last`. request: the update that
  # is part of these bytes, if any, so that its repeat is known.
  # hole: bytes of zeros left out between the previous piece and `offset`. acceptsHoles is always true, for release 0.12.0.
  # A lost unit comes as zeros with kLostSum (B5).
  # sharing, with the first piece: the answer's `shared` is a bitmap of the units that the receiver has taken from those blocks; they may be
  # left out like holes. allocated, with the last piece: a bitmap of the units that have space.
  # sharing, with later pieces: one entry whose `units` repeat that answer. STALE if another try has begun meanwhile and has taken fewer.
  # manifest: the block is cold (Z1), and this is its only piece, without data.

  inventory @2 (at :At, chain :UInt32, above :UInt64, blocksMax :UInt32, upTo :UInt64)
      -> (err :T.Errno, blocks :List(BlockState), atEnd :Bool);
  # Blocks of a chain with ids above `above` and up to `upTo` (0: no limit), in order. Only `atEnd` says
  # that there are no more: a slow disk gives a short page.

  remove @3 (at :At, blocks :List(UInt64)) -> (err :T.Errno);
  # The predecessor has found that these are not in the chain.

  fetch @4 (at :At, block :UInt64, offset :UInt32, bytes :UInt32, asItLies :Bool, salvage :Bool)
      -> (err :T.Errno, state :BlockState, data :Data, sums :List(UInt64), expected :List(UInt64),
          sharing :List(SharedUnits), allocated :Data, manifest :Data);
  # A piece of a copy, for repair of a bad one: install only if `state` still stands (C7). asItLies: nobody has it whole; a copy that an
  # outage has left in doubt is accepted first (B4). CORRUPT otherwise.
  # salvage: waits for no update, and unreadable units come as in install; `expected` has the stored sum of each unit.
  # sharing, allocated: as in install, with the piece at offset 0. manifest: of a cold block, instead of data.

  synced @5 (at :At, chain :UInt32) -> (err :T.Errno);
  # All of the chain has been sent in this epoch: make it durable (Y6) and tell the name server that
  # this member can serve.

  reserve @6 (at :At, block :UInt64, offset :UInt32, bytes :UInt32, clearFrom :UInt32, update :Update, background :Bool)
      -> (err :T.Errno, roomy :Bool);
  # Makes room for an update here and at all members after this one, before any applies it (C8).
  # NO_SPACE: nowhere. roomy: this member and all after it have so much free that the head may leave
  # this step out for a while in this epoch. update: one that uses the newer fields, without data and sums.

  applySmall @7 (updates :List(Apply)) -> (applied :List(Applied));
  # As StorageDaemon.writeSmall to write. Only the first try of an update comes so: whoever waits for an earlier one makes nobody else wait.

  applyUpdates @8 (updates :List(Apply)) -> (applied :List(Applied));
  # As applySmall, with all fields of Update.
  # Here an update may be empty: it only raises the version (Z7).

  summary @9 (at :At, first :UInt64, bits :UInt8) -> (err :T.Errno, parts :List(RangeDigest));
  # Of the 2^bits ids from `first`: the digests of its 64 equal parts, without those that have no blocks (C15). NOT_SUP: this store
  # has not been converted to format 5.
  struct RangeDigest { first @0 :UInt64; digest @1 :UInt64; }
}

struct FragmentState {
  block @0 :UInt64;
  code @1 :T.ErasureCode;
  position @2 :UInt8;
  manifest @3 :UInt64;   # its id
  tagEpoch @4 :UInt64;
  tagVersion @5 :UInt64;
  sealedIn @6 :UInt64;   # the chain's epoch; 0: it is not sealed (Z9)
  bad @7 :Bool;          # known not to match its sums
  key @8 :UInt64;        # within this store, for StoreAdmin.verify
}

interface Fragments {
  # Between the members of a chain and those of its stripes (docs/design/cold-data.md). AGAIN: this store has not registered yet.
  struct Ref { block @0 :UInt64; code @1 :T.ErasureCode; position @2 :UInt8; manifest @3 :UInt64; }
  # NO_BLOCK: no such fragment is here, or one with another manifest.

  read @0 (at :At, ref :Ref, offset :UInt32, bytes :UInt32) -> (err :T.Errno, data :Data, sums :List(UInt64));
  # At most kReadBytesMax, with sums as in Update. CORRUPT. It needs no epoch, since fragments are immutable.
  manifest @1 (at :At, ref :Ref) -> (err :T.Errno, manifest :Data);

  # The next four are for the head, which numbers its calls within an epoch. A member executes those of a chain in that order, and
  # answers STALE to one that was overtaken (Z2). WRONG_EPOCH. Changes are synced before the answer.
  list @2 (at :At, sequence :UInt64, above :Ref, upTo :UInt64) -> (err :T.Errno, fragments :List(FragmentState), atEnd :Bool);
  # Of one position, in order of block. Only `atEnd` says that there are no more.
  upload @3 () -> (upload :Upload);
  interface Upload {
    append @0 (data :Data) -> ();
    finish @1 (at :At, sequence :UInt64, manifest :Data, position :UInt8, sealed :Bool, room :Room) -> (err :T.Errno);
    # CORRUPT: the bytes do not match the manifest. EXIST: a fragment with another manifest is in its place. NO_SPACE.
  }
  enum Room { any @0; aboveFloor @1; borrowed @2; }  # that it may take (H14); the last is of the reserve too
  seal @4 (at :At, sequence :UInt64, ref :Ref, sealed :Bool) -> (err :T.Errno);
  # Unsealing applies to the block's fragment whatever its manifest.
  remove @5 (at :At, sequence :UInt64, refs :List(Ref)) -> (err :T.Errno);
  # At most kBlocksPerReclaimMax, of one chain. Absent ones count as removed.

  syncChain @6 (at :At, chain :UInt32) -> (err :T.Errno);
  # To a member of the chain: it serves in that epoch, and all that it has applied is on its disk.
  suspect @7 (at :At, block :UInt64) -> ();
  # To the head: a fragment of this block is missing or bad.

  struct Range {
    # Of the smallest size in C15 (Z7).
    first @0 :UInt64;       # block id
    digest @1 :UInt64;      # of the member's fragments in it; 0: it has none
    chainState @2 :UInt64;  # not 0: a head has found just these to be right for its blocks in that state
    coldBlocks @3 :UInt32;  # as it has counted them then
  }
  summary @8 (at :At, sequence :UInt64, above :Ref, upTo :UInt64) -> (err :T.Errno, ranges :List(Range), upTo :UInt64);
  # Ordered like `list`. The ranges with fragments or a chainState, ascending, up to the answer's `upTo`. NOT_SUP: it has no digests.
  confirm @9 (at :At, above :Ref, upTo :UInt64, ranges :List(Range)) -> ();
  # Replaces the chainStates between these ids.
}

interface StoreDoor {
  # What a connection to a storage daemon starts with.
  storage @0 () -> (storage :StorageDaemon);
  replica @1 () -> (replica :BlockReplica);
  admin @2 (padding :Data) -> (admin :StoreAdmin, padding :Data);
  # The padding is sent back, so that the call can probe a link (H4).
  via @3 (node :UInt32) -> (door :StoreDoor);
  # The door of another daemon, which the caller cannot reach: this one passes the calls on. Waits until it is connected with that one.
  fragments @4 () -> (fragments :Fragments);
}

interface StoreAdmin {
  status @0 () -> (json :Text);
  blocks @1 (above :UInt64, blocksMax :UInt32) -> (blocks :List(BlockState), atEnd :Bool);
  # All blocks of the store, in order, for `dfs fsck`.
  verify @2 (block :UInt64) -> (err :T.Errno);
  # Reads it from the disk and compares it with its sums.
  scrub @3 () -> ();
  # A round of the scrub begins now, and goes as fast as clients let it.
  mend @4 (block :UInt64, from :UInt32) -> (err :T.Errno);
  # Takes the copy of that node, unless it is older than the one here. WRONG_EPOCH: one of the two does not serve its chain.
  fragments @5 (aboveKey :UInt64) -> (fragments :List(FragmentState), atEnd :Bool);
  # All that the store has, in order of key. `blocks` does not list them.
  reconcile @6 (block :UInt64) -> (err :T.Errno);
  # To the head: it compares the block with its fragments now, and repairs or deletes them (Z7, Z8). CORRUPT: a part of the block is lost.
  # AGAIN: something remains to be done. WRONG_EPOCH: this is not the head.

  setAside @7 (after :SetAsideVersion) -> (versions :List(SetAsideVersion));
  # The next ones in order of block, epoch, version and kind. Empty: the end.
  readSetAside @8 (version :SetAsideVersion, offset :UInt32, bytes :UInt32) -> (err :T.Errno, data :Data, lost :Data);
  # At most kReadBytesMax; shorter at its end. lost: a bitmap of the block's units that are unreadable, and come as zeros. NO_BLOCK, CORRUPT.
  dropSetAside @9 (versions :List(SetAsideVersion)) -> (err :T.Errno);
  # Durably. Absent ones count as dropped.
}

struct SetAsideVersion {
  # A version of a block that its chain does not have, and that may have been synced (C17).
  block @0 :UInt64;
  epoch @1 :UInt64;
  version @2 :UInt64;
  isRolledBack @3 :Bool;  # its bytes are gone: a start has discarded it, and the block fell back to `epoch` and `version`
}
