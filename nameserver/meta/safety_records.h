#pragma once
// Two records on which health warnings rest, stored so that a new leader goes on warning: the
// agreed protection (H15), and the findings of the block scan (R10). PERSISTED: see README.md.
//
// Thread: the loop's. These are functions of the store alone, and their results are copies.

#include "common/base/erasure_code.h"
#include "nameserver/meta/store.h"

#include <rpc-schema/command.capnp.h>

namespace dfs {

struct Redundancy {
  // How data is stored. Exactly one of the two fields is set.
  uint8_t replicas = 0;
  ErasureCode code = {};
  auto operator<=>(const Redundancy&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct SurvivedFailures {
  uint8_t hosts = 0, zones = 0;
  bool operator==(const SurvivedFailures&) const = default;
};

using Protection = std::map<Redundancy, SurvivedFailures>;

struct ScanFindings {
  bool hasDamagedFiles = false;
  bool hasUnderReplicatedFiles = false;
  bool operator==(const ScanFindings&) const = default;
};

namespace meta {

Protection agreedProtection(Store& store);
Errno applySetProtection(Store& store, capnp::List<schema::Protection>::Reader list);
// Fails with NOT_SUP below format 18, and with INVAL if an entry is malformed or repeated.

ScanFindings scanFindings(Store& store);
Errno applySetFindings(Store& store, schema::Findings::Reader findings);
// Fails with NOT_SUP below format 18.

}  // namespace meta
}  // namespace dfs
