#pragma once
// Which inodes are versions of one document (P5).
//
// Most editors make a new inode at each save, and may move the old one aside or copy it first. So a
// document is the sequence of inodes that had its name, followed across renames, together with the
// deleted backup and swap files that are named after it.
//
// Thread: the loop's. Functions of the store alone.

#include "nameserver/meta/history/past.h"

namespace dfs::meta {

PastItem documentName(Store& store, InodeId ino);
// Returns the inode's last name. If the inode was moved aside for a new version and then deleted,
// returns the name from which it was moved. REQUIRES: a name or an entry references the inode.

std::vector<PastItem> laterVersions(Store& store, const PastItem& name);
// Returns the names of the inodes that have succeeded the ended name `name`. The result is bounded,
// so of a long sequence it has only the first few and the newest.

void eachEntryOfDocument(Store& store, InodeId directory, const std::string& name,
                         kj::FunctionParam<bool(const PastItem&)> visit);
// Visits the document's entries until `visit` returns false. An entry comes before the entries
// through which it was found, so a purge can stop anywhere and start again. An entry may be visited
// more than once.

std::optional<PastItem> lastEndedBefore(Store& store, InodeId directory, const std::string& name,
                                        uint64_t before);
std::vector<std::string> editorCopiesOf(const std::string& name);
// Returns the names that editors give to backup and swap files of that file.

}  // namespace dfs::meta
