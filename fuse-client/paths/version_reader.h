#pragma once
// Reads one version of a file, and fails if others write to the file in place meanwhile.
//
// Thread: the loop's. Owner: the caller. The reader outlives its promises, several of which may be
// pending.
// Invariant: every byte returned is of the version that the file had when its inode was found.
// Renaming, removing, replacing by rename, chmod and writes with O_APPEND do not end a version. Any
// other write does, even at the end of the file, since it may belong to a copy that is half done.

#include "fuse-client/paths/held.h"

namespace dfs {

inline constexpr Errno kFileChanged = Errno::AGAIN;
inline constexpr uint32_t kVersionTries = 4;  // For a reader that can still start over.

bool haveSameContents(const Attr& a, const Attr& b);
// Compares the attributes of one file at two times. Returns false in doubt.

Task<bool> haveSameBytes(OpenFile& a, OpenFile& b, uint64_t offset, uint64_t bytes);
// Compares that range of both files, which must outlive the promise. Returns false if a read fails.

Task<Errno> copyBytes(Vfs& vfs, OpenFile& source, uint64_t offset, uint64_t bytes, OpenFile& target,
                      uint64_t targetOffset);
// Shares blocks where it can. Fails with kFileChanged if the source is too short.

std::string versionTag(const Attr& attr);
// Returns a tag of hex digits and dashes that is equal on all clients and across restarts. It
// changes with the contents and, if a program has set the mtime, with any other change of the inode
// too.

class VersionReader {
 public:
  VersionReader(Vfs& vfs, OpenFile file)
      : vfs_(vfs), file_(kj::mv(file)), verified_(*file_.inode()) {}

  Task<Outcome<kj::Array<kj::byte>>> read(uint64_t offset, uint32_t bytes);
  // Returns exactly `bytes` bytes, or fails with kFileChanged. REQUIRES: the range lies within
  // size(), and is at most kReadBytesMax long.
  Task<Outcome<uint64_t>> copyTo(OpenFile& target, uint64_t offset);
  // Copies at least one byte to the same offset in `target`, and returns the number copied. After
  // kFileChanged the target is unusable. REQUIRES: offset < size().
  Task<Errno> copyRange(uint64_t offset, uint64_t bytes, OpenFile& target, uint64_t targetOffset);
  // Like copyTo(), but copies the whole range.
  uint64_t size() const { return verified_.size; }

 private:
  Task<Errno> verify();

  Vfs& vfs_;
  OpenFile file_;
  Attr verified_;
};

}  // namespace dfs
