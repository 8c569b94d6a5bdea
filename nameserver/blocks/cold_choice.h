#pragma once
// Whether a block is to become cold, stay as it is, or return to replicas (Z3).
//
// Thread: any; pure.

#include "common/base/cold_rule.h"
#include "nameserver/cluster/store_blocks.h"

#include <set>

namespace dfs {

struct ColdDemand {
  // What the live files of a block ask for.
  std::map<InodeId, ColdRule> rules;  // by the directory of each policy under which one has a name
  int64_t dueSec = INT64_MIN;         // from then on all are old enough
  uint32_t threshold = 0;
  InodeId leased;  // one of them whose lease is held

  void add(const ColdDemand& other);
};

enum class BlockTail : uint8_t { NONE, TO_TRIM, KEPT };  // R7

struct ColdFacts {
  uint8_t replicas = 0;        // of the chain
  bool isOnHardDisks = false;  // likewise
  int64_t nowSec = 0;
  BlockTail tail = BlockTail::NONE;
};

enum class ColdState : uint8_t { NONE, COLD, WAITING, RETURNING, RECENT, OPEN, SKIPPED };
// As in ColdCounts. NONE: no rule concerns it.

struct ColdChoice {
  ColdState state = ColdState::NONE;
  std::optional<ErasureCode> convertTo = {};  // what to ask of the head
};

ColdChoice chooseCold(const ColdDemand& demand, const StoredExtent& stored, const ColdFacts& facts);
ColdCounts countCold(ColdState state, const StoredExtent& stored, uint8_t replicas);

}  // namespace dfs
