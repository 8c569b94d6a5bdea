#pragma once
// The daemon's side of the registry: registers, follows the view, beats, and registers again when
// the name server or the connection says so.
//
// Thread: the loop's. Owner: Server. Invariants:
//   1. A view is installed only if it was asked for after this incarnation was registered (C4).
//   2. The right to serve is counted from when the answered beat was sent (C4).
//   3. After the right has lapsed nothing extends it but a new registration and a view that was
//      asked for after it (C3).
//   4. viewSettled is told only when no update of a session that is dead in that view is uncommitted
//      here, what sessions wrote before is synced, and recovery is over (C3).
//   5. No view of a format below kServedFormatMin is installed. After one, the store neither beats
//      nor registers until the leader shows a later format.

#include "common/async/background_tasks.h"
#include "common/async/retry.h"
#include "common/cluster/leader_link.h"
#include "storaged/block/block_store.h"
#include "storaged/cold/cold_data.h"
#include "storaged/replica/write_pipeline.h"
#include "storaged/service/last_moment.h"
#include "storaged/service/security_files.h"
#include "storaged/service/starts.h"

#include <rpc-schema/cluster.capnp.h>

#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace dfs {

struct Announcement {
  StoreIdentity identity;
  StoreStart start;
  std::string name;
  std::string host;
  std::string zone;
  StorageClass storageClass = StorageClass::ANY;
  std::string http;
  std::vector<std::string> addresses;  // best first
  std::function<std::vector<std::string>()> currentAddresses;  // none: they never change
  std::vector<std::string> nameservers;
  std::function<uint32_t()> sharers;  // how many stores lie on this disk; none: this one alone
  uint64_t diskId = 0;                // diskIdOf()
  std::function<void(schema::Registration::Report::Builder)> report;  // all but what is held
};

class Heartbeat final {
 public:
  using Adopt = kj::Function<kj::Promise<void>(Uuid cluster)>;
  // Makes a first registration's cluster durable in the store's identity.

  Heartbeat(Env& env, Announcement announcement, ViewKeeper& keeper, BlockStore& store,
            WritePipeline& pipeline, ColdData& cold, BadBlocks& bad, SecurityFiles& security,
            schema::NodeControl::Client control, Adopt adopt);
  KJ_DISALLOW_COPY(Heartbeat);

  void storeBroke(std::string why);
  // No right from now on; beats go on and say why.
  kj::Promise<void> failed() { return kj::mv(failed_.promise); }
  // Once. Throws if the name server says that this store belongs to another cluster.
  kj::Promise<void> refused() { return kj::mv(refused_.promise); }
  // Once. Throws if the name server says that what this daemon announces cannot be.
  bool registered() const { return registered_; }
  kj::Maybe<schema::Registry::Client> registry() { return registry_; }  // may be disconnected
  Task<Outcome<BlockFates>> askFates(std::vector<BlockId> blocks);  // as Registry.blockFates; AGAIN
  uint64_t settledView() const { return settled_; }
  const std::string& lastError() const { return lastError_; }

 private:
  Task<void> run();
  Task<void> linkToLeader();
  Task<bool> registerAnew();
  Task<void> beats();
  Task<bool> beat();
  Task<void> follow();
  bool acceptFormat(uint32_t metadataFormat);  // If it returns false, lastError() says why.
  Task<bool> fetchView(uint64_t known);
  Task<void> settle();
  Task<void> remember();
  void fill(schema::Space::Builder b);
  void fill(schema::Registration::Report::Builder b);
  void trouble(kj::StringPtr what, const kj::Exception& e);
  void giveUp(kj::Exception&& e);  // breaks failed()

  Env& env_;
  Announcement announcement_;
  uint32_t sharers_ = 1;
  uint64_t sharersAtMs_ = 0;  // when they were counted
  ViewKeeper& keeper_;
  BlockStore& store_;
  WritePipeline& pipeline_;
  ColdData& cold_;
  BadBlocks& bad_;
  SecurityFiles& security_;
  schema::NodeControl::Client control_;
  Adopt adopt_;
  kj::Own<LeaderLink> leader_;  // once the members that it remembers have been read
  Backoff backoff_;
  kj::PromiseFulfillerPair<void> failed_ = kj::newPromiseAndFulfiller<void>();
  kj::PromiseFulfillerPair<void> refused_ = kj::newPromiseAndFulfiller<void>();

  kj::Maybe<schema::Registry::Client> registry_;
  kj::Maybe<schema::Registration::Client> registration_;
  bool registered_ = false;
  bool isClone_ = false;
  bool awaitsUpgrade_ = false;  // The last view had a format below kServedFormatMin.
  bool hadRight_ = false;
  uint64_t sequence_ = 0;
  uint64_t badTold_ = 0;  // the change of `bad_` up to which this registration has heard
  uint64_t reportAtMs_ = 0;
  std::optional<ChainBytes> heldTold_;  // to this registration
  FragmentBytes fragmentsTold_;         // with that
  std::optional<StripeReports> stripesTold_;
  uint64_t settled_ = 0;
  Moment heard_;  // the last that a name server has told (N6)
  std::string broken_;
  std::string lastError_;
  kj::Promise<void> savingMembers_ = nullptr;
  BackgroundTasks tasks_;
};

}  // namespace dfs
