#include "common/posix/touched.h"

namespace dfs {

std::vector<Touched> touchedBy(schema::Command::Do::Reader what,
                               kj::FunctionParam<InodeId(InodeId, capnp::Data::Reader)> find) {
  std::vector<Touched> all;
  auto inode = [&all](uint64_t ino) { all.push_back({InodeId(ino), "", false}); };
  auto name = [&all](uint64_t parent, capnp::Data::Reader called) {
    all.push_back({InodeId(parent), textOf(called), false});
  };
  auto nameAndTarget = [&](uint64_t parent, capnp::Data::Reader called) {
    name(parent, called);
    auto target = find(InodeId(parent), called);
    if (target) all.push_back({target, "", true});
  };
  using Do = schema::Command::Do;
  switch (what.which()) {
    case Do::CREATE: {
      auto r = what.getCreate();
      if (!r.getUnnamed()) name(r.getParent(), r.getName());
      break;
    }
    case Do::LINK: {
      auto r = what.getLink();
      inode(r.getIno());
      name(r.getParent(), r.getName());
      break;
    }
    case Do::UNLINK: {
      auto r = what.getUnlink();
      nameAndTarget(r.getParent(), r.getName());
      break;
    }
    case Do::RENAME: {
      auto r = what.getRename();
      nameAndTarget(r.getFromParent(), r.getFromName());
      nameAndTarget(r.getToParent(), r.getToName());
      break;
    }
    case Do::SETATTR:
      inode(what.getSetattr().getIno());
      break;
    case Do::SETXATTR:
      inode(what.getSetxattr().getIno());
      break;
    case Do::PUBLISH:
      inode(what.getPublish().getIno());
      break;
    case Do::ACCESSED:
      for (auto one : what.getAccessed()) inode(one.getIno());
      break;
    case Do::PUNCH:
      inode(what.getPunch().getIno());
      break;
    case Do::CLONE:
      inode(what.getClone().getFrom());
      inode(what.getClone().getTo());
      break;
    default:
      break;  // the name server's own: see Queries::InodeAttr::settled
  }
  return all;
}

}  // namespace dfs
