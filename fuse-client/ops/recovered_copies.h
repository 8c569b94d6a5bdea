#pragma once
// Saves a file as this mount had written it under another name, when its writes cannot be committed (S8).
//
// Thread: the loop's. Owner: Client.
// Invariants:
//   1. The copy has no name until it is complete and has its final owner and mode.
//   2. It belongs to the original's owner. Others get access only while the original is still in the same place, without an ACL, and
//      only what they had both when it was written and now.
//   3. Where the cluster refuses that, as under root squash, it is private to the one user who has made the writes. It then has the
//      older contents only if every user could read them.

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
  // Beside the original, else in recovered-UID at the mount's root, else on this machine's disk; logs where.
  Task<void> keepLocally(const UnsavedFile& unsaved);  // without a call to any server
                                                       // `unsaved` outlives these tasks.

 private:
  struct Recipient {
    SetAttr beside, elsewhere;  // The copy's owner and mode in the original's directory, or not.
    bool getsOlder = true;      // The copy may have the file's older contents.
  };
  static std::vector<Recipient> recipientsOf(const UnsavedFile& unsaved, kj::Maybe<Attr> original,
                                             bool samePlace);
  // They are in the order of preference. `original` is the file as it is now.

  // These return the copy's path.
  Task<Outcome<std::string>> save(const UnsavedFile& unsaved, Recipient recipient);
  Task<Outcome<std::string>> saveIn(const UnsavedFile& unsaved, InodeId directory, SetAttr rights,
                                    bool withOlder);
  Task<Outcome<std::string>> saveLocally(const UnsavedFile& unsaved, uint32_t uid, bool withOlder);
  void logResult(const std::string& path, Outcome<std::string> saved) const;
  Task<Outcome<InodeId>> fallbackDirectory(InodeId file, SetAttr rights);  // counts a lookup

  Session& session_;
  MetadataClient& metadata_;
  InodeRefs& refs_;
  OpenFiles& openFiles_;
  Lookups& lookups_;
  FileCreator& creator_;
  Namespace& namespace_;
  RecoveredCopyWriter& copyWriter_;
  LocalCopies* const local_;  // may be null

  FifoLock copying_;      // one at a time
  bool partial_ = false;  // of that one: some older contents are missing and read as zeros
};

}  // namespace dfs
