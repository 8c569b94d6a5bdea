#pragma once
// A fixture with a restricted client. Client 0 has all rights, and client 1 is restricted.
// A RawSession with the key of client 1 stands for any program that this machine might run.

#include "common/posix/file_time.h"
#include "fuse-client/vfs/past.h"
#include "tests/sim/raw_session.h"

namespace dfs {

using What = schema::Command::Do::Builder;

inline const std::string kNoBlockText = nameOf(Errno::NO_BLOCK).cStr();

struct Restricted : SecureHistory {
  // /in is the subtree to which tests restrict the client; /out/secret lies outside it.
  explicit Restricted(uint32_t members = 1) : SecureHistory(members) {
    KJ_REQUIRE(get(vfs(0).past().keep(kRootInode, {7, 0}, {})).ok());
    in = mkdir(kRootInode, "in");
    out = mkdir(kRootInode, "out");
    secret = put(out, "secret", "secret");
  }

  void restrict(const Restrictions& restrictions) {
    restartClientAs(1, Role::CLIENT, restrictions);
  }
  kj::Own<RawSession> raw(uint32_t i) {
    return kj::heap<RawSession>(*this, clientName(i), ++sessions);
  }
  InodeId mkdir(InodeId parent, const std::string& name, uint32_t mode = 0777) {
    return get(vfs(0).mkdir(parent, name, mode, {}))->ino;
  }
  InodeId put(InodeId parent, const std::string& name, const std::string& text,
              uint32_t mode = 0644) {
    auto made = *get(vfs(0).create(parent, name, mode, O_RDWR | O_CREAT | O_EXCL, {}));
    KJ_REQUIRE(write(0, made.opened.handle, text) == Errno::OK);
    KJ_REQUIRE(get(vfs(0).fsync(made.attr.ino, false)) == Errno::OK);
    get(vfs(0).release(made.opened.handle));
    vfs(0).forget(made.attr.ino, 1);
    return made.attr.ino;
  }
  void truncate(InodeId ino, uint64_t size) {
    SetAttr set;
    set.size = true;
    set.to.size = size;
    KJ_REQUIRE(get(vfs(0).setattr(ino, set, nullptr, {})).ok());
  }
  void remove(InodeId parent, const std::string& name) {
    KJ_REQUIRE(get(vfs(0).unlink(parent, name, {})) == Errno::OK);
  }
  void move(InodeId from, const std::string& name, InodeId to) {
    KJ_REQUIRE(get(vfs(0).rename(from, name, to, name, 0, {})) == Errno::OK);
  }
  FileHandle handle(uint32_t i, InodeId ino, int flags = O_RDONLY) {
    auto opened = get(vfs(i).open(ino, flags, {}));
    KJ_REQUIRE(opened.ok(), nameOf(opened.err()));
    return opened->handle;
  }
  std::string contents(uint32_t i, InodeId parent, const std::string& name) {
    auto attr = get(vfs(i).lookup(parent, name));
    return attr.ok() ? read(i, handle(i, attr->ino)) : nameOf(attr.err()).cStr();
  }
  Vfs::Created unsynced(InodeId parent, const std::string& name) {
    auto made = *get(vfs(1).create(parent, name, 0644, O_RDWR | O_CREAT, {}));
    KJ_REQUIRE(write(1, made.opened.handle, name) == Errno::OK);
    return made;
  }
  std::set<std::string> trash(uint32_t i, InodeId directory) {
    std::set<std::string> paths;
    auto page = get(vfs(i).past().deleted({directory, "", {}}, true, ""));
    for (auto& entry : page->entries) paths.insert(entry.path);
    return paths;
  }
  uint64_t now(RawSession& session) {
    return nanosOf(fromWire(session.ask(session.server.renewRequest()).getNow()));
  }

  InodeId in, out, secret;
  uint64_t sessions = 1000;
};

inline void fillCreate(What what, InodeId parent, const std::string& name, uint32_t mode = 0644,
                       schema::Kind kind = schema::Kind::FILE) {
  auto create = what.initCreate();
  create.setParent(parent.value);
  create.setName(asBytes(name));
  create.setKind(kind);
  create.setMode(mode);
}

inline Errno rawRename(RawSession& s, InodeId from, const std::string& name, InodeId to,
                       std::string toName) {
  return s.apply([&](What what) {
    auto rename = what.initRename();
    rename.setFromParent(from.value);
    rename.setFromName(asBytes(name));
    rename.setToParent(to.value);
    rename.setToName(asBytes(toName));
  });
}

inline Errno rawLink(RawSession& s, InodeId ino, InodeId parent) {
  return s.apply([&](What what) {
    what.initLink().setIno(ino.value);
    what.getLink().setParent(parent.value);
    what.getLink().setName(asBytes("link"));
  });
}

inline void fillChmod(What what, InodeId ino, uint32_t mode) {
  what.initSetattr().setIno(ino.value);
  what.getSetattr().getSet().setMode(true);
  what.getSetattr().setMode(mode);
}

inline Errno rawSetxattr(RawSession& s, InodeId ino, const std::string& name) {
  return s.apply([&](What what) {
    what.initSetxattr().setIno(ino.value);
    what.getSetxattr().setName(asBytes(name));
  });
}

inline Errno rawClone(RawSession& s, InodeId from, InodeId to) {
  return s.apply([&](What what) {
    auto clone = what.initClone();
    clone.setFrom(from.value);
    clone.setTo(to.value);
    clone.setCount(1);
    clone.setSize(100);
  });
}

inline void fillLock(schema::FileLock::Builder to, InodeId ino) {
  FileLock lock;
  lock.ino = ino;
  lock.kind = LockKind::WRITE;
  toWire(lock, to);
}

inline Errno rawLock(RawSession& s, InodeId ino) {
  auto request = s.server.lockRequest();
  fillLock(request.initLock(), ino);
  return s.ask(request).getErr();
}

template <typename Request>
auto inScope(RawSession& s, Request request, InodeId directory, const std::string& path = "") {
  request.initScope().setDirectory(directory.value);
  request.getScope().setPath(asBytes(path));
  request.getScope().setRoot(kRootInode.value);
  return s.ask(request);
}

inline auto rawLookupAt(RawSession& s, InodeId directory, const std::string& name, uint64_t at) {
  auto request = s.server.lookupAtRequest();
  request.setDirectory(directory.value);
  request.setName(asBytes(name));
  request.setAt(at);
  request.setRoot(kRootInode.value);
  request.setRowCount(1);
  return s.ask(request);
}

inline std::map<std::string, Errno> everyCallAbout(RawSession& s, InodeId ino, InodeId in,
                                                   InodeId own) {
  // `own` is a file in the directory `in`, named "own", whose lease the session holds.
  std::map<std::string, Errno> all;
  auto& server = s.server;
  all["lookup"] = s.lookup(ino, "secret").getErr();
  all["getattr"] = s.getattr(ino);
  all["readdir"] = s.about(server.readdirRequest(), ino).getErr();
  all["readlink"] = s.about(server.readlinkRequest(), ino).getErr();
  all["rows"] = s.about(server.rowsRequest(), ino).getErr();
  all["acquire"] = s.acquire(ino);
  all["getxattr"] = s.about(server.getxattrRequest(), ino).getErr();
  all["listxattr"] = s.about(server.listxattrRequest(), ino).getErr();
  all["lastUse"] = s.about(server.lastUseRequest(), ino).getErr();
  all["lock"] = rawLock(s, ino);
  auto test = server.testLockRequest();
  fillLock(test.initLock(), ino);
  all["testLock"] = s.ask(test).getErr();
  all["lookupAt"] = rawLookupAt(s, ino, "", UINT64_MAX - 1).getErr();
  auto listing = server.readdirAtRequest();
  listing.setDirectory(ino.value);
  all["readdirAt"] = s.ask(listing).getErr();
  auto diff = server.diffRequest();
  diff.initQuery().setDirectory(ino.value);
  all["diff"] = s.ask(diff).getErr();
  auto nearest = server.nearestPolicyRequest();
  nearest.setDirectory(ino.value);
  all["nearestPolicy"] = s.ask(nearest).getErr();
  auto policies = server.policiesRequest();
  policies.setDirectory(ino.value);
  all["policies"] = s.ask(policies).getErr();
  auto plan = server.planPolicyRequest();
  plan.initSet().setDirectory(ino.value);
  all["planPolicy"] = s.ask(plan).getErr();
  auto check = server.checkFileRequest();
  check.setIno(ino.value);
  all["checkFile"] = s.ask(check).getErr();
  all["versions"] = inScope(s, server.versionsRequest(), ino, "secret").getErr();
  all["deleted"] = inScope(s, server.deletedRequest(), ino).getErr();
  all["purge"] = inScope(s, server.purgeRequest(), ino).getErr();
  for (bool sets : {false, true}) {
    auto keeping = server.keepingRequest();
    keeping.setDirectory(sets ? in.value : ino.value);
    if (sets) keeping.initSet().setDirectory(ino.value);
    all[sets ? "set keeping" : "keeping"] = s.ask(keeping).getErr();
  }
  all["create"] = s.apply([&](What what) { fillCreate(what, ino, "new"); });
  all["link from"] = rawLink(s, ino, in);
  all["link into"] = rawLink(s, own, ino);
  all["unlink"] = s.apply([&](What what) {
    what.initUnlink().setParent(ino.value);
    what.getUnlink().setName(asBytes("secret"));
  });
  all["rename from"] = rawRename(s, ino, "secret", in, "taken");
  all["rename into"] = rawRename(s, in, "own", ino, "secret");
  all["setattr"] = s.apply([&](What what) { fillChmod(what, ino, 0); });
  all["setxattr"] = rawSetxattr(s, ino, "user.x");
  all["publish"] = s.apply([&](What what) { what.initPublish().setIno(ino.value); });
  all["punch"] = s.apply([&](What what) { what.initPunch().setIno(ino.value); });
  all["clone from"] = rawClone(s, ino, own);
  all["clone into"] = rawClone(s, own, ino);
  return all;
}

}  // namespace dfs
