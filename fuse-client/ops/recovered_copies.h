#pragma once
// When a file's writes cannot be committed, saves the file under another name, as this mount had
// written it (S8).
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. The copy has no name until it is complete and has its final owner and mode.
//   2. The copy belongs to the original's owner. Others get access only if the original is still in
//      the same place and has no ACL, and they get only the rights that they had both at the time
//      of the writes and at the time of the copy.
//   3. If the cluster refuses such a copy, as under root squash, the copy is private to the one
//      user who made the writes. It then includes the older contents only if every user could read
//      them.

#include "fuse-client/meta/metadata_client.h"
#include "fuse-client/ops/file_creator.h"
#include "fuse-client/ops/inode_refs.h"
#include "fuse-client/ops/lookups.h"
#include "fuse-client/ops/namespace.h"
#include "fuse-client/ops/open_files.h"
#include "fuse-client/ops/recovered_copy_writer.h"
#include "fuse-client/remote/last_use.h"
#include "fuse-client/remote/session.h"
#include "fuse-client/vfs/local_copies.h"
#include "fuse-client/write/journal_replay.h"

namespace dfs {

class RecoveredCopies {
 public:
  RecoveredCopies(Session& session, MetadataClient& metadata, InodeRefs& refs, OpenFiles& openFiles,
                  Lookups& lookups, FileCreator& creator, Namespace& names,
                  RecoveredCopyWriter& copyWriter, LocalCopies* local);
  KJ_DISALLOW_COPY(RecoveredCopies);

  Task<void> keep(const UnsavedFile& unsaved);
  // Saves the copy beside the original, or else in recovered-UID at the mount's root, or else on
  // this machine's disk, and logs its path. `unsaved` must outlive the task.
  Task<void> keepLocally(const UnsavedFile& unsaved);
  // Saves the copy on this machine's disk, without calling any server. `unsaved` must outlive the
  // task.

 private:
  struct Recipient {
    SetAttr beside, elsewhere;
    // The copy's owner and mode if it is saved in the original's directory, and if it is not.

    bool getsOlder = true;  // The copy may have the file's older contents.
  };
  static std::vector<Recipient> recipientsOf(const UnsavedFile& unsaved, kj::Maybe<Attr> original,
                                             bool samePlace);
  // Returns the possible owners of the copy, in order of preference. `original` has the file's
  // current attributes.

  // These return the copy's path.
  Task<Outcome<std::string>> save(const UnsavedFile& unsaved, Recipient recipient);
  Task<Outcome<std::string>> saveIn(const UnsavedFile& unsaved, InodeId directory, SetAttr rights,
                                    bool withOlder);
  Task<Outcome<std::string>> saveLocally(const UnsavedFile& unsaved, uint32_t uid, bool withOlder);
  void logResult(const std::string& path, Outcome<std::string> saved) const;
  Task<Outcome<InodeId>> fallbackDirectory(InodeId file, SetAttr rights);
  // Finds or creates recovered-UID. The caller must forget one lookup of the result.

  Session& session_;
  MetadataClient& metadata_;
  InodeRefs& refs_;
  OpenFiles& openFiles_;
  Lookups& lookups_;
  FileCreator& creator_;
  Namespace& namespace_;
  RecoveredCopyWriter& copyWriter_;
  LocalCopies* const local_;  // May be null.

  FifoLock copying_;      // Admits one copy at a time.
  bool partial_ = false;  // The current copy lacks some older contents, which read as zeros.
};

}  // namespace dfs
