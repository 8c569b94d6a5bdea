#pragma once
// A body with something for each entry of a directory, made as the client takes it. The gateway's
// own names and the parts of unfinished files are left out.
//
// Thread: the loop's. Owner: the response. Errors: refusals.

#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

class DirectoryOutput : public Output {
 public:
  DirectoryOutput(Call& call, HeldInode directory)
      : call_(call),
        directory_(*directory),
        reader_(call.tree, kj::mv(directory), DirectoryReader::Entries::WITH_SNAPSHOTS) {}

  static Task<Response> answer(Response head, kj::Own<DirectoryOutput> rest);
  // The head's text comes first. A short listing is sent whole, with its length.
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
