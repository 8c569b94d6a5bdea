#pragma once
// Reads one version of a file, or fails: others may write to it in place meanwhile.
//
// Thread: the loop's. Owner: the reader; it outlives its promises, several of which may be pending.
// Invariant: every byte returned is of the version that the file had when its inode was found.
// Renaming, removing, replacing by rename, chmod and writes with O_APPEND do not end a version. Any
// other write does, also one at the end: that may be a copy that is half done.

#include "fuse-client/paths/held.h"

namespace dfs {

inline constexpr Errno kFileChanged = Errno::AGAIN;
inline constexpr uint32_t kVersionTries = 4;  // for a reader that can still start over

bool haveSameContents(const Attr& a, const Attr& b);  // of one file at two times; false if in doubt

Task<bool> haveSameBytes(OpenFile& a, OpenFile& b, uint64_t offset, uint64_t bytes);
// Reads that range of both, which outlive the promise. What cannot be read differs.

Task<Errno> copyBytes(Vfs& vfs, OpenFile& source, uint64_t offset, uint64_t bytes, OpenFile& target,
                      uint64_t targetOffset);
// Shares blocks where it can. kFileChanged: the source is too short.

std::string versionTag(const Attr& attr);
// Hex digits and dashes, equal on all clients and across restarts. It changes with the contents,
// and where a program has set the mtime, with any other change of the inode too.

class VersionReader {
 public:
  VersionReader(Vfs& vfs, OpenFile file)
      : vfs_(vfs), file_(kj::mv(file)), verified_(*file_.inode()) {}

  Task<Outcome<kj::Array<kj::byte>>> read(uint64_t offset, uint32_t bytes);
  // Exactly so many, or kFileChanged. REQUIRES: within size(); at most kReadBytesMax.
  Task<Outcome<uint64_t>> copyTo(OpenFile& target, uint64_t offset);
  // Copies at least one byte to the same offset there, and returns how many. After kFileChanged the
  // target is of no use. REQUIRES: offset < size().
  Task<Errno> copyRange(uint64_t offset, uint64_t bytes, OpenFile& target, uint64_t targetOffset);
  // All of that range, likewise.
  uint64_t size() const { return verified_.size; }

 private:
  Task<Errno> verify();

  Vfs& vfs_;
  OpenFile file_;
  Attr verified_;
};

}  // namespace dfs
