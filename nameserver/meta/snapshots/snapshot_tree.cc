#include "nameserver/meta/snapshots/snapshot_tree.h"

#include <set>

namespace dfs::meta {

template <typename Visit> void SnapshotTree::each(RecordId from, uint64_t end, Visit visit) {
  // Until `visit` returns false.
  for (;; ++from.second) {
    from.second = nextRecord(store_, from).value_or(end);
    if (from.second >= end) return;
    auto value = recordIn(store_, id_, from);
    if (value && !visit(from.second, bytesOf(*value))) return;
  }
}

std::optional<Inode> SnapshotTree::inode(InodeId ino) {
  auto value = recordIn(store_, id_, {ino, Table::INODE});
  return value ? std::optional(Inode::decode(ino, bytesOf(*value))) : std::nullopt;
}

std::optional<Dirent> SnapshotTree::entry(InodeId directory, uint64_t cookie) {
  auto value = recordIn(store_, id_, {directory, Table::DIRENT, cookie});
  return value ? std::optional(Dirent::decode(bytesOf(*value))) : std::nullopt;
}

std::optional<Dirent> SnapshotTree::lookup(InodeId directory, Bytes name) {
  std::optional<Dirent> found;
  auto first = firstCookie(name);
  each({directory, Table::DIRENT, first}, first + kTiebreaks, [&](uint64_t, Bytes value) {
    if (auto one = Dirent::decode(value); bytesOf(one.name) == name) found = kj::mv(one);
    return !found;
  });
  return found;
}

std::vector<IndexedRow> SnapshotTree::rows(const Inode& file, uint64_t first, uint64_t count,
                                           size_t max) {
  std::vector<IndexedRow> found;
  auto blocks = file.blockCount();
  if (first >= blocks) return found;
  auto cuts = trim(file.ino);
  auto end = first + kj::min(count, blocks - first);
  each({file.ino, Table::ROW, first}, end, [&](uint64_t index, Bytes value) {
    if (auto row = RowRecord::decode(value); !cuts.dead(index, row)) found.push_back({index, row});
    return found.size() < max;
  });
  return found;
}

TrimRecord SnapshotTree::trim(InodeId file) {
  auto value = recordIn(store_, id_, {file, Table::TRIM});
  return value ? TrimRecord::decode(bytesOf(*value)) : TrimRecord();
}

bool SnapshotTree::hasXattrs(InodeId ino) {
  return recordIn(store_, id_, {ino, Table::XATTR, kCookieHead}).has_value();
}

std::vector<XattrRecord> SnapshotTree::xattrs(InodeId ino) {
  std::vector<XattrRecord> all;
  each({ino, Table::XATTR, kCookieHead + 1}, UINT64_MAX, [&all](uint64_t, Bytes value) {
    all.push_back(XattrRecord::decode(value));
    return true;
  });
  return all;
}

Acl SnapshotTree::accessAcl(InodeId ino) {
  Acl acl;
  auto first = firstCookie(bytesOf(kAccessAclName));
  each({ino, Table::XATTR, first}, first + kTiebreaks, [&acl](uint64_t, Bytes value) {
    if (auto xattr = XattrRecord::decode(value); xattr.name == kAccessAclName)
      acl = *Acl::parse(bytesOf(xattr.value));
    return acl.empty();
  });
  return acl;
}

std::vector<Inode> SnapshotTree::pathUp(InodeId directory, InodeId top) {
  auto last = findSnapshot(store_, id_).value().directory;
  std::vector<Inode> path;
  std::set<InodeId> seen;  // contains() may have guessed
  for (auto at = inode(directory); at && seen.insert(at->ino).second;
       at = inode(path.back().parent)) {
    path.push_back(*at);
    if (at->ino == top || at->ino == last) return path;
  }
  return {};
}

std::string SnapshotTree::nameOf(const Inode& directory) {
  if (!contains(directory.parent)) return "";
  for (auto& name : namesInSnapshots(store_, directory.ino, kNamesFollowedMax)) {
    if (name.directory == directory.parent && name.after < id_ && id_ <= name.upTo)
      return entry(name.directory, name.cookie).value_or(Dirent()).name;
  }
  return "";
}

}  // namespace dfs::meta
