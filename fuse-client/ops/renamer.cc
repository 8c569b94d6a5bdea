#include "fuse-client/ops/renamer.h"

#include "fuse-client/ops/entry_changes.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

constexpr uint32_t kNoReplace = 1;
constexpr uint32_t kExchange = 2;
constexpr uint32_t kWhiteout = 4;

}  // namespace

Renamer::Renamer(Session& session, KernelCache& kernel, MetadataCache& cache, OpLog& oplog,
                 Mutations& mutations, MetadataClient& metadata, FileTable& files, Flusher& flusher)
    : session_(session),
      kernel_(kernel),
      cache_(cache),
      oplog_(oplog),
      mutations_(mutations),
      metadata_(metadata),
      files_(files),
      flusher_(flusher) {}

kj::Promise<Errno> Renamer::rename(InodeId fromParent, std::string fromName, InodeId toParent,
                                   std::string toName, uint32_t flags, Caller caller,
                                   Precondition precondition) {
  if (toName.size() > kNameBytesMax) return Errno::NAME_TOO_LONG;
  bool known = (flags & ~(kNoReplace | kExchange | kWhiteout)) == 0;
  if (!known || ((flags & kExchange) != 0 && flags != kExchange)) return Errno::INVAL;
  return flushAndRename(fromParent, kj::mv(fromName), toParent, kj::mv(toName), flags,
                        kj::mv(caller), precondition);
}

Task<Errno> Renamer::flushAndRename(InodeId fromParent, std::string fromName, InodeId toParent,
                                    std::string toName, uint32_t flags, Caller caller,
                                    Precondition precondition) {
  bool exchanges = (flags & kExchange) != 0;
  bool toAbsent = cache_.lookup(toParent, toName).orDefault(kRootInode) == InodeId();
  if (toAbsent && !exchanges) {
    // It replaces nothing, so nothing has to be saved first; unless somebody has given something that name meanwhile.
    auto err = co_await sendRename(fromParent, fromName, toParent, toName, flags | kNoReplace,
                                   caller, precondition);
    if (err != Errno::EXIST || (flags & kNoReplace) != 0) co_return err;
  }
  auto err = co_await publishNamed(fromParent, fromName);
  if (err == Errno::OK && exchanges) err = co_await publishNamed(toParent, toName);
  if (err != Errno::OK) co_return err;
  err = co_await sendRename(fromParent, fromName, toParent, toName, flags, caller, precondition);
  co_return err;
}

Task<Errno> Renamer::sendRename(InodeId fromParent, std::string fromName, InodeId toParent,
                                std::string toName, uint32_t flags, Caller caller,
                                Precondition precondition) {
  auto lost = co_await oplog_.takeLostName(fromParent, fromName);
  if (lost != Errno::OK) co_return lost;
  auto moved = cache_.lookup(fromParent, fromName);
  auto losses = oplog_.losses();
  auto applied = co_await mutations_.apply([fromParent, fromName, toParent, toName, flags, caller,
                                            precondition](schema::Command::Builder command) {
    if (!precondition.isEmpty()) toWire(precondition, command.initPrecondition());
    toWire(caller, command.initCredentials());
    auto rename = command.getDo().initRename();
    rename.setFromParent(fromParent.value);
    rename.setFromName(dataOf(fromName));
    rename.setToParent(toParent.value);
    rename.setToName(dataOf(toName));
    rename.setNoReplace((flags & kNoReplace) != 0);
    rename.setExchange((flags & kExchange) != 0);
    rename.setWhiteout((flags & kWhiteout) != 0);
  });
  advancePast(session_.clock(), applied);
  noteLinks(files_, applied);
  if (applied.err == Errno::OK) {
    // The kernel moves what it has cached, whatever this client's cache knows.
    auto source = kernel_.inodes().at({fromParent, fromName}),
         target = kernel_.inodes().at({toParent, toName});
    kernel_.inodes().named(moved.orDefault(source), toParent, toName);
    if ((flags & kExchange) != 0) kernel_.inodes().named(target, fromParent, fromName);
  }
  auto tell = [this](InodeId from, InodeId to, const std::string& name) {
    auto ino = cache_.lookup(to, name);
    KJ_IF_MAYBE(known, ino) kernel_.inodes().named(*known, to, name);
    kernel_.names().moved(from, {to, name}, ino);
  };
  tell(fromParent, toParent, toName);
  if ((flags & kExchange) != 0) tell(toParent, fromParent, fromName);
  if (applied.err == Errno::OK && (flags & kExchange) == 0)
    kernel_.inodes().removeAlias({fromParent, fromName});
  KJ_IF_MAYBE(ino, moved) co_await kernel_.invalidateFile(*ino);
  KJ_IF_MAYBE(answer, applied.response) {
    // Programs save a file by its fsync and this rename, and few sync the directory too.
    auto file = files_.findActive(InodeId(answer->getAttr().getIno()));
    bool isKnown = file != nullptr && file->held();  // else it may have been synced long ago
    bool mayEndSave =
        (file != nullptr && file->wasSynced()) || (!isKnown && (flags & kNoReplace) == 0);
    if (applied.predicted && mayEndSave) {
      co_await oplog_.caughtUp();
      if (oplog_.losses() != losses) co_return Errno::IO;
    }
  }
  co_return applied.err;
}

Task<Errno> Renamer::publishNamed(InodeId parent, std::string name) {
  // O3: what takes the place of something else is synced and published first. Only if anything of this mount is not.
  if (!files_.anyUnsaved()) co_return Errno::OK;
  auto named = cache_.lookup(parent, name);
  if (named == nullptr) {
    auto answer = co_await metadata_.ask<schema::Session::LookupResults>(
        [parent, name](schema::Session::Client& session) {
          auto request = session.lookupRequest();
          request.setParent(parent.value);
          request.setName(dataOf(name));
          return request;
        });
    // An error of the lookup is the rename's to find.
    if (answer.getErr() != Errno::OK) co_return Errno::OK;
    named = InodeId(answer.getAttr().getIno());
  }
  auto found = files_.find(KJ_ASSERT_NONNULL(named));
  if (found == nullptr) co_return Errno::OK;
  auto err = co_await flusher_.publishForName(kj::addRef(*found));
  co_return err;
}

}  // namespace dfs
