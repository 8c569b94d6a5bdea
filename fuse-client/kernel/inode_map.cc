#include "fuse-client/kernel/inode_map.h"

#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

void InodeMap::named(InodeId ino, InodeId directory, const std::string& name) {
  Name next{directory, name};
  aliases_.remove(next);
  if (auto last = lastNames_.find(&next); last != lastNames_.end()) {
    if (last->second == ino) return;
    auto& previous = inodes_.at(last->second);
    previous.ownsName = false;
    record(last->second, previous);
    lastNames_.erase(last);
  }
  auto found = inodes_.find(ino);
  if (found == inodes_.end()) return;
  auto& known = found->second;
  if (known.ownsName) {
    lastNames_.erase(&known.name);
    if (known.kind != schema::Kind::DIRECTORY) aliases_.add(ino, known.name);
  }
  known.name = std::move(next);
  known.ownsName = !known.name.name.empty();
  if (known.ownsName) lastNames_.emplace(&known.name, ino);
  record(ino, known);
}

void InodeMap::callBegins(InodeId ino) {
  auto found = inodes_.find(ino);
  if (found != inodes_.end() && !std::exchange(found->second.hadCall, true))
    record(ino, found->second);
}

bool InodeMap::mayBeOvercounted(InodeId ino) const {
  auto found = inodes_.find(ino);
  return found != inodes_.end() && found->second.mayBeOvercounted;
}

void InodeMap::recordIn(Recorder recorder) {
  recorder_ = recorder;
  aliases_.recordIn(recorder);
}

std::vector<InodeMap::Name> InodeMap::otherNames(InodeId ino, const Name& than,
                                                 size_t countMax) const {
  auto names = aliases_.of(ino, countMax + 1);
  std::erase(names, than);
  auto known = inodes_.find(ino);
  if (known != inodes_.end() && known->second.ownsName && known->second.name != than)
    names.push_back(known->second.name);
  return names;
}

InodeId InodeMap::at(const Name& name) const {
  auto last = lastNames_.find(&name);
  return last == lastNames_.end() ? aliases_.at(name) : last->second;
}

void InodeMap::moved(InodeId ino, const Name& from, const Name& to) {
  unlinked(from);
  unlinked(to);
  auto found = inodes_.find(ino);
  if (found == inodes_.end()) return;
  if (found->second.ownsName && found->second.kind != schema::Kind::DIRECTORY)
    return aliases_.add(ino, to);
  named(ino, to.directory, to.name);
}

void InodeMap::unlinked(const Name& name) {
  named(InodeId(), name.directory, name.name);
}

void InodeMap::record(InodeId ino, const Known& known) {
  recorder_.put<schema::ClientState::Inode>(RecordKind::INODE, ino.value,
                                            [&](auto to) { save(ino, known, to); });
}

void InodeMap::save(InodeId ino, const Known& known, schema::ClientState::Inode::Builder to) {
  to.setIno(ino.value);
  to.setLookups(known.lookups);
  to.setKind(known.kind);
  to.setBlockBytes(known.blockBytes);
  to.setDirectory(known.name.directory.value);
  to.setName(dataOf(known.name.name));
  to.setOwnsName(known.ownsName);
  to.setHadCall(known.hadCall);
  to.setMayBeOvercounted(known.mayBeOvercounted);
}

void InodeMap::save(schema::ClientState::Builder to) const {
  fillList(to.initInodes(inodes_.size()), inodes_, [](auto saved, auto& entry) {
    save(entry.first, entry.second, saved);
    KernelView(entry.second.view).save(saved.initView());
  });
  aliases_.save(to);
  auto pins = to.initPinned(pinned_.size());
  for (uint32_t i = 0; auto ino : pinned_) pins.set(i++, ino.value);
}

void InodeMap::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getInodes()) {
    InodeId ino(saved.getIno());
    auto& known = inodes_.try_emplace(inodes_.end(), ino)->second;
    known = {saved.getLookups(), saved.getKind(), saved.getBlockBytes(),
             Name{InodeId(saved.getDirectory()), textOf(saved.getName())},
             KernelView::restored(saved.getView()).summary()};
    known.ownsName = saved.getOwnsName() && lastNames_.emplace(&known.name, ino).second;
    known.hadCall = saved.getHadCall();
    known.mayBeOvercounted = saved.getMayBeOvercounted();
    record(ino, known);
  }
  for (auto saved : from.getAliases())
    aliases_.add(InodeId(saved.getIno()), {InodeId(saved.getDirectory()), textOf(saved.getName())});
  for (auto ino : from.getPinned()) pin(InodeId(ino));
}

}  // namespace dfs
