#include "nameserver/session/commands/needs.h"

#include "common/base/limits.h"
#include "common/posix/xattr.h"
#include "nameserver/meta/past_queries.h"

namespace dfs {
namespace {

using Do = schema::Command::Do;

NameKey nameKey(uint64_t parent, capnp::Data::Reader name) {
  return {InodeId(parent), std::string(reinterpret_cast<const char*>(name.begin()), name.size())};
}

void addVictim(Queries& queries, Needs& needs, uint64_t parent, capnp::Data::Reader name) {
  needs.names.insert(nameKey(parent, name));
  needs.free.insert(InodeId(parent));
  auto found = queries.lookup(InodeId(parent), name);
  // A name that is not there, or a parent that is none, is refused at apply.
  bool mayBeHeld = found.ok() && (found->kind == schema::Kind::FILE || found->kind == schema::Kind::DIRECTORY);
  if (mayBeHeld) needs.free.insert(found->ino);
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

bool namespaceCommand(Do::Which which) {
  switch (which) {
    case Do::CREATE:
    case Do::LINK:
    case Do::UNLINK:
    case Do::RENAME:
    case Do::SETATTR:
    case Do::PUBLISH:
    case Do::PUNCH:
    case Do::CLONE:
    case Do::SETXATTR:
    case Do::ACCESSED:
    case Do::DELETE_ORPHANS:
      return true;
    default:
      return false;
  }
}

}  // namespace

Errno checkClientCommand(schema::Command::Reader command, SessionId session) {
  if (!namespaceCommand(command.getDo().which())) return Errno::INVAL;
  auto request = fromWire(command.getRequest());
  if (request.client != session.value || request.sequence == 0) return Errno::INVAL;
  if (command.getCredentials().getGroups().size() > kGroupsMax) return Errno::INVAL;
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

Needs needsOf(Queries& queries, schema::Command::Reader command) {
  Needs needs;
  auto what = command.getDo();
  switch (what.which()) {
    case Do::CREATE: {
      auto r = what.getCreate();
      needs.free.insert(InodeId(r.getParent()));
      if (r.getUnnamed()) break;
      needs.names.insert(nameKey(r.getParent(), r.getName()));
      break;
    }
    case Do::LINK: {
      auto r = what.getLink();
      needs.free = {InodeId(r.getIno()), InodeId(r.getParent())};
      needs.names.insert(nameKey(r.getParent(), r.getName()));
      break;
    }
    case Do::UNLINK: {
      auto r = what.getUnlink();
      addVictim(queries, needs, r.getParent(), r.getName());
      break;
    }
    case Do::RENAME: {
      auto r = what.getRename();
      addVictim(queries, needs, r.getFromParent(), r.getFromName());
      addVictim(queries, needs, r.getToParent(), r.getToName());
      break;
    }
    case Do::SETATTR: {
      auto r = what.getSetattr();
      if (r.getAccess()) break;
      needs.free.insert(InodeId(r.getIno()));
      if (r.getSet().getSize()) needs.contents = InodeId(r.getIno());
      break;
    }
    case Do::SETXATTR:
      needs.free.insert(InodeId(what.getSetxattr().getIno()));
      break;
    case Do::PUBLISH: {
      InodeId ino(what.getPublish().getIno());
      needs.free.insert(ino);
      needs.held = {ino};
      needs.contents = ino;
      needs.appendsOnly = what.getPublish().getAppendsOnly();
      break;
    }
    case Do::PUNCH: {
      InodeId ino(what.getPunch().getIno());
      needs.free.insert(ino);
      needs.held = {ino};
      needs.contents = ino;
      break;
    }
    case Do::CLONE: {
      // Both held, so that it never waits for anybody: two that copy crosswise would for ever (G9).
      InodeId from(what.getClone().getFrom());
      needs.contents = InodeId(what.getClone().getTo());
      needs.held = {needs.contents};
      bool mayChange = what.getClone().getSnapshot() == 0 && !queries.past().isKept(from);
      if (mayChange) needs.held.insert(from);
      needs.free = needs.held;
      break;
    }
    default:
      break;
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
    if (nameKey(0, r.getName()).second == kAccessAclName) add(queries.getattr(InodeId(r.getIno())));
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
  if (what.isSetattr()) return !what.getSetattr().getSet().getSize() && !what.getSetattr().getAccess();
  if (what.isRename()) return !what.getRename().getExchange() && !what.getRename().getWhiteout();
  return what.isSetxattr() || what.isUnlink();
}

}  // namespace dfs
