#pragma once
// Answers a mutation locally where its outcome is certain, and queues it in the OpLog (D): a program that builds a tree of files waits for
// no RPC. Keeps a supply of inode and lease numbers for new files (D4).
//
// Thread: the loop's. Owner: Client.

#include "fuse-client/meta/directory_leases.h"
#include "fuse-client/meta/predictor.h"

namespace dfs {

struct Applied {
  Errno err = Errno::IO;  // IO also when the session ended before the outcome was known
  kj::Maybe<capnp::Response<schema::Session::ApplyResults>> response;  // there if it was answered
  uint64_t era = 0;
  bool predicted = false;  // the command is in the OpLog
  bool skipped = false;    // with IO: the session that it was bound to ended before it took effect
  RequestId request = {};  // with IO, if it was sent
};

class WriteBehind {
 public:
  WriteBehind(Session& session, MetadataCache& cache, OpLog& oplog, DirectoryLeases& leases,
              QuotaCredits& credits, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(WriteBehind);

  void attached(bool allowed);                     // by this name server
  void setRoom(bool hasRoom) { room_ = hasRoom; }  // on its disk, as the last renewal said
  void sessionEnded();

  bool allowed() const { return allowed_; }
  kj::Maybe<Applied> answer(kj::Own<capnp::MallocMessageBuilder>& message);
  // Takes the command if its outcome is known.
  uint64_t answers() const { return answers_; }

 private:
  bool mayQueue(schema::Link::Reader link);
  kj::Maybe<QuotaCharge> charge(schema::Command::Do::Reader what);  // null: a quota may refuse it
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
