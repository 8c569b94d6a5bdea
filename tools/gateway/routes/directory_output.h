#pragma once
// A response body with some text for each entry of a directory, generated as the client reads it.
// The gateway's own names and the temporary files of unfinished uploads are left out.
//
// Thread: the loop's. Owner: the response. Errors: thrown as a Refusal.

#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

class DirectoryOutput : public Output {
 public:
  DirectoryOutput(Call& call, HeldInode directory)
      : call_(call),
        directory_(*directory),
        reader_(call.tree, kj::mv(directory), DirectoryReader::Entries::WITH_SNAPSHOTS) {}

  static Task<Response> answer(Response head, kj::Own<DirectoryOutput> rest);
  // Returns `head` with a body of its own text followed by `rest`. A short listing is sent whole,
  // with its length.

  kj::Promise<kj::Array<kj::byte>> next() final;

 protected:
  virtual Task<std::string> entry(TreeEntry& one) = 0;
  virtual std::string foot() = 0;

  Call& call_;

 private:
  Task<void> fill();

  const Attr directory_;
  DirectoryReader reader_;
  std::vector<TreeEntry> unwritten_;
  std::string text_;
  bool ended_ = false;
};

}  // namespace dfs::gateway
