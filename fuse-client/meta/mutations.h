#pragma once
// Applies each metadata change exactly once, whatever happens to the connection.
//
// Thread: the loop's. Owner: Client.
// Invariant: a mutation keeps its request id, and is retried until it is answered or its session
// has ended, even if its caller has gone.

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
    // A lease was granted to a caller that has gone, and must be released.
  };

  Mutations(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
            DirectoryLeases& leases, WriteBehind& writeBehind, kj::TaskSet& tasks);
  KJ_DISALLOW_COPY(Mutations);
  void setListener(Listener& listener) { listener_ = listener; }
  // Call this before the first mutation.

  kj::Promise<Applied> apply(Fill fill, kj::Maybe<uint64_t> onlyEra = nullptr);
  // Some mutations are answered before they are sent (rules D). Dropping the promise does not stop
  // a command that has been sent. A command that depends on a lease must not be sent by a later
  // session: with `onlyEra`, it fails with IO in any other session generation.
  kj::Promise<Applied> applyReplayed(schema::Command::Reader command,
                                     const Precondition& precondition);
  // Applies a step of a replay, for which all other mutations wait. Fails with IO if the session
  // ends first.

  FileNotes& notes() { return notes_; }  // apply() attaches these to its commands.
  Task<void> sendNotes();  // Sends the notes that are waiting. They are dropped if that fails.

 private:
  enum class Order { AFTER_ALL, ANY };  // The order relative to the commands in the OpLog.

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
