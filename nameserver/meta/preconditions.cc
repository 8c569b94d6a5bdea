#include "nameserver/meta/preconditions.h"

#include "common/posix/command_traits.h"

#include <algorithm>

namespace dfs::meta {
namespace {

uint64_t storedVersion(Store& store, InodeId ino) {
  KJ_IF_MAYBE(inode, store.inode(ino)) return versionOf(*inode);
  return 0;
}

InodeId inodeAt(Store& store, const CommandTraits::Entry& entry) {
  KJ_IF_MAYBE(found, store.findName(entry.directory, entry.name)) return found->entry.ino;
  return {};
}

void addTouched(VersionChanges& touched, InodeId ino, uint64_t before) {
  if (ino && std::ranges::find(touched, ino, &VersionChange::ino) == touched.end())
    touched.push_back({ino, before});
}

}  // namespace

Outcome<VersionChanges> checkPrecondition(Store& store, schema::Command::Reader command) {
  auto traits = traitsOf(command.getDo());
  auto& entries = traits.entries;
  auto subject = traits.inode.value_or(InodeId());
  if (!entries.empty() && entries[0].mayExist) subject = inodeAt(store, entries[0]);
  auto replaced = entries.size() > 1 ? inodeAt(store, entries[1]) : InodeId();

  auto holds = [&store](const Precondition::Expected& expected, InodeId ino) {
    if (!expected.ino) return true;
    return expected.ino == ino &&
           (expected.version == 0 || expected.version == storedVersion(store, ino));
  };
  auto precondition = fromWire(command.getPrecondition());
  if (!holds(precondition.subject, subject) || !holds(precondition.replaced, replaced))
    return Errno::CHANGED;

  auto inos = traits.changed();
  inos.insert(inos.end(), {subject, replaced});
  VersionChanges touched;
  for (auto ino : inos) addTouched(touched, ino, storedVersion(store, ino));
  return kj::mv(touched);
}

void noteVersions(Store& store, VersionChanges touched, Answer& out) {
  addTouched(touched, out.ino, 0);  // if it is new
  for (auto& one : touched) one.after = storedVersion(store, one.ino);
  out.versions = kj::mv(touched);
}

}  // namespace dfs::meta
