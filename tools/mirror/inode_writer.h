#pragma once
// Gives one inode of a mirror its contents and attributes. Calls need not wait for each other: they
// take effect in order, except that writes overlap.
//
// Thread: the loop's. Owner: shared by its calls. The directory outlives it.

#include "common/async/waiting.h"
#include "tools/mirror/directory.h"
#include "tools/mirror/inode_forms.h"

namespace dfs {

class InodeWriter final : public kj::Refcounted {
 public:
  InodeWriter(MirrorDirectory& directory, HeldInode inode, std::string path)
      : directory_(directory), inode_(kj::mv(inode)), path_(kj::mv(path)), size_(inode_->size) {}
  InodeWriter(MirrorDirectory& directory, OpenFile file, std::string path);

  const HeldInode& inode() const { return inode_; }
  const std::string& path() const { return path_; }  // For messages.

  // These four fail with INVAL unless the inode is a regular file:
  Task<Errno> write(uint64_t offset, kj::Array<kj::byte> data);
  Task<Errno> punch(uint64_t offset, uint64_t bytes);
  Task<Errno> cloneFrom(HeldInode inSnapshot);  // Fails with IO if the source has lost blocks.
  Task<Errno> reuse(HeldInode inSnapshot, uint64_t offset, uint64_t bytes);
  // Copies the range from `inSnapshot`, as far as that file reaches.

  Task<Errno> permit(MirroredAttributes wanted);
  // Sets only the owner, group, access bits and ACL.

  Task<Errno> finish(MirroredAttributes wanted);
  Task<Errno> markAsGap(std::optional<HeldInode> previous);
  // Gives the file the contents and attributes of `previous`, a file in a snapshot, or else no
  // contents, and sets the mark (gaps.h). Only the file's owner keeps access.

  Task<Errno> restrictTo(MirroredAttributes wanted);
  // Call it for a marked file. If the source's file has another owner by now, only root keeps
  // access.

  Task<Errno> setXattrs(XattrMap wanted);  // Does not wait for earlier calls.

 private:
  Task<Errno> open();
  Task<Errno> replaceContents(std::optional<HeldInode> inSnapshot);
  Task<Errno> setAll(MirroredAttributes wanted);
  Task<Errno> setSize(uint64_t size);
  Task<Errno> copyFrom(HeldInode inSnapshot, uint64_t offset, uint64_t end);
  Task<Errno> setOwner(Attr wanted);
  Task<Errno> set(SetAttr set);

  MirrorDirectory& directory_;
  const HeldInode inode_;
  const std::string path_;
  std::optional<OpenFile> file_;
  uint64_t size_;
  uint32_t uid_ = inode_->uid, gid_ = inode_->gid;
  FifoLock order_, opening_;
};

}  // namespace dfs
