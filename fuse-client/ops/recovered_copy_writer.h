#pragma once
// Writes a recovered copy (S8): the file's old blocks, then its journal.
//
// Thread: the loop's. Owner: Client.

#include "common/base/env.h"
#include "fuse-client/attr/attribute_setter.h"
#include "fuse-client/attr/xattrs.h"
#include "fuse-client/ops/write_calls.h"
#include "fuse-client/remote/store_reader.h"
#include "fuse-client/write/journal_replay.h"

namespace dfs {

bool canCopyPublished(const BlockMap& map);
// Returns whether a copy can include the committed blocks. If not, it has only the unsaved writes.

class RecoveredCopyWriter {
 public:
  RecoveredCopyWriter(Clock& clock, StoreReader& storage, AttributeSetter& setter, Xattrs& xattrs,
                      WriteCalls& writes);
  KJ_DISALLOW_COPY(RecoveredCopyWriter);

  Task<Errno> fill(const UnsavedFile& unsaved, Vfs::Created copy, SetAttr rights, Caller maker,
                   bool withOlder, std::string& name, bool& partial);
  // Sets the owner and mode of the empty file `copy`, fills it and syncs it. If the copy exceeds
  // the quota, it holds a list of the writes instead, and `name` is changed to say so. Without
  // `withOlder` the copy gets only the unsaved writes. Sets `partial` if older contents are
  // missing. The reference arguments must outlive the task.

  Task<Errno> fillLocal(const UnsavedFile& unsaved, DiskFile& copy, bool withOlder, bool& partial);
  // Like fill(), for a copy on this machine's disk.

 private:
  struct Target {
    FileHandle handle = 0;
    DiskFile* local = nullptr;  // If set, it is written instead of `handle`.
  };

  Task<Errno> copyPublished(const UnsavedFile& unsaved, Target to, bool& partial);
  Task<Errno> copyJournal(const UnsavedFile& unsaved, Target to);
  Task<Errno> packJournal(const UnsavedFile& unsaved, Target to);
  // Writes the journal as a list of writes, in the format that dfs-mount(8) describes.
  Task<Errno> writeSparse(Target to, uint64_t offset, kj::Array<kj::byte> data);
  Task<Errno> write(Target to, uint64_t offset, kj::Array<kj::byte> data, WriteHow how);

  Clock& clock_;
  StoreReader& storage_;
  AttributeSetter& setter_;
  Xattrs& xattrs_;
  WriteCalls& writes_;
};

}  // namespace dfs
