#include "nameserver/session/commands/needs.h"

#include "common/base/limits.h"
#include "common/posix/command_traits.h"
#include "common/posix/xattr.h"
#include "nameserver/meta/history/past_queries.h"
#include "nameserver/session/base/session_table.h"

namespace dfs {
namespace {

bool mayBeLeased(const DirEntry& entry) {
  return entry.kind == schema::Kind::FILE || entry.kind == schema::Kind::DIRECTORY;
}

bool isSearchableByAll(const InodeAttr& directory) {
  constexpr uint32_t kOthersSearch = 011;
  return !directory.xattrs && (~directory.mode & kOthersSearch) == 0;
}

bool isReachableByAll(Queries& queries, InodeId directory) {
  for (auto attr = queries.getattr(directory); attr.ok() && isSearchableByAll(*attr);) {
    if (attr->ino == kRootInode) return true;
    attr = queries.getattr(queries.store().inode(attr->ino).orDefault({}).parent);
  }
  return false;
}

}  // namespace

Errno checkClientCommand(schema::Command::Reader command, SessionId session) {
  if (!traitsOf(command.getDo()).fromClients) return Errno::INVAL;
  auto request = fromWire(command.getRequest());
  if (request.client != session.value || request.sequence == 0) return Errno::INVAL;
  if (command.getCredentials().getGroups().size() > kGroupsMax) return Errno::INVAL;
  if (command.getNotes().size() > kNotesPerCommandMax) return Errno::INVAL;
  auto bytes = command.totalSize().wordCount * sizeof(capnp::word);
  if (command.getDo().isPublish()) {
    // The leader may replace holes by a longer map (Q9).
    for (auto row : command.getDo().getPublish().getRows()) {
      auto mapBytes = row.getHoles().size();
      if (mapBytes > HoleMap::kBytesMax) return Errno::INVAL;
      if (mapBytes != 0) bytes += HoleMap::kBytesMax - mapBytes;
    }
  }
  return bytes > kEntryBytesMax - 4096 ? Errno::INVAL : Errno::OK;
}

bool maySucceed(const LiveSession& successor, const LiveSession* predecessor) {
  if (predecessor == nullptr || predecessor->ending || predecessor == &successor) return false;
  return predecessor->machine ? predecessor->machine == successor.machine : !successor.restrictions;
}

Needs needsOf(Queries& queries, schema::Command::Reader command) {
  auto traits = traitsOf(command.getDo());
  Needs needs;
  for (auto ino : traits.changed()) needs.free.insert(ino);
  for (auto& entry : traits.entries) {
    needs.names.emplace(entry.directory, textOf(entry.name));
    if (!entry.mayExist) continue;
    // A name that is not there, or a parent that is none, is refused at apply.
    auto found = queries.lookup(entry.directory, entry.name);
    if (found.ok() && mayBeLeased(*found)) needs.free.insert(found->ino);
  }
  if (traits.changesContents) needs.contents = *traits.inode;
  needs.appendsOnly = traits.appendsOnly;
  if (traits.needsOwnLease) needs.held.insert(*traits.inode);
  // The source is held too, so that a clone never waits: two that copy crosswise would for ever (G9).
  auto& source = traits.source;
  if (source && !source->inSnapshot && !queries.past().isKept(source->ino)) {
    needs.held.insert(source->ino);
    needs.free.insert(source->ino);
  }
  return needs;
}

std::vector<Touched> touchedNow(Queries& queries, schema::Command::Reader command) {
  return touchedBy(command.getDo(), [&queries](InodeId directory, capnp::Data::Reader name) {
    auto found = queries.lookup(directory, name);
    return found.ok() ? found->ino : InodeId();
  });
}

std::vector<InodeId> directoriesOpenedBy(Queries& queries, schema::Command::Reader command) {
  std::vector<InodeId> opened;
  auto add = [&opened](auto attr) {
    if (attr.ok() && attr->kind == schema::Kind::DIRECTORY) opened.push_back(attr->ino);
  };
  auto what = command.getDo();
  if (what.isSetattr()) {
    auto r = what.getSetattr();
    auto set = r.getSet();
    auto attr = queries.getattr(InodeId(r.getIno()));
    if (!attr.ok() || isSearchableByAll(*attr)) return {};
    // An empty mask switches an ACL off, so with one even fewer bits may admit more users.
    bool widens = set.getMode() && (attr->xattrs || (r.getMode() & ~attr->mode) != 0);
    if (widens || set.getUid() || set.getGid()) add(kj::mv(attr));
  } else if (what.isSetxattr()) {
    auto r = what.getSetxattr();
    if (textOf(r.getName()) == kAccessAclName) add(queries.getattr(InodeId(r.getIno())));
  } else if (what.isRename()) {
    auto r = what.getRename();
    if (r.getFromParent() == r.getToParent()) return {};
    if (!isReachableByAll(queries, InodeId(r.getFromParent())))
      add(queries.lookup(InodeId(r.getFromParent()), r.getFromName()));
    if (r.getExchange() && !isReachableByAll(queries, InodeId(r.getToParent())))
      add(queries.lookup(InodeId(r.getToParent()), r.getToName()));
  }
  return opened;
}

bool mayBeOrdered(schema::Command::Reader command) {
  auto what = command.getDo();
  if (what.isCreate()) return !what.getCreate().getUnnamed() && what.getCreate().getIno() != 0;
  if (what.isSetattr())
    return !what.getSetattr().getSet().getSize() && !what.getSetattr().getAccess();
  if (what.isRename()) return !what.getRename().getExchange() && !what.getRename().getWhiteout();
  return what.isSetxattr() || what.isUnlink() || what.isLink();
}

}  // namespace dfs
