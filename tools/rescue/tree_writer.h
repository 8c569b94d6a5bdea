#pragma once
// Writes the tree that a metadata store describes into a local directory, with contents, holes,
// links, special files, modes, owners, times and extended attributes.
//
// Thread: main's, outside the loop.
// Invariants:
//   1. What cannot be read or written is named on stderr and counted, and keeps nothing else from
//      being written. Only a full disk ends the run.
//   2. Nothing is written outside the directory: each name is made anew below an open directory,
//      and no link is followed.

#include "nameserver/meta/queries.h"
#include "tools/rescue/found_blocks.h"

#include <kj/io.h>

namespace dfs {

struct Rescued {
  uint64_t entries = 0, bytes = 0;
  uint64_t troubles = 0;
  uint64_t looseBlocks = 0;
  std::string looseIn;  // The directory that holds the loose blocks.
};

class TreeWriter {
 public:
  TreeWriter(Kv& names, FoundBlocks& blocks, const std::string& to);

  Rescued write(bool namesAreOld);
  // Blocks that may hold synced bytes of which the metadata does not know (loose blocks) become
  // files of their own.

 private:
  struct Entry {
    int directory;
    std::string name;
    std::string path;  // From the root.
  };

  void writeEntries(int directory, InodeId ino, const std::string& path);
  void writeEntry(const Entry& entry, const InodeAttr& attr);
  void writeFile(const Entry& entry, const InodeAttr& attr);
  void writeAttributes(const Entry& entry, const InodeAttr& attr);
  void writeLooseBlocks(bool namesAreOld);
  void writeBytes(int file, uint64_t offset, const std::vector<kj::byte>& bytes);
  template <typename Work> void attempt(const std::string& path, Work work);
  int must(int result);  // Returns the result of a system call, or throws if it has failed.
  void trouble(const std::string& path, const std::string& sentence);

  Kv& kv_;
  Queries names_;
  FoundBlocks& blocks_;
  uint64_t loadedAt_ = UINT64_MAX;  // The first epoch after this metadata was loaded from a backup.
  bool full_ = false;
  kj::AutoCloseFd root_;
  std::map<InodeId, std::string> linked_;
  // For each file with several names, a path at which it has been written.

  Rescued done_;
};

}  // namespace dfs
