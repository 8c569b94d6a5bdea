#include "fuse-client/paths/snapshot_diff.h"

#include "fuse-client/paths/tree.h"
#include "fuse-client/paths/version_reader.h"

#include <fcntl.h>

namespace dfs {
namespace {

std::string joinedPath(const std::string& head, const std::string& tail) {
  return head.empty() || tail.empty() ? head + tail : head + "/" + tail;
}

class PathChangeLister {
 public:
  PathChangeLister(TreeHost& host, const DiffScope& scope, PathChangeVisitor& visit)
      : root_(host, Caller()),
        snapshots_(host.vfs().snapshots()),
        scope_(scope),
        reader_(host.vfs(), scope, DiffReader::Walks::BOTH),
        visit_(visit) {}

  Task<Errno> run() {
    for (;;) {
      auto item = co_await reader_.next();
      if (!item.ok() || !*item) co_return item.err();
      auto& entry = **item;
      auto listing = entry.kind == DiffEntry::Kind::CHANGED ? listInode(entry) : listName(entry);
      auto err = co_await kj::mv(listing);
      if (err != Errno::OK) co_return err;
    }
  }

 private:
  Task<Errno> list(PathChange change, DiffSide side, DiffName name) {
    change.attr = name.attr;
    auto path = co_await reader_.pathOf(side, kj::mv(name));
    if (!path.ok()) co_return path.err();
    change.path = kj::mv(*path);
    co_await visit_(kj::mv(change));
    co_return Errno::OK;
  }

  Task<Errno> listName(DiffEntry entry) {
    PathChange change{PathChange::Kind::REMOVED, ""};
    if (entry.kind == DiffEntry::Kind::REMOVED) {
      if (entry.renamed) co_return Errno::OK;
      co_return co_await list(kj::mv(change), DiffSide::FROM, *entry.from);
    }
    change.kind = entry.renamed ? PathChange::Kind::RENAMED : PathChange::Kind::CREATED;
    if (entry.renamed) {
      auto old = co_await reader_.pathOf(DiffSide::FROM, *entry.from);
      if (!old.ok()) co_return old.err();
      change.oldPath = kj::mv(*old);
    }
    co_return co_await list(kj::mv(change), DiffSide::TO, *entry.to);
  }

  Task<Outcome<OpenFile>> open(uint64_t snapshot, DiffName name) {
    auto finding = snapshots_.lookupIn(snapshot, name.directory, name.name);
    auto file = co_await hold(root_.host(), kj::mv(finding));
    if (!file.ok()) co_return file.err();
    co_return co_await root_.open(*file, O_RDONLY);
  }

  Task<bool> hasOnlyMovedBlocks(DiffEntry entry) {
    // A conversion to another policy gives a file new blocks, and leaves its times (J7).
    auto &from = entry.from->attr, &to = entry.to->attr;
    if (from.size != to.size || from.mtime != to.mtime) co_return false;
    auto before = co_await open(scope_.from, *entry.from);
    auto after = co_await open(scope_.to, *entry.to);
    if (!before.ok() || !after.ok()) co_return false;
    DiffScope asRoot{scope_.directory, scope_.from, scope_.to, Caller()};
    for (std::optional cursor = DiffCursor(); cursor;) {
      auto page = co_await snapshots_.diff(asRoot, DiffPart::BLOCKS, to.ino, *cursor);
      if (!page.ok()) co_return false;
      for (auto index : page->blocks) {
        bool same = co_await haveSameBytes(*before, *after, index * to.blockBytes, to.blockBytes);
        if (!same) co_return false;
      }
      cursor = page->next;
    }
    co_return true;
  }

  Task<Errno> listInode(DiffEntry entry) {
    if (entry.contents) {
      bool isSame = co_await hasOnlyMovedBlocks(entry);
      entry.contents = !isSame;
    }
    if (!entry.contents && !entry.attributes) co_return Errno::OK;
    PathChange change{PathChange::Kind::CHANGED, "", "", {}, entry.contents, entry.attributes};
    auto& attr = entry.to->attr;
    if (attr.kind == schema::Kind::DIRECTORY || (attr.nlink == 1 && entry.from->attr.nlink == 1))
      co_return co_await list(change, DiffSide::TO, *entry.to);
    for (std::optional cursor = DiffCursor(); cursor;) {
      auto page = co_await snapshots_.diff(scope_, DiffPart::NAMES, attr.ino, *cursor);
      if (!page.ok()) co_return page.err();
      for (auto& name : page->entries) {
        auto err = co_await list(change, DiffSide::TO, *name.to);
        if (err != Errno::OK) co_return err;
      }
      cursor = page->next;
    }
    co_return Errno::OK;
  }

  Tree root_;
  Snapshots& snapshots_;
  const DiffScope& scope_;
  DiffReader reader_;
  PathChangeVisitor& visit_;
};

}  // namespace

DiffReader::DiffReader(Vfs& vfs, DiffScope scope, Walks walks)
    : snapshots_(vfs.snapshots()), scope_(kj::mv(scope)), walks_(walks) {
  levels_.push_back({DiffPart::CHANGES, InodeId()});
}

Task<Outcome<std::optional<DiffEntry>>> DiffReader::next() {
  while (!levels_.empty() && levels_.back().entries.empty()) {
    auto& level = levels_.back();
    if (!level.cursor) {
      levels_.pop_back();
      continue;
    }
    auto page = co_await snapshots_.diff(scope_, level.part, level.directory, *level.cursor);
    if (!page.ok()) co_return page.err();
    for (auto& entry : page->entries) level.entries.push_back(kj::mv(entry));
    level.cursor = page->next;
  }
  if (levels_.empty()) co_return std::optional<DiffEntry>();
  auto entry = kj::mv(levels_.back().entries.front());
  levels_.back().entries.pop_front();
  if (entry.walkFrom && (walks_ == Walks::FROM || walks_ == Walks::BOTH))
    levels_.push_back({DiffPart::ENTRIES_FROM, entry.from->attr.ino});
  if (entry.walkTo && (walks_ == Walks::TO || walks_ == Walks::BOTH))
    levels_.push_back({DiffPart::ENTRIES_TO, entry.to->attr.ino});
  co_return std::optional(kj::mv(entry));
}

Task<Outcome<std::string>> DiffReader::pathOf(DiffSide side, DiffName name) {
  auto path = joinedPath(name.path.tail, name.name);
  auto part = side == DiffSide::FROM ? DiffPart::PATH_FROM : DiffPart::PATH_TO;
  for (auto above = name.path.above; above;) {
    auto page = co_await snapshots_.diff(scope_, part, above, DiffCursor());
    if (!page.ok()) co_return page.err();
    path = joinedPath(page->path.tail, path);
    above = page->path.above;
  }
  co_return kj::mv(path);
}

Task<Errno> listPathChanges(TreeHost& host, DiffScope scope, PathChangeVisitor visit) {
  PathChangeLister lister(host, scope, visit);
  co_return co_await lister.run();
}

}  // namespace dfs
