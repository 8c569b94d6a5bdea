#pragma once
// Copies bytes from a client into a file, with several writes in flight while the next piece
// arrives.
//
// Thread: the loop's. Owner: the route; call, input and file outlive it.
// Errors: thrown as a Refusal.

#include "tools/gateway/routes/call.h"

#include <deque>

namespace dfs::gateway {

class FileWriter {
 public:
  FileWriter(Call& call, Input& input, OpenFile& file, uint64_t offset, uint64_t endMax);
  // An input that would make the file longer than `endMax` is refused (413).

  Task<bool> step();    // Copies one piece. Returns false if the input has ended, or broke off.
  Task<void> flush();   // Resolves when all bytes before offset() are written, though not synced.
  void requireWhole();  // If the input broke off, throws the reason.
  uint64_t offset() const { return offset_; }

 private:
  Task<size_t> fill(kj::ArrayPtr<kj::byte> piece);
  Task<void> leaveUnderWay(size_t writes);

  Services& services_;
  Input& input_;
  OpenFile& file_;
  Pace pace_;
  uint64_t offset_;
  const uint64_t endMax_;
  kj::Maybe<kj::Exception> break_;
  std::deque<kj::Promise<Errno>> writes_;
};

}  // namespace dfs::gateway
