#pragma once
// Decides whether a block is to become cold, stay as it is, or return to replicas (Z3).
//
// Thread: any; pure.

#include "common/base/cold_rule.h"
#include "nameserver/cluster/store_blocks.h"

#include <set>

namespace dfs {

struct ColdDemand {
  // What the live files that use a block ask for.
  std::map<InodeId, ColdRule> rules;
  // By the directory of each policy under which one of the files has a name.

  int64_t dueSec = INT64_MIN;  // The time from which all the files are old enough.
  uint32_t threshold = 0;
  InodeId leased;  // One of the files whose lease is held, if there is any.

  void add(const ColdDemand& other);
};

enum class BlockTail : uint8_t { NONE, TO_TRIM, KEPT };
// Whether the block has an unreferenced tail, and whether that is to be trimmed or kept (R7).

struct ColdFacts {
  uint8_t replicas = 0;        // The chain's replica count.
  bool isOnHardDisks = false;  // The chain is on hard disks.
  int64_t nowSec = 0;
  BlockTail tail = BlockTail::NONE;
};

enum class ColdState : uint8_t { NONE, COLD, WAITING, RETURNING, RECENT, OPEN, SKIPPED };
// The states are those of ColdCounts. NONE means that no rule concerns the block.

struct ColdChoice {
  ColdState state = ColdState::NONE;
  std::optional<ErasureCode> convertTo = {};  // The conversion to request from the chain's head.
};

ColdChoice chooseCold(const ColdDemand& demand, const StoredExtent& stored, const ColdFacts& facts);
ColdCounts countCold(ColdState state, const StoredExtent& stored, uint8_t replicas);

}  // namespace dfs
