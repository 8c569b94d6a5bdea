#pragma once
// StorageDaemon: what clients ask. Every field that comes in is checked here; past the check it is
// trusted.
//
// Thread: the loop's. Owner: its connection. Refusals are Errnos; a full queue, a lost peer and an
// unknown outcome are exceptions of a type that says whether to repeat. The right to serve is
// compared once more at each reply (C4).

#include "common/storage/backup_shelf.h"
#include "storaged/chain/admission.h"
#include "storaged/chain/scrub.h"
#include "storaged/chain/strays.h"
#include "storaged/cold/cold_data.h"
#include "storaged/replica/replication.h"
#include "storaged/service/calls.h"

#include <rpc-schema/storage.capnp.h>

namespace dfs {

struct RequestTimes {
  uint64_t requests = 0;  // a batch of small blocks is one request
  uint64_t totalUs = 0;   // from arrival to answer
};

struct AccessCounts {
  uint64_t reads = 0, readBytes = 0, writes = 0, writeBytes = 0, syncs = 0;
  uint64_t refused = 0, corrupt = 0, outcomesUnknown = 0;
  uint64_t updatesSeen = 0;  // clients' writes, at any place in a chain
  RequestTimes readTimes, writeTimes;
};

struct AccessParts {
  // What the service works with. All outlive Calls.
  Env& env;
  ViewKeeper& keeper;
  BlockStore& store;
  Replication& replication;
  ColdData& cold;
  UpdateLocks& locks;
  Admission& admission;
  AccessCounts& counts;
  BadBlocks& bad;
  Scrub& scrub;
  Strays& strays;
  BackupShelf& backups;
};

class BlockAccess final : public schema::StorageDaemon::Server {
 public:
  BlockAccess(AccessParts& parts, kj::Own<Calls> calls) : parts_(parts), calls_(kj::mv(calls)) {}

  kj::Promise<void> read(ReadContext context) override;
  kj::Promise<void> write(WriteContext context) override;
  kj::Promise<void> sync(SyncContext context) override;
  kj::Promise<void> readSmall(ReadSmallContext context) override;
  kj::Promise<void> writeSmall(WriteSmallContext context) override;
  kj::Promise<void> update(UpdateContext context) override;
  kj::Promise<void> checksums(ChecksumsContext context) override;

 private:
  AccessParts& parts_;
  kj::Own<Calls> calls_;
};

}  // namespace dfs
