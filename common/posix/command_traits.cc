#include "common/posix/command_traits.h"

#include "common/posix/touched.h"
#include "common/posix/xattr.h"

namespace dfs {
namespace {

CommandTraits changeOfNames(uint64_t directory, std::vector<CommandTraits::Entry> entries) {
  return {.directory = InodeId(directory),
          .entries = kj::mv(entries),
          .fromClients = true,
          .maySyncLater = true};
}

CommandTraits changeOfContents(uint64_t ino) {
  return {
      .inode = InodeId(ino), .changesContents = true, .needsOwnLease = true, .fromClients = true};
}

CommandTraits traitsOf(schema::Create::Reader r) {
  auto traits = changeOfNames(r.getParent(), {});
  if (!r.getUnnamed()) traits.entries.push_back({InodeId(r.getParent()), r.getName()});
  traits.needsRoom = true;
  return traits;
}

CommandTraits traitsOf(schema::Link::Reader r) {
  auto traits = changeOfNames(r.getParent(), {{InodeId(r.getParent()), r.getName()}});
  traits.inode = InodeId(r.getIno());
  traits.needsRoom = true;
  return traits;
}

CommandTraits traitsOf(schema::Unlink::Reader r) {
  return changeOfNames(r.getParent(), {{InodeId(r.getParent()), r.getName(), true}});
}

CommandTraits traitsOf(schema::Rename::Reader r) {
  return changeOfNames(r.getToParent(), {{InodeId(r.getFromParent()), r.getFromName(), true},
                                         {InodeId(r.getToParent()), r.getToName(), true}});
}

CommandTraits traitsOf(schema::Setattr::Reader r) {
  return {.inode = InodeId(r.getIno()),
          .onlyAccessTime = r.getAccess(),
          .changesContents = r.getSet().getSize() && !r.getAccess(),
          .fromClients = true,
          .maySyncLater = !r.getSet().getSize()};
}

CommandTraits traitsOf(schema::Setxattr::Reader r) {
  return {.inode = InodeId(r.getIno()),
          .fromClients = true,
          .needsRoom = !r.getRemove(),
          .maySyncLater = dfs::textOf(r.getName()) != kCapabilityName};
}

CommandTraits traitsOf(schema::Publish::Reader r) {
  auto traits = changeOfContents(r.getIno());
  traits.appendsOnly = r.getAppendsOnly();
  return traits;
}

CommandTraits traitsOf(schema::Clone::Reader r) {
  auto traits = changeOfContents(r.getTo());
  traits.source = {InodeId(r.getFrom()), r.getSnapshot() != 0};
  traits.needsRoom = true;
  return traits;
}

CommandTraits traitsOf(capnp::List<schema::Access>::Reader accesses) {
  CommandTraits traits{.fromClients = true, .maySyncLater = true};
  for (auto access : accesses) traits.accessed.emplace_back(access.getIno());
  return traits;
}

}  // namespace

std::vector<InodeId> CommandTraits::changed() const {
  std::vector<InodeId> all;
  if (inode && !onlyAccessTime) all.push_back(*inode);
  if (directory) all.push_back(*directory);
  for (auto& entry : entries) {
    if (entry.directory != directory) all.push_back(entry.directory);
  }
  return all;
}

#pragma GCC diagnostic push
#pragma GCC diagnostic error "-Wswitch"  // also in a build that allows warnings
CommandTraits traitsOf(schema::Command::Do::Reader what) {
  using Do = schema::Command::Do;
  switch (what.which()) {  // no default
    case Do::CREATE:
      return traitsOf(what.getCreate());
    case Do::LINK:
      return traitsOf(what.getLink());
    case Do::UNLINK:
      return traitsOf(what.getUnlink());
    case Do::RENAME:
      return traitsOf(what.getRename());
    case Do::SETATTR:
      return traitsOf(what.getSetattr());
    case Do::SETXATTR:
      return traitsOf(what.getSetxattr());
    case Do::PUBLISH:
      return traitsOf(what.getPublish());
    case Do::PUNCH:
      return changeOfContents(what.getPunch().getIno());
    case Do::CLONE:
      return traitsOf(what.getClone());
    case Do::ACCESSED:
      return traitsOf(what.getAccessed());
    case Do::DELETE_ORPHANS:
      return {.fromClients = true};
    // The rest is the name server's own. Where one changes what clients cache, its sender sees to that.
    case Do::CHANGE_SNAPSHOTS:
      return {.needsRoom = what.getChangeSnapshots().isCreate()};
    case Do::CREATE_CLUSTER:
    case Do::ALLOT:
    case Do::COUNT_USAGE:
    case Do::CORRECT_HOLES:
      return {.needsRoom = true};
    case Do::NOTHING:
    case Do::REAP:
    case Do::TRIM:
    case Do::RECLAIMED:
    case Do::START_SESSION:
    case Do::END_SESSION:
    case Do::FORGET_SESSION:
    case Do::PUT_NODE:
    case Do::PUT_CHAINS:
    case Do::BEGIN_TERM:
    case Do::LEAP_AHEAD:
    case Do::SET_KEEPING:
    case Do::EXPIRE:
    case Do::PURGE:
    case Do::RAISE_FORMAT:
    case Do::NOTE_HOLDERS:
    case Do::CHANGE_ACCESS:
    case Do::SET_QUOTA:
    case Do::COLLECT_SNAPSHOTS:
    case Do::CHANGE_OFFSITE:
    case Do::SET_LOAD_LIMIT:
    case Do::SET_POLICY:
    case Do::SET_PROTECTION:
    case Do::SET_FINDINGS:
      return {};
  }
  return {};
}
#pragma GCC diagnostic pop

}  // namespace dfs
