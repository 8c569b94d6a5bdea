#pragma once
// The part of a directory's policy that says when and how its data becomes cold, and the figures
// that go with it (Z3). It is kept apart from StoragePolicy, because files move freely between rules.
//
// Thread: any; values.

#include "common/base/erasure_code.h"

#include <optional>
#include <string_view>

namespace dfs {

inline constexpr ErasureCode kColdOnHdd{1, 0};  // in a rule: as many copies as there were replicas
inline constexpr uint64_t kColdAfterSecDefault = 30ULL * 86'400;
inline constexpr uint64_t kColdAfterSecMax = 3'660ULL * 86'400;

struct ColdRule {
  // PERSISTED. The default value is "off".
  ErasureCode code;
  uint64_t afterSec = 0;                              // since a file's ctime
  auto operator<=>(const ColdRule&) const = default;  // NOLINT(modernize-use-nullptr)
  explicit operator bool() const { return static_cast<bool>(code); }

  bool isValid() const;
  ErasureCode codeFor(uint8_t replicas) const;  // of a block with that many
};

struct ColdOptions {
  // As a user gives them. What is omitted comes from the rule that applies, or is the default.
  std::optional<ErasureCode> code;
  std::optional<uint64_t> afterSec;

  bool isEmpty() const { return !code && !afterSec; }
  ColdRule over(ColdRule current) const;
};

struct ColdOutlook {
  // What the hardware offers to a rule. All zeros for "off".
  ErasureCode code;                            // as of ColdRule::codeFor()
  uint64_t bytes = 0, bytesFree = 0;           // of file data
  uint8_t diskFailures = 0, hostFailures = 0;  // that lose no cold data
  bool canHeal = false;                        // after the loss of a machine, without a new one
  std::string obstacle;  // why the rule cannot be met, and what to do; empty: it can
  uint8_t zoneFailures = 0;
};

struct ColdCounts {
  // Bytes of live files under one policy. Each block is in at most one figure, and in `savedBytes`.
  uint64_t coldBytes = 0;       // stored as the rule asks
  int64_t savedBytes = 0;       // on the disks, compared with replicas
  uint64_t waitingBytes = 0;    // due to be converted
  uint64_t returningBytes = 0;  // due to get replicas again
  uint64_t recentBytes = 0;     // not old enough
  uint64_t openBytes = 0;       // old enough, but a client holds the file's lease
  uint64_t skippedBytes = 0;    // small, sparse, shared or damaged, or also under another rule
  bool operator==(const ColdCounts&) const = default;

  uint64_t dueBytes() const { return waitingBytes + returningBytes + openBytes; }
  ColdCounts& operator+=(const ColdCounts& other);
  ColdCounts& operator-=(const ColdCounts& other);
};

struct ColdProgress {
  ColdCounts counts;
  std::string obstacle = {};  // why some of what is due is not being converted
  uint64_t countedAgoMs = 0;  // the counts include every commit that is older than this
};

ColdRule fromWire(schema::ColdRule::Reader r);
void toWire(const ColdRule& rule, schema::ColdRule::Builder b);
ColdOutlook fromWire(schema::ColdOutlook::Reader r);
void toWire(const ColdOutlook& outlook, schema::ColdOutlook::Builder b);
ColdCounts fromWire(schema::ColdCounts::Reader r);
void toWire(const ColdCounts& counts, schema::ColdCounts::Builder b);

std::string coldName(ErasureCode ofRule);                     // "off", "hdd" or like "4+2"
std::optional<ErasureCode> parseCold(std::string_view name);  // these, if a rule may have it

}  // namespace dfs
