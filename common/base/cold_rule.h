#pragma once
// The part of a directory's policy that says when and how its data becomes cold, and the related
// statistics (Z3). It is separate from StoragePolicy, because files move freely between rules.
//
// Thread: any; values.

#include "common/base/erasure_code.h"

#include <optional>
#include <string_view>

namespace dfs {

inline constexpr ErasureCode kColdOnHdd{1, 0};
// In a rule, this code means plain copies on hard disks, as many as the block had replicas.

inline constexpr uint64_t kColdAfterSecDefault = 30ULL * 86'400;
inline constexpr uint64_t kColdAfterSecMax = 3'660ULL * 86'400;

struct ColdRule {
  // PERSISTED. The default value is "off".
  ErasureCode code;
  uint64_t afterSec = 0;  // Counted from a file's ctime.
  auto operator<=>(const ColdRule&) const = default;  // NOLINT(modernize-use-nullptr)
  explicit operator bool() const { return static_cast<bool>(code); }

  bool isValid() const;
  ErasureCode codeFor(uint8_t replicas) const;
  // Returns the code for a block with that many replicas.
};

struct ColdOptions {
  // The options as a user gives them. An omitted option comes from the rule that applies, or else
  // takes its default.
  std::optional<ErasureCode> code;
  std::optional<uint64_t> afterSec;

  bool isEmpty() const { return !code && !afterSec; }
  ColdRule over(ColdRule current) const;
};

struct ColdOutlook {
  // The capacity and fault tolerance that the hardware offers under a rule. All fields are zero for
  // the rule "off".
  ErasureCode code;                            // The result of ColdRule::codeFor().
  uint64_t bytes = 0, bytesFree = 0;           // In bytes of file data.
  uint8_t diskFailures = 0, hostFailures = 0;  // The failures that cold data survives.
  bool canHeal = false;
  // Whether the data can heal after the loss of a machine, without a replacement for it.

  std::string obstacle;
  // Says why the rule cannot be met, and what to do. It is empty if the rule can be met.

  uint8_t zoneFailures = 0;
};

struct ColdCounts {
  // The bytes of live files under one policy. A block counts in at most one field, apart from
  // `savedBytes`.
  uint64_t coldBytes = 0;       // Stored as the rule asks.
  int64_t savedBytes = 0;       // Disk space saved, compared with replicas.
  uint64_t waitingBytes = 0;    // Due to be converted.
  uint64_t returningBytes = 0;  // Due to be converted back to replicas.
  uint64_t recentBytes = 0;     // Not old enough to be converted.
  uint64_t openBytes = 0;       // Old enough, but a client holds the file's lease.
  uint64_t skippedBytes = 0;    // Small, sparse, shared or damaged, or also under another rule.
  bool operator==(const ColdCounts&) const = default;

  uint64_t dueBytes() const { return waitingBytes + returningBytes + openBytes; }
  ColdCounts& operator+=(const ColdCounts& other);
  ColdCounts& operator-=(const ColdCounts& other);
};

struct ColdProgress {
  ColdCounts counts;
  std::string obstacle = {};  // Says why some of the due data is not being converted.
  uint64_t countedAgoMs = 0;  // The counts include every commit that is older than this.
};

ColdRule fromWire(schema::ColdRule::Reader r);
void toWire(const ColdRule& rule, schema::ColdRule::Builder b);
ColdOutlook fromWire(schema::ColdOutlook::Reader r);
void toWire(const ColdOutlook& outlook, schema::ColdOutlook::Builder b);
ColdCounts fromWire(schema::ColdCounts::Reader r);
void toWire(const ColdCounts& counts, schema::ColdCounts::Builder b);

std::string coldName(ErasureCode ofRule);  // Returns "off", "hdd" or a code like "4+2".
std::optional<ErasureCode> parseCold(std::string_view name);
// Parses the names that coldName() returns, but only those of codes that a rule may have.

}  // namespace dfs
