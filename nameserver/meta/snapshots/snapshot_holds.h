#pragma once
// What keeps a snapshot from being removed (F7): a hold, which a user sets and releases, and pins,
// which clients have while they copy from it. PERSISTED from format 8 on: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.
// Invariant: every hold and pin is of a snapshot that exists.

#include "nameserver/meta/snapshots/snapshot_table.h"

#include <map>

namespace dfs::meta {

using PinId = std::pair<uint64_t, uint64_t>;  // snapshot, token
using Pins = std::map<PinId, SnapshotOwner>;

bool supportsHolds(Store& store);

std::optional<SnapshotOwner> holdOn(Store& store, uint64_t snapshot);
std::vector<uint64_t> heldSnapshots(Store& store);  // The oldest comes first.
Pins pinsOn(Store& store, uint64_t snapshot);
// With snapshot 0, returns the pins of all snapshots.

bool hasPin(Store& store, PinId pin);
bool isHeldOrPinned(Store& store, uint64_t snapshot);

void putHold(Store& store, uint64_t snapshot, SnapshotOwner owner);
void eraseHold(Store& store, uint64_t snapshot);
// This and erasePin() do nothing if there is no such record.

void putPin(Store& store, PinId pin, SnapshotOwner owner);
void erasePin(Store& store, PinId pin);

}  // namespace dfs::meta
