#pragma once
// Converts the names, callers and attributes of vfs.h to and from their wire forms.
//
// Thread: any.

#include "common/base/limits.h"
#include "fuse-client/vfs/vfs.h"

namespace dfs {

inline capnp::Data::Reader dataOf(const std::string& text) {
  return {reinterpret_cast<const kj::byte*>(text.data()), text.size()};
}

inline void toWire(const Caller& caller, schema::Credentials::Builder to) {
  caller.requireRights();
  to.setUid(caller.uid);
  to.setGid(caller.gid);
  to.setCapabilities(caller.capabilities);
  if (caller.scope) toWire(*caller.scope, to.initScope());
  to.setProcess(caller.process);
  to.setAcknowledged(caller.acknowledged);
  to.setOnBehalfOf(caller.onBehalfOf);
  auto count = kj::min(caller.groups.size(), kGroupsMax);
  auto groups = to.initGroups(count);
  for (size_t i = 0; i < count; ++i) groups.set(i, caller.groups[i]);
}

inline Attr fromWire(schema::Attr::Reader r) {
  Attr a;
  a.ino = InodeId(r.getIno());
  a.kind = r.getKind();
  a.mode = r.getMode();
  a.uid = r.getUid();
  a.gid = r.getGid();
  a.nlink = r.getNlink();
  a.rdev = r.getRdev();
  a.size = r.getSize();
  a.allocated = r.getAllocated();
  a.atime = fromWire(r.getAtime());
  a.mtime = fromWire(r.getMtime());
  a.ctime = fromWire(r.getCtime());
  a.btime = fromWire(r.getBtime());
  a.blockBytes = r.getBlockBytes();
  a.xattrs = r.getXattrs();
  a.mtimeSet = r.getMtimeSet();
  a.dataVersion = fromWire(r.getDataVersion());
  a.lastRewrite = r.getDataVersion().getRewrite();
  return a;
}

inline void toWire(const Attr& a, schema::Attr::Builder to) {
  to.setIno(a.ino.value);
  to.setKind(a.kind);
  to.setMode(a.mode);
  to.setUid(a.uid);
  to.setGid(a.gid);
  to.setNlink(a.nlink);
  to.setRdev(a.rdev);
  to.setSize(a.size);
  to.setAllocated(a.allocated);
  to.setBlockBytes(a.blockBytes);
  to.setXattrs(a.xattrs);
  to.setMtimeSet(a.mtimeSet);
  toWire(a.atime, to.initAtime());
  toWire(a.mtime, to.initMtime());
  toWire(a.ctime, to.initCtime());
  toWire(a.btime, to.initBtime());
  toWire(a.dataVersion, to.initDataVersion());
  to.getDataVersion().setRewrite(a.lastRewrite);
}

}  // namespace dfs
