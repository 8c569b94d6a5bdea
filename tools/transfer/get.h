#pragma once
// Files of a cluster to this machine.
//
// Thread: the loop's. Owner: the command. Outlives the promise of all().
// Invariants:
//   1. Under its final name a file is whole: it is written under another one, in order, synced, renamed.
//   2. At most kPieces reads of a file and kFilesAtOnce files are under way.
//   3. All bytes of a file are of one version of it.

#include "fuse-client/paths/descent.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/transfer/local.h"
#include "tools/transfer/options.h"
#include "tools/transfer/progress.h"
#include "tools/transfer/remote.h"

#include <string>

namespace dfs {

class Get {
 public:
  Get(Remote& remote, Progress& progress, TransferOptions options)
      : remote_(remote), progress_(progress), options_(options) {}
  KJ_DISALLOW_COPY(Get);

  Task<void> all(std::string path, std::string local);
  // path: from the cluster's root; a directory's contents become those of `local`. local: a file, a
  // directory that takes the file under its own name, or "-".
  Task<void> print(HeldInode file, std::string path);  // to standard output; path: for a person
  uint64_t failed() const {
    return failed_;
  }  // of a directory: what could not be copied, and was said

 private:
  struct Receiving {
    LocalTarget& target;
    VersionReader& reader;
    std::string path;   // for a person
    uint64_t next;      // to be asked for
    uint64_t turn = 0;  // whose bytes are written next, of those that were asked for
    uint64_t asked = 0;
    Signal changed{};
    bool stop = false;
    bool outdated = false;  // the file has changed
    kj::Maybe<kj::Exception> failure = nullptr;
  };

  Task<void> one(HeldInode file, std::string path, std::string local, bool stream);
  Task<bool> oneVersion(HeldInode file, std::string path, std::string local, bool stream);
  // False: the file has changed, and nothing of it was delivered.
  Task<void> receive(Receiving& receiving);
  Task<void> lane(Receiving& receiving);
  Task<void> pieces(Receiving& receiving);
  Task<void> tree(HeldInode top, std::string path, std::string local);
  Task<void> makeDirectory(Attr like, std::string path, std::string local);
  Task<void> setLike(Attr directory, std::string path, std::string local, ResolvedPath made);
  // inner: "" or "/a/b", from the top of the tree.
  Task<Errno> measure(Descent& descent, HeldInode inode, std::string inner);
  Task<Errno> visit(Descent& descent, HeldInode inode, std::string inner);
  Task<void> entryTo(Descent& descent, HeldInode inode, std::string inner);
  Task<void> directory(Descent& descent, HeldInode inode, std::string inner);

  Remote& remote_;
  Progress& progress_;
  const TransferOptions options_;
  uint64_t failed_ = 0;
  std::string from_, to_;           // the tops of a tree
  kj::Maybe<kj::Exception> fatal_;  // what has ended the walk
};

}  // namespace dfs
