#pragma once
// What this mount has to itself without a file being written: directories, and in them the files that nobody else has to do with. What
// becomes of names there is known without asking (D). Whoever else wants one of them gets it back.
//
// Thread: the loop's. Owner: NameClient.
// Invariants:
//   1. What is being given back counts as another's, and goes back after all that was answered while it was here.
//   2. A file that is written to has a lease of its own, in the file system above, and is not here.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/base/env.h"

#include <rpc-schema/namespace.capnp.h>

#include <map>
#include <vector>

namespace dfs {

class NameClient;

class Owned {
 public:
  Owned(Env& env, NameClient& names) : env_(env), names_(names) {}
  KJ_DISALLOW_COPY(Owned);

  class Question {
    // One whose answer may bring grants. A recall may overtake it.
   public:
    Question(Owned& owned, bool wants);
    Question(Owned& owned, InodeId directory);  // about what is in it
    ~Question() noexcept(false);
    KJ_DISALLOW_COPY(Question);
    bool wants() const { return wants_; }
    void answered(schema::Session::ApplyResults::Reader answer);
    void answered(schema::Session::LookupResults::Reader answer);
    void answered(schema::Session::ReaddirResults::Reader answer);

   private:
    void take(InodeId ino, schema::Kind kind, uint64_t sequence);

    Owned& owned_;
    const InodeId directory_;
    const bool wants_;
    const uint64_t era_;
  };

  void take(InodeId directory, uint64_t sequence);
  void keep(InodeId file, uint64_t sequence);
  // Its own lease, which nobody uses any more.
  bool recall(InodeId ino, uint64_t sequence);  // false: it is none of these
  kj::Promise<void> handOver(InodeId file);
  // It is not here any more, and a lease on it may be asked for.
  void removed(InodeId ino);
  // And the name server was told that nobody uses it here.
  void sessionEnded();

  kj::Maybe<bool> holds(InodeId ino);  // null: it is none of these
  kj::Maybe<kj::Promise<void>> learn(schema::Command::Reader command);
  // Null if there is nothing to be learned from a listing of its directory by which the command could be answered here.
  struct Lease {
    InodeId ino;
    uint64_t sequence;
  };
  std::vector<Lease> all() const;

 private:
  struct One {
    uint64_t sequence = 0;
    uint64_t usedMs = 0;
    bool leaving = false;
    InodeId in;  // a file's directory, with which it goes back
    // Of a directory:
    std::vector<InodeId> files;
    uint64_t listedTo = 0;  // the cookie up to which it was asked what is there
    bool listed = false;    // to the end
    bool listing = false;
  };

  bool hasRoom() const;
  void put(InodeId ino, uint64_t sequence, InodeId in);
  One* find(InodeId ino);
  void leave(InodeId ino, std::vector<Lease>& leaving);
  Task<void> giveBack(std::vector<Lease> leaving);
  Task<void> list(InodeId directory);
  Task<void> tidy();

  Env& env_;
  NameClient& names_;
  std::map<InodeId, One> all_;
  uint32_t questions_ = 0;
  std::map<InodeId, uint64_t> refused_;  // recalls during questions, of what is not here
  Signal moved_;
  bool tidying_ = false;
};

}  // namespace dfs
