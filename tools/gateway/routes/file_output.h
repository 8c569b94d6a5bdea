#pragma once
// Ranges of one version of a file, read ahead of the client as far as its pace allows.
//
// Thread: the loop's. Owner: the response; the call outlives it. Errors: refusals.

#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/routes/call.h"

#include <deque>

namespace dfs::gateway {

struct Section {
  // Of a body: some text, then some bytes of the file.
  std::string text;
  ByteRange range;
};

class FileOutput final : public Output {
 public:
  FileOutput(Call& call, OpenFile file, std::deque<Section> sections);

  Task<void> begin();  // waits for the first piece, while a failure can still be reported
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

std::string rangeText(ByteRange range, uint64_t size);                // for Content-Range
Task<void> giveBody(Response& response, kj::Own<FileOutput> output);  // REQUIRES: its length is set

Task<void> retryIfChanged(Call& call, HeldInode inode,
                          kj::Function<kj::Promise<void>(HeldInode)> begin);
// Calls `begin`, and again with fresh attributes if the file changed; kVersionTries times at most.

}  // namespace dfs::gateway
