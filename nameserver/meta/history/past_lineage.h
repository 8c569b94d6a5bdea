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
// Its last name; or the one from which it was moved aside for a new version, and then deleted.
// REQUIRES: a name or an entry holds it.

std::vector<PastItem> laterVersions(Store& store, const PastItem& name);
// The names of what has succeeded this ended one. Bounded: of a long sequence, the first few and the
// newest.

void eachEntryOfDocument(Store& store, InodeId directory, const std::string& name,
                         kj::FunctionParam<bool(const PastItem&)> visit);
// Until `visit` returns false. An entry comes before those by which it was found, so a purge can stop
// anywhere and start again. It may come more than once.

std::optional<PastItem> lastEndedBefore(Store& store, InodeId directory, const std::string& name,
                                        uint64_t before);
std::vector<std::string> editorCopiesOf(const std::string& name);  // its backup and swap files

}  // namespace dfs::meta
