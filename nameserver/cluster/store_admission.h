#pragma once
// Registrations of storage daemons, from the call to its answer. They queue here, and a step takes
// all that wait as one batch: takeBatch(), validate() for each, addNewStores(), and after the chains
// have been reconfigured, refuseOlderDisks() and finishBatch().
//
// Thread: the loop's. Owner: ChainController.
// Invariant: of several queued registrations of one store, the newest incarnation wins, and of these
// the last call.

#include "nameserver/cluster/step_context.h"

#include <algorithm>
#include <list>

namespace dfs {

struct DiskReport {
  // What a registering daemon says of its disk: schema::Registry.
  std::vector<uint64_t> saw;
  bool untouched = false;
  std::set<ChainId> forgotten;
  // What it has of these is from before the last leap, and was not compared since (H6).
  bool isBeforeLeap = false;
  std::shared_ptr<const FragmentBytes> fragments;
  BadBlockReport
      bad;  // known from the start, or another member could be dropped before the first heartbeat

  bool olderThan(uint64_t incarnation) const {  // than the disk on which that one has started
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
  uint64_t number;  // in the order of arrival
  NodeInfo node;
  StoreSpace space;
  DiskReport disk;
  schema::NodeControl::Client control;
  kj::Own<kj::PromiseFulfiller<RegistrationResult>> done;
  bool refused = false;
  bool isNew = false;
  bool olderDisk = false;  // C11
};
using Arrivals = std::map<NodeId, const PendingRegistration*>;

class StoreAdmission {
 public:
  explicit StoreAdmission(StepContext& context) : c_(context) {}
  KJ_DISALLOW_COPY(StoreAdmission);

  kj::Promise<RegistrationResult> submit(NodeInfo node, Uuid cluster, StoreSpace space,
                                         DiskReport disk, schema::NodeControl::Client control);

  std::vector<PendingRegistration*> takeBatch();  // valid until finishBatch() or abort()
  void validate(PendingRegistration& pending);    // answers it if it is refused
  Task<void> addNewStores();                      // they get their ids, and are in no chain yet
  Arrivals arrivals() const;                      // of the batch, those that were not refused
  void refuseOlderDisks();                        // while data waits for the newer ones (C11)
  Task<void> finishBatch();                       // writes their records, and answers
  bool hasMore() const { return lastTaken_ != lastNumber_; }  // than the batch
  void acceptOlderDisk(NodeId node);  // its newer one has been given up (C11)
  void abort();                       // the daemons of all queued registrations must try again

 private:
  Task<void> supersedeNamesake(NodeInfo by);
  void noteDisk(NodeId node, const DiskReport& disk);

  StepContext& c_;
  std::list<PendingRegistration> queue_;  // at most kNodesMax
  uint64_t lastNumber_ = 0, lastTaken_ = 0;
};

}  // namespace dfs
