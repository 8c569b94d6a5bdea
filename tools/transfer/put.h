#pragma once
// Files of this machine into a cluster.
//
// Thread: the loop's. Owner: the command. Outlives the promise of all().
// Invariants:
//   1. Under its final name a file is whole: it is written under another one, and named by finishFile().
//   2. At most kPieces writes of a file and kFilesAtOnce files are under way.

#include "tools/transfer/local.h"
#include "tools/transfer/options.h"
#include "tools/transfer/progress.h"
#include "tools/transfer/put_attributes.h"
#include "tools/transfer/remote.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {

class Put {
 public:
  Put(Remote& remote, Progress& progress, TransferOptions options)
      : remote_(remote), progress_(progress), options_(options) {}
  KJ_DISALLOW_COPY(Put);

  Task<void> all(std::string local, std::string path);
  // local: a file, a directory whose contents are to be those of `path`, or "-". path: from the
  // cluster's root; a directory takes a file under its own name.
  uint64_t failed() const {
    return failed_;
  }  // of a directory: what could not be copied, and was said

 private:
  struct Entry {
    std::string path;  // from the top
    struct stat info;
    std::string target;  // of a symbolic link
    LocalXattrs xattrs;  // of a directory, with -p
  };
  struct Sending {
    LocalSource& source;
    OpenFile& file;
    std::string path;      // for a person
    uint64_t written = 0;  // up to where there is anything
    uint64_t end = 0;      // of the source
    bool stop = false;
    kj::Maybe<kj::Exception> failure = nullptr;
  };

  struct Rights {
    uint32_t permissions;  // to begin with
    uint32_t mode;         // with -p, in the end
  };

  Task<void> fileTo(std::string local, std::string path);
  Rights rightsOf(const std::string& local, const struct stat& info, const Attr& into);
  Task<void> one(Spot to, std::string path, std::string local);  // path: of `to`, for a person
  Task<void> preserveOf(LocalSource& source, InodeId ino, std::string path, uint32_t narrowedMode);
  void offerForLinks(const struct stat& source, const HeldInode& copy);
  Task<OpenFile> openPart(HeldInode directory, std::string part, uint32_t mode, std::string path);
  Task<uint64_t> alreadySent(Sending& sending, uint64_t size);
  Task<void> send(Sending& sending);
  Task<void> lane(Sending& sending);
  Task<void> pieces(Sending& sending);
  Task<void> setLike(InodeId ino, std::string path, struct stat info, uint32_t mode);
  Task<void> tree(std::string local, std::string path);
  Task<void> directoryTo(Spot to, std::string path, std::string local, const Entry& entry);
  Task<void> finishDirectory(std::string path, std::string local, const Entry& entry);
  Task<HeldInode> existingDirectory(Spot to, std::string path);
  Task<void> worker(std::string local, std::vector<Entry>& entries, size_t& next);
  Task<Spot> spotOf(const Entry& entry);
  Task<void> entryTo(std::string local, const Entry& entry);
  Task<void> linkedFileTo(Spot to, std::string local, const Entry& entry);
  std::vector<Entry> walk(const std::string& top);

  Remote& remote_;
  Progress& progress_;
  const TransferOptions options_;
  std::map<std::string, HeldInode> directories_;  // by path from the top
  struct LinkedFile {
    FifoLock turn;                  // among its names
    std::optional<HeldInode> copy;  // once one of them is there
  };
  std::map<std::pair<dev_t, ino_t>, LinkedFile> linked_;
  uint64_t failed_ = 0;
};

}  // namespace dfs
