#pragma once
// Queues the writes and closes that have not yet been reported to the change feed (I4). They travel
// with the next command, which keeps them in order with that command.
//
// Thread: the loop's. Owner: Mutations.
// Invariant: a note stays here until a command that carried it has succeeded, or it is dropped.

#include "common/base/env.h"
#include "common/base/ids.h"

#include <rpc-schema/command.capnp.h>

#include <deque>
#include <memory>
#include <vector>

namespace dfs {

class FileNotes {
 public:
  using Kind = schema::FileNote::Kind;
  struct Note {
    InodeId ino;
    Kind kind;
    uint64_t atMs;  // In bootMs.
  };
  class Carried {
    // The notes of one command. They return to the queue unless done() is called.
   public:
    Carried(std::weak_ptr<std::deque<Note>> queue, std::vector<Note> notes)
        : queue_(kj::mv(queue)), notes_(kj::mv(notes)) {}
    ~Carried();
    KJ_DISALLOW_COPY(Carried);
    void done() { notes_.clear(); }

   private:
    std::weak_ptr<std::deque<Note>> queue_;
    std::vector<Note> notes_;
  };

  explicit FileNotes(Clock& clock) : clock_(clock) {}
  KJ_DISALLOW_COPY(FileNotes);

  void add(const Note& note);
  bool empty() const { return queue_->empty(); }
  size_t size() const { return queue_->size(); }
  bool hasCloseOf(InodeId ino) const;
  std::unique_ptr<Carried> attachTo(schema::Command::Builder command);
  // Attaches the oldest notes to the command. Returns null if it attaches none.

 private:
  Clock& clock_;
  std::shared_ptr<std::deque<Note>> queue_ = std::make_shared<std::deque<Note>>();
};

inline uint32_t ageMsOf(uint64_t atMs, uint64_t nowMs) {
  // Returns a lower bound on the age, even though both times are rounded down.
  return static_cast<uint32_t>(std::min<uint64_t>(nowMs > atMs ? nowMs - atMs - 1 : 0, UINT32_MAX));
}

}  // namespace dfs
