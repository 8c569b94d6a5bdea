#pragma once
// Streams a directory tree as an archive, and reads it only as fast as the client takes it.
//
// Thread: the loop's. Owner: the response; the call outlives it.
// Invariant: nothing is left out silently. A last member, DFS-ERRORS.txt, names what could not be
// opened. Any failure after a file's header, and an unreachable cluster, cut the connection.
// So does the end of the login, before the next member. Symbolic links are stored, never followed.

#include "tools/gateway/routes/archive_writer.h"
#include "tools/gateway/routes/file_output.h"

namespace dfs::gateway {

class ArchiveOutput final : public Output {
 public:
  ArchiveOutput(Call& call, ArchiveFormat format, const TreeEntry& top,
                std::vector<TreeEntry> selection);
  // All members lie in the directory `top`. `selection` lists the entries of `top` to include; if
  // it is empty, all are included.

  kj::Promise<kj::Array<kj::byte>> next() override;

 private:
  struct Level {
    std::string path;
    HeldInode directory;
    std::vector<TreeEntry> entries;
    std::optional<DirectoryReader> reader;  // Reads the directory's further entries.
  };

  Task<kj::Array<kj::byte>> produce();
  Task<void> continueFile();
  Task<void> refill(Level& level);
  // Leaves `level` without entries if the user may no longer enter the directory.

  Task<void> continueDirectory();
  Task<void> addMember(std::string path, HeldInode inode);
  Task<void> beginFile(std::string path, HeldInode inode);
  Task<void> omitOnRefusal(std::string path, kj::Promise<void> step);
  void finish();

  Call& call_;
  ArchiveWriter writer_;
  const std::string reportName_;
  std::deque<Level> levels_;  // The innermost directory is last.
  kj::Own<FileOutput> file_;  // Null between files.
  kj::Own<Share> memory_;
  std::string report_;
  uint64_t omitted_ = 0;
  bool finished_ = false;
};

}  // namespace dfs::gateway
