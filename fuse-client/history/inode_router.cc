#include "fuse-client/history/inode_router.h"

namespace dfs {

InodeRouter::InodeRouter(Attributes& attributes, Xattrs& xattrs, InodeRefs& refs, Lookups& lookups,
                         PastTree& tree, StoredSnaps& snaps, SoftTimeout soft)
    : attributes_(attributes),
      xattrs_(xattrs),
      refs_(refs),
      lookups_(lookups),
      tree_(tree),
      snaps_(snaps),
      soft_(soft) {}

kj::Promise<Outcome<Attr>> InodeRouter::lookup(InodeId parent, std::string name, bool saved) {
  if (name != ".") parent = snaps_.resolve(parent);
  if (PastTree::has(parent)) return soft_(tree_.lookup(parent, kj::mv(name)));
  if (snaps_.isName(name)) return soft_(snaps_.lookup(parent, saved));
  if (snaps_.isStored(parent)) return soft_(snaps_.lookupIn(parent, kj::mv(name), saved));
  return soft_(lookups_.lookup(parent, kj::mv(name), saved));
}

void InodeRouter::forget(InodeId ino, uint64_t lookups) {
  if (!PastTree::has(ino)) return refs_.forget(ino, lookups);
  bool wasAlias = snaps_.resolve(ino) != ino;
  tree_.forget(ino, lookups);
  if (wasAlias && !tree_.isPlaceholder(ino)) snaps_.release(ino);
}

kj::Promise<Outcome<std::string>> InodeRouter::readlink(InodeId ino) {
  return soft_(PastTree::has(ino) ? tree_.readlink(ino) : lookups_.readlink(ino));
}

kj::Promise<Outcome<Attr>> InodeRouter::getattr(InodeId ino, int32_t tid) {
  if (auto stored = snaps_.resolve(ino); stored != ino) return numbered(ino, getattr(stored, tid));
  return soft_(PastTree::has(ino) ? tree_.getattr(ino) : attributes_.stat(ino, tid));
}

kj::Promise<Outcome<kj::Array<kj::byte>>> InodeRouter::getxattr(InodeId ino, std::string name) {
  ino = snaps_.resolve(ino);
  if (PastTree::has(ino)) return soft_(tree_.getxattr(ino, kj::mv(name)));
  return soft_(xattrs_.get(ino, kj::mv(name)));
}

kj::Promise<Outcome<std::vector<std::string>>> InodeRouter::listxattr(InodeId ino,
                                                                      const Caller& caller) {
  ino = snaps_.resolve(ino);
  if (PastTree::has(ino)) return soft_(tree_.listxattr(ino, caller.seesTrustedXattrs()));
  return soft_(xattrs_.list(ino, caller));
}

kj::Promise<Outcome<Attr>> numbered(InodeId ino, kj::Promise<Outcome<Attr>> asked) {
  return asked.then([ino](Outcome<Attr>&& attr) {
    if (attr.ok()) attr->ino = ino;
    return kj::mv(attr);
  });
}

}  // namespace dfs
