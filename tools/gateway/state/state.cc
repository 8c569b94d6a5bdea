#include "tools/gateway/state/state.h"

#include "fuse-client/paths/new_file.h"
#include "fuse-client/vfs/past.h"

namespace dfs::gateway {
namespace {

const char* shelfName(Shelf which) {
  static constexpr const char* kNames[] = {"tokens", "locks",     "uploads", "turns", "accounts",
                                           "logins", "multipart", "keys",    "parts"};
  return kNames[static_cast<int>(which)];
}

bool mayBeMissing(Shelf which) {  // an upgraded cluster lacks it, and may be too full to make it
  return which == Shelf::ACCOUNTS || which == Shelf::LOGINS || which == Shelf::KEYS ||
         which == Shelf::PARTS;
}

}  // namespace

Task<HeldInode> State::own(HeldInode parent, std::string name, schema::Kind kind) {
  auto& vfs = tree_.vfs();
  auto found = co_await hold(tree_.host(), vfs.lookup(parent->ino, name));
  if (found.err() == Errno::NO_ENT) {
    uint32_t mode = kind == schema::Kind::DIRECTORY ? 0700 : 0600;
    found = co_await hold(tree_.host(), vfs.mknod(parent->ino, name, kind, mode, 0, Caller()));
  }
  if (found.err() == Errno::EXIST)
    found = co_await hold(tree_.host(), vfs.lookup(parent->ino, name));
  auto inode = must(kj::mv(found));
  if (inode->kind != kind || inode->uid != 0 || (inode->mode & 077) != 0) {
    refuse(500,
           "/.dfs in the cluster is not root's alone, so no token in it can be trusted; remove it "
           "on a mount and create the tokens again");
  }
  co_return inode;
}

Task<HeldInode> State::top() {
  auto root = co_await must(tree_.vfs().getattr(kRootInode));
  co_return co_await own(HeldInode(tree_.vfs(), root, 0), kStateName, schema::Kind::DIRECTORY);
}

Task<bool> State::has(Shelf which) {
  auto path = std::string(kStateName) + "/" + shelfName(which);
  auto found = co_await tree_.find(path, LastLink::KEEP);
  if (found.err() != Errno::NO_ENT) must(found.err());
  co_return found.ok();
}

Task<HeldInode> State::shelf(Shelf which) {
  auto kind = which == Shelf::TURNS ? schema::Kind::FILE : schema::Kind::DIRECTORY;
  auto parent = co_await top();
  co_return co_await own(parent, shelfName(which), kind);
}

Task<Spot> State::spot(Shelf which, std::string name) {
  auto directory = co_await shelf(which);
  co_return co_await must(tree_.spotIn(directory, kj::mv(name)));
}

Task<void> State::prepare() {
  for (auto which : {Shelf::TOKENS, Shelf::LOCKS, Shelf::UPLOADS, Shelf::TURNS, Shelf::ACCOUNTS})
    co_await shelf(which);
  auto directory = co_await top();
  auto& past = tree_.vfs().past();
  auto rule = co_await past.keeping(directory->ino);
  if (rule.ok() && rule->days > 0) co_await must(past.keep(directory->ino, KeepRule(), Caller()));
}

Task<std::optional<Query>> State::read(Shelf which, std::string name) {
  if (mayBeMissing(which)) {
    bool exists = co_await has(which);
    if (!exists) co_return std::nullopt;
  }
  for (;;) {
    auto found = co_await spot(which, name);
    if (!found.inode || !found.inode->isSymlink() || (*found.inode)->uid != 0)
      co_return std::nullopt;
    auto text = co_await tree_.vfs().readlink((*found.inode)->ino);
    if (text.err() != Errno::STALE) co_return parseQuery(must(kj::mv(text)));
  }
}

Task<std::vector<Record>> State::readAll(Shelf which, std::string namePrefix) {
  if (mayBeMissing(which)) {
    bool exists = co_await has(which);
    if (!exists) co_return std::vector<Record>();
  }
  auto directory = co_await shelf(which);
  auto entries = co_await must(listDirectory(tree_, directory));
  std::vector<Record> records;
  for (auto& entry : entries) {
    if (!entry.name.starts_with(namePrefix)) continue;
    auto values = co_await read(which, entry.name);
    if (values && !isPartName(entry.name)) records.push_back({entry.name, kj::mv(*values)});
  }
  co_return records;
}

Task<void> State::write(Shelf which, Record record, uint32_t byUid) {
  auto text = queryText(record.values);
  if (text.size() > kTargetBytesMax)
    refuse(413,
           "a token or a lock has room for 4 KiB; use a shorter path, owner or list of groups");
  auto place = co_await spot(which, record.name);
  auto make = [&](const std::string& name) {
    return tree_.vfs().symlink(place.directory->ino, name, text, rootOnBehalfOf(byUid));
  };
  co_await must(makeInPlace(tree_, place, kj::mv(make)));
}

Task<void> State::erase(Shelf which, std::string name, uint32_t byUid) {
  auto place = co_await spot(which, kj::mv(name));
  if (!place.inode) co_return;
  Tree tree(tree_.host(), rootOnBehalfOf(byUid));
  tree.deferLimit();
  auto err = co_await tree.remove(place);
  if (err != Errno::NO_ENT) must(err);
}

Task<void> State::sync() {
  auto directory = co_await top();
  co_await must(tree_.sync(directory));
}

}  // namespace dfs::gateway
