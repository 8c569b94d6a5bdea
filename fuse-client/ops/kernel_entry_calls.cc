#include "fuse-client/ops/kernel_entry_calls.h"

namespace dfs {

Task<Outcome<Attr>> KernelEntryCalls::count(InodeId ino) {
  auto& inodes = kernel_.inodes();
  if (!inodes.inUse(ino)) co_return Errno::STALE;
  InodeRefs::Counted counted(
      refs_, {.ino = ino, .kind = inodes.kind(ino), .blockBytes = inodes.blockBytes(ino)});
  auto attr = co_await attributes_.get(ino, AttrPurpose::LOOKUP);
  if (attr.ok()) counted.keep();
  co_return kj::mv(attr);
}

kj::Promise<Outcome<Attr>> KernelEntryCalls::setNothing(InodeId ino, int32_t tid) {
  return calls_.setAttributes(ino, tid, [this, ino]() -> kj::Promise<Outcome<Attr>> {
    kj::Promise<Outcome<Attr>> asked = attributes_.get(ino, AttrPurpose::OWN);
    return asked.then([this](Outcome<Attr>&& attr) {
      if (attr.ok())
        kernel_.timeouts(attr->kind).hasOnly(attr->ino, attr->mode, attr->uid, attr->gid);
      return kj::mv(attr);
    });
  });
}

}  // namespace dfs
