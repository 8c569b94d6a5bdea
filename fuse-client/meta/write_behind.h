#pragma once
// Answers a mutation locally if its outcome is certain, and queues it in the OpLog (rules D). So a
// program that builds a tree of files waits for no RPC. It keeps a supply of inode and lease
// numbers for new files (D4).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/predictor.h"

namespace dfs {

struct Applied {
  Errno err = Errno::IO;  // This is also IO if the session ended before the outcome was known.
  kj::Maybe<capnp::Response<schema::Session::ApplyResults>> response;
  // Present if the command was answered.

  uint64_t era = 0;
  bool predicted = false;  // The command is queued in the OpLog.
  bool skipped = false;
  // With IO, this says that the command's session ended before the command took effect.

  RequestId request = {};  // With IO, this is the command's request id if it was sent.
};

class WriteBehind {
 public:
  WriteBehind(Session& session, MetadataCache& cache, OpLog& oplog, DirectoryLeases& leases,
              QuotaCredits& credits, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(WriteBehind);

  void attached(bool allowed);
  // `allowed` says whether this name server permits predicted commands.

  void setRoom(bool hasRoom) { room_ = hasRoom; }
  // Sets whether the name server's disk has room, as the last renewal said.

  void sessionEnded();

  bool allowed() const { return allowed_; }
  kj::Maybe<Applied> answer(kj::Own<capnp::MallocMessageBuilder>& message);
  // If the command's outcome is known, takes the command and returns that outcome.
  uint64_t answers() const { return answers_; }

 private:
  bool mayQueue(schema::Link::Reader link);
  kj::Maybe<QuotaCharge> charge(schema::Command::Do::Reader what);
  // Returns null if a quota may refuse the command.

  void assignInode(LoggedCommand& logged, schema::Session::ApplyResults::Builder answer);
  Task<void> fetchNumbers();

  Session& session_;
  OpLog& oplog_;
  DirectoryLeases& leases_;
  QuotaCredits& credits_;
  kj::TaskSet& tasks_;
  Predictor predictor_;
  bool allowed_ = false;
  bool room_ = false;
  uint64_t answers_ = 0;

  NewInode next_;
  uint32_t numbersLeft_ = 0;
  uint32_t numbersAsked_;
  bool fetching_ = false;
};

}  // namespace dfs
