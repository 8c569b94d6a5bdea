#pragma once
// Handles the registrations of stores, from the call to its reply. They queue here, and a step
// takes all queued ones as one batch. It calls takeBatch(), validate() for each registration, and
// addNewStores(). After the chains have been reconfigured, it calls refuseOlderDisks() and
// finishBatch().
//
// Thread: the loop's. Owner: ChainController.
// Invariant: of several queued registrations of one store, the newest incarnation wins, and among
// equal incarnations the last call.

#include "nameserver/cluster/step_context.h"

#include <algorithm>
#include <list>

namespace dfs {

struct DiskReport {
  // What a registering store reports about its disk. See Registry.register in the schema.
  std::vector<uint64_t> saw;
  bool untouched = false;
  std::set<ChainId> forgotten;
  // The chains whose blocks on this disk date from before the latest recovery generation (`leap`),
  // and have not been compared since (H6).

  bool isBeforeLeap = false;
  std::shared_ptr<const FragmentBytes> fragments;
  BadBlockReport bad;
  // Bad blocks must be known from the start, or another member could be dropped before the first
  // heartbeat.

  bool olderThan(uint64_t incarnation) const {
    // Returns whether this disk is older than the disk on which that incarnation started.
    return !saw.empty() && saw[0] < incarnation &&
           std::find(saw.begin(), saw.end(), incarnation) == saw.end();
  }
};

struct RegistrationResult {
  Errno err = Errno::OK;
  std::string why = {};
  Uuid cluster = {};
  NodeId id = {};
  uint64_t registration = 0;
};

struct PendingRegistration {
  uint64_t number;  // Counts the registrations in order of arrival.
  NodeInfo node;
  StoreSpace space;
  DiskReport disk;
  schema::NodeControl::Client control;
  kj::Own<kj::PromiseFulfiller<RegistrationResult>> done;
  bool refused = false;
  bool isNew = false;
  bool olderDisk = false;  // The disk is older than the one that served last (C11).
};
using Arrivals = std::map<NodeId, const PendingRegistration*>;

class StoreAdmission {
 public:
  explicit StoreAdmission(StepContext& context) : c_(context) {}
  KJ_DISALLOW_COPY(StoreAdmission);

  kj::Promise<RegistrationResult> submit(NodeInfo node, Uuid cluster, StoreSpace space,
                                         DiskReport disk, schema::NodeControl::Client control);

  std::vector<PendingRegistration*> takeBatch();
  // The pointers are valid until finishBatch() or abort().

  void validate(PendingRegistration& pending);  // Answers the registration if it is refused.
  Task<void> addNewStores();  // Gives the new stores their ids, but puts them in no chain yet.
  Arrivals arrivals() const;  // Returns the batch's registrations that were not refused.
  void refuseOlderDisks();
  // Refuses each outdated disk while data waits for the store's newer disk (C11).

  Task<void> finishBatch();  // Writes the stores' records, and answers their registrations.
  bool hasMore() const { return lastTaken_ != lastNumber_; }
  // Returns whether registrations have arrived since the batch was taken.

  void acceptOlderDisk(NodeId node);  // Call this when the store's newer disk is given up (C11).
  void abort();                       // Fails all queued registrations, so their stores must retry.

 private:
  Task<void> supersedeNamesake(NodeInfo by);
  void noteDisk(NodeId node, const DiskReport& disk);

  StepContext& c_;
  std::list<PendingRegistration> queue_;  // Has at most kNodesMax entries.
  uint64_t lastNumber_ = 0, lastTaken_ = 0;
};

}  // namespace dfs
