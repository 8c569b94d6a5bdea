#pragma once
// The name server as a process: makes, joins or opens its data directory, listens, and replaces that data by a snapshot, for a recovery, or
// because it is damaged.
//
// Thread: the loop's. Owner: main(), or a simulated world. Dropping it is a kill.
// Invariants:
//   1. A cluster comes into being only with options.create, in a directory that has none (N1).
//   2. The data on disk is replaced only while no Member has it open.

#include "nameserver/door.h"
#include "nameserver/group/refill.h"

namespace dfs {

class NameServer {
 public:
  NameServer(Env& env, NameServerOptions options);
  ~NameServer() noexcept(false);
  KJ_DISALLOW_COPY(NameServer);

  kj::Promise<void> start();
  // Resolves when it listens: a group of one when it serves, a new member when it has the metadata, a damaged one at once. Throws
  // with a sentence if it cannot start.
  kj::Promise<void> failed();
  // Throws, or resolves, when the process must end. REQUIRES: start() has resolved.
  kj::Promise<void> stop();
  // A clean end.

  bool ready();  // as Member::ready()
  std::string statusJson();
  std::string metrics();
  kj::Promise<std::string> statusInSteps();  // as in Admin; this outlives the promises
  kj::Promise<std::string> metricsInSteps();
  std::vector<std::string> addresses();
  // On which it listens, with the ports that were chosen, as others call them.
  Member* member() { return started_ ? member_.get() : nullptr; }

 private:
  Task<void> open();
  Task<void> openDirectory();
  Task<void> openMember(bool create);
  Task<void> listen();
  Task<void> run();
  Task<void> serve();
  Task<void> closeForRefill(kj::Exception failure);
  Task<void> prepareRefill(Damage damage);
  Task<GroupAnswer> recover();
  Task<void> becomeGroupOfOne();
  MemberInfo describeSelf();

  Env& env_;
  NameServerOptions options_;
  kj::Own<Member> member_;
  bool started_ = false;  // member_
  kj::Own<Refill> refill_;  // in place of it, while its data is damaged
  Signal recoveryWanted_;
  Signal memberOpened_;
  kj::Own<Doors> doors_;
  kj::Vector<kj::Own<RpcServer>> listeners_;
  kj::PromiseFulfillerPair<void> failure_ = kj::newPromiseAndFulfiller<void>();
  kj::ForkedPromise<void> failed_ = failure_.promise.fork();
  kj::Promise<void> run_ = kj::READY_NOW;
};

}  // namespace dfs
