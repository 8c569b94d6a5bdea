#pragma once
// Encodes an uncompressed ZIP or tar archive in pieces. The only user of libarchive.
//
// Thread: any single one. Owner: the response, which may drop the writer in the middle of a member.
// Errors: exceptions.
// Names are stored byte for byte. ZIP marks those that are UTF-8, and uses ZIP64 where needed.

#include "fuse-client/vfs/vfs.h"

#include <memory>

struct archive;

namespace dfs::gateway {

enum class ArchiveFormat { ZIP, TAR };

class ArchiveWriter {
 public:
  explicit ArchiveWriter(ArchiveFormat format);
  ~ArchiveWriter() { abandoned_ = true; }
  KJ_DISALLOW_COPY(ArchiveWriter);

  void begin(const std::string& path, const Attr& attr, const std::string& linkTarget = "");
  // Begins a member: a directory, a symbolic link, or a file whose attr.size bytes follow.

  void write(kj::ArrayPtr<const kj::byte> bytes);
  void finish();

  size_t pendingBytes() const { return pending_.size(); }
  kj::Array<kj::byte> take();  // Returns the output since the last call.
  size_t indexBytes() const { return indexBytes_; }
  // Returns the memory that ZIP's central directory takes.

 private:
  void check(ssize_t result);

  const ArchiveFormat format_;
  std::string pending_;
  size_t indexBytes_ = 0;
  bool abandoned_ = false;
  std::unique_ptr<archive, int (*)(archive*)> archive_;
};

}  // namespace dfs::gateway
