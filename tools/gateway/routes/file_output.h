#pragma once
// Streams ranges of one version of a file, and reads ahead of the client as far as its Pace allows.
//
// Thread: the loop's. Owner: the response; the call outlives it. Errors: thrown as a Refusal.

#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/routes/call.h"

#include <deque>

namespace dfs::gateway {

struct Section {
  // A section of a response body: some text, then some bytes of the file.
  std::string text;
  ByteRange range;
};

class FileOutput final : public Output {
 public:
  FileOutput(Call& call, OpenFile file, std::deque<Section> sections);

  Task<void> begin();  // Waits for the first piece, while a failure can still be reported.
  kj::Promise<kj::Array<kj::byte>> next() override;

 private:
  void readAhead();
  void askNext();

  Services& services_;
  Pace pace_;
  VersionReader file_;
  std::deque<Section> left_;
  std::deque<kj::Promise<kj::Array<kj::byte>>> ahead_;
  size_t lastBytes_ = 0;
};

std::string rangeText(ByteRange range, uint64_t size);  // Returns the value for Content-Range.
Task<void> giveBody(Response& response, kj::Own<FileOutput> output);
// REQUIRES: response.length is set.

Task<void> retryIfChanged(Call& call, HeldInode inode,
                          kj::Function<kj::Promise<void>(HeldInode)> begin);
// Calls `begin`, and calls it again with fresh attributes if the file has changed, at most
// kVersionTries times in all.

}  // namespace dfs::gateway
