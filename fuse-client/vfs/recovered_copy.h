#pragma once
// Saves a file as this mount had written it under another name, when its writes cannot be committed (S8).
//
// Thread: the loop's. Owner: the recovery of that file. All that it is given outlives it.
// Invariants:
//   1. The copy has no name until it is complete and has its final owner and mode.
//   2. It belongs to the original's owner. Others get access only while the original is still in the same place, without an ACL, and
//      only what they had both when it was written and now.

#include "fuse-client/vfs/contents.h"
#include "fuse-client/vfs/inode_map.h"

namespace dfs {

struct UnsavedFile {
  // A file as it was when its session ended.
  InodeId ino;
  Contents contents;
  WorkOrigin origin;
  InodeMap::Name name;  // the last one known here; may be empty
  uint32_t mode, uid, gid;
  bool mayHaveAcl;

  bool isUnmodified(const Contents& now, schema::Session::Writer writer) const;
  // By others. Size and mtime decide where the name server does not remember who wrote last.
};

class RecoveredCopy {
 public:
  RecoveredCopy(Vfs& vfs, NameClient& names, StorageClient& storage, const UnsavedFile& file)
      : vfs_(vfs), names_(names), storage_(storage), file_(file) {}

  Task<Outcome<std::string>> save(kj::Maybe<Attr> original, bool samePlace);
  // The copy's path: beside the original, or in recovered-UID at the mount's root if that directory is gone. `original`: as it is now.
  bool partial() const { return partial_; }
  // Some of the older contents are missing and read as zeros.

 private:
  Task<Outcome<std::string>> saveIn(InodeId directory, SetAttr rights);
  Task<Outcome<InodeId>> fallbackDirectory(SetAttr rights);  // counts a lookup
  Task<Errno> copyPublished(FileHandle to);
  Task<Errno> copyJournal(FileHandle to);
  Task<Errno> write(FileHandle to, uint64_t offset, kj::Array<kj::byte> data);

  Vfs& vfs_;
  NameClient& names_;
  StorageClient& storage_;
  const UnsavedFile& file_;
  bool partial_ = false;
};

}  // namespace dfs
