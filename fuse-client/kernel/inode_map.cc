#include "fuse-client/kernel/inode_map.h"

#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

void InodeMap::save(schema::ClientState::Builder to) const {
  fillList(to.initInodes(inodes_.size()), inodes_, [this](auto saved, auto& entry) {
    const Known& known = entry.second;
    saved.setIno(entry.first.value);
    saved.setLookups(known.lookups);
    saved.setKind(known.kind);
    saved.setBlockBytes(known.blockBytes);
    saved.setDirectory(known.name.directory.value);
    saved.setName(dataOf(known.name.name));
    saved.setOwnsName(ownsLastName(known));
    KernelView(known.view).save(saved.initView());
  });
  fillList(to.initAliases(aliases_.all().size()), aliases_.all(), [](auto saved, auto& alias) {
    saved.setIno(alias.second.value);
    saved.setDirectory(alias.first.directory.value);
    saved.setName(dataOf(alias.first.name));
  });
  auto pins = to.initPinned(pinned_.size());
  for (uint32_t i = 0; auto ino : pinned_) pins.set(i++, ino.value);
}

void InodeMap::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getInodes()) {
    auto& known = inodes_.try_emplace(inodes_.end(), InodeId(saved.getIno()))->second;
    known = {saved.getLookups(), saved.getKind(), saved.getBlockBytes(),
             Name{InodeId(saved.getDirectory()), textOf(saved.getName())},
             KernelView::restored(saved.getView()).summary()};
    if (saved.getOwnsName()) lastNames_.insert(&known.name);
  }
  for (auto saved : from.getAliases())
    aliases_.add(InodeId(saved.getIno()), {InodeId(saved.getDirectory()), textOf(saved.getName())});
  for (auto ino : from.getPinned()) pin(InodeId(ino));
}

}  // namespace dfs
