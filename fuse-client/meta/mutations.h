#pragma once
// Metadata changes: applies each exactly once, whatever happens to the connection.
//
// Thread: the loop's. Owner: Client.
// Invariant: a mutation keeps its request id, and is retried until it is answered or its session has ended, even if its caller has gone.

#include "fuse-client/meta/command_sender.h"
#include "fuse-client/meta/file_notes.h"
#include "fuse-client/meta/write_behind.h"

namespace dfs {

class Mutations {
 public:
  using Fill = kj::Function<void(schema::Command::Builder)>;
  class Listener {
   public:
    virtual void grantAbandoned(InodeId file, uint64_t sequence) = 0;
    // A lease was granted to a caller who has gone, and must be released.
  };

  Mutations(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
            DirectoryLeases& leases, WriteBehind& writeBehind, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Mutations);
  void setListener(Listener& listener) { listener_ = listener; }  // before the first mutation

  kj::Promise<Applied> apply(Fill fill, kj::Maybe<uint64_t> onlyEra = nullptr);
  // Dropping the promise does not stop what has been sent. onlyEra: what depends on a lease must not be sent by a later session (IO).
  // Some are answered before they are sent (D).
  kj::Promise<Applied> applyReplayed(schema::Command::Reader command,
                                     const Precondition& precondition);
  // The same for a step of a replay, which all other mutations wait for. IO if the session ends first.

  FileNotes& notes() { return notes_; }  // apply() takes them along
  Task<void> sendNotes();                // those that wait now. They are dropped if that fails

 private:
  enum class Order { AFTER_ALL, ANY };  // relative to the OpLog

  kj::Promise<Applied> start(kj::Own<capnp::MallocMessageBuilder> message,
                             kj::Maybe<uint64_t> onlyEra);
  kj::Maybe<kj::Promise<Applied>> answerLocally(kj::Own<capnp::MallocMessageBuilder>& message);
  kj::Promise<Applied> sendAfterAccesses(kj::Own<capnp::MallocMessageBuilder> message,
                                         kj::Maybe<uint64_t> onlyEra);
  kj::Promise<Applied> send(kj::Own<capnp::MallocMessageBuilder> message,
                            kj::Maybe<uint64_t> onlyEra, Order order = Order::AFTER_ALL);
  Task<void> mutate(kj::Own<capnp::MallocMessageBuilder> message,
                    kj::Own<MetadataCache::Change> change, kj::Maybe<uint64_t> onlyEra, Order order,
                    kj::Own<kj::PromiseFulfiller<Applied>> fulfiller);
  void takeGrant(schema::Session::ApplyResults::Reader answer, bool isWanted);

  Session& session_;
  KernelTimeouts& directoryTimeouts_;
  MetadataCache& cache_;
  OpLog& oplog_;
  DirectoryLeases& leases_;
  WriteBehind& writeBehind_;
  kj::Maybe<Listener&> listener_;
  kj::TaskSet& tasks_;
  CommandSender sender_{session_, oplog_};
  FileNotes notes_{session_.clock()};
};

}  // namespace dfs
