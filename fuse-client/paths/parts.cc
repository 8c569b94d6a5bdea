#include "fuse-client/paths/parts.h"

#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/paths/recursive.h"

#include <cstdio>

namespace dfs {
namespace {

constexpr size_t kNameKept = 200;  // of a name in the name of its part
constexpr const char* kPartEnding = ".dfs-part";

Errno okIfGone(Errno err) {
  return err == Errno::NO_ENT || err == Errno::STALE ? Errno::OK : err;
}

Task<Errno> emptyAsMaker(TreeHost& host, HeldInode part, uint32_t uid) {
  // Not as root: a user can give this name to a tree that he has no right to empty. He owns all of a copy, so he needs no groups.
  Tree maker(host, {.uid = uid, .gid = UINT32_MAX});
  maker.deferLimit();
  auto entries = co_await listDirectory(maker, part);
  if (!entries.ok()) co_return entries.err();
  TreeObserver nobody;
  for (auto& entry : *entries) {
    Spot spot{part, entry.name, entry.inode};
    auto err = co_await removeTree(maker, spot, nobody, kAnyDepth);
    if (err == Errno::IO) co_return err;
  }
  co_return Errno::OK;
}

}  // namespace

std::string partName(const std::string& name, uint64_t mark) {
  char number[17];
  snprintf(number, sizeof number, "%016llx", static_cast<unsigned long long>(mark));
  return "." + name.substr(0, kNameKept) + "." + number + kPartEnding;
}

bool isPartName(std::string_view name) {
  return name.starts_with(".") && name.ends_with(kPartEnding);
}

Task<Part> beginPart(Tree& tree, Spot target) {
  auto mark = tree.host().env().random.next() >> 1;
  PartRecord record{mark, target.directory->ino, target.name, tree.caller().uid};
  if (auto* log = tree.host().partLog()) co_await log->add(kj::mv(record));
  co_return Part{{target.directory, partName(target.name, mark), std::nullopt}, mark};
}

void endPart(Tree& tree, const Part& part) {
  if (auto* log = tree.host().partLog()) tree.host().inBackground(log->remove(part.mark));
}

Task<Errno> removeAbandonedPart(Tree& root, PartRecord record) {
  auto directory = co_await hold(root.host(), root.vfs().lookup(record.directory, "."));
  if (!directory.ok()) co_return okIfGone(directory.err());
  // Renamed first, or its maker could give a half-removed tree the target's name.
  Spot part{*directory, partName(record.target, record.mark), std::nullopt};
  Spot taken{*directory, partName(record.target, ~record.mark), std::nullopt};
  auto err = co_await root.move(part, taken, /*replace=*/false);
  if (okIfGone(err) != Errno::OK && err != Errno::EXIST) co_return err;
  auto spot = co_await root.spotIn(*directory, taken.name);
  if (!spot.ok() || !spot->inode) co_return okIfGone(spot.err());
  if (spot->inode->isDirectory()) {
    err = co_await emptyAsMaker(root.host(), *spot->inode, record.uid);
    if (err == Errno::IO) co_return err;
  }
  err = co_await root.remove(*spot);
  co_return okIfGone(err);
}

}  // namespace dfs
