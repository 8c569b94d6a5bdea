#include "fuse-client/attr/setattr_command.h"

#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

void fillSetattr(schema::Command::Builder command, InodeId ino, const SetAttr& set,
                 bool openForWrite, const Caller& caller) {
  toWire(caller, command.initCredentials());
  auto to = command.getDo().initSetattr();
  to.setIno(ino.value);
  auto which = to.initSet();
  which.setMode(set.mode);
  which.setUid(set.uid);
  which.setGid(set.gid);
  which.setSize(set.size);
  which.setAtime(set.atime && !set.atimeNow);
  which.setMtime(set.mtime && !set.mtimeNow);
  which.setAtimeNow(set.atimeNow);
  which.setMtimeNow(set.mtimeNow);
  to.setMode(set.to.mode & 07777);
  to.setUid(set.to.uid);
  to.setGid(set.to.gid);
  to.setSize(set.to.size);
  toWire(set.to.atime, to.initAtime());
  toWire(set.to.mtime, to.initMtime());
  to.setOpenForWrite(openForWrite);
  to.setKillSetId(set.killSetId || (set.size && !caller.has(Capability::FSETID)));
}

}  // namespace dfs
