#include "fuse-client/ops/recovered_copies.h"

#include <fcntl.h>

namespace dfs {

RecoveredCopies::RecoveredCopies(Session& session, MetadataClient& metadata, InodeRefs& refs,
                                 OpenFiles& openFiles, Lookups& lookups, FileCreator& creator,
                                 Namespace& names, RecoveredCopyWriter& copyWriter,
                                 LocalCopies* local)
    : session_(session),
      metadata_(metadata),
      refs_(refs),
      openFiles_(openFiles),
      lookups_(lookups),
      creator_(creator),
      namespace_(names),
      copyWriter_(copyWriter),
      local_(local) {}

Task<void> RecoveredCopies::keep(const UnsavedFile& unsaved) {
  auto turn = co_await copying_.alone();
  auto path = co_await pathForLog(session_, unsaved.name.directory, unsaved.name.name);
  auto last = co_await askLastUse(session_, unsaved.ino, WorkOrigin());
  auto now = co_await metadata_.getattr(unsaved.ino);
  kj::Maybe<Attr> original;
  if (now.ok()) original = now->first;
  partial_ = false;
  Outcome<std::string> saved = Errno::IO;
  auto recipients = recipientsOf(unsaved, original, last.path == path);
  for (const auto& recipient : recipients) {
    for (uint64_t era = 0; !saved.ok() && era != session_.era();) {
      era = session_.era();
      saved = co_await save(unsaved, recipient);
    }
  }
  if (!saved.ok()) {
    KJ_LOG(WARNING, "the cluster takes no recovered copy", path.c_str(), nameOf(saved.err()));
    // The writer uses this machine, whereas the owner may not. But the copy should be whole.
    const auto& recipient = recipients.back().getsOlder ? recipients.back() : recipients.front();
    saved = co_await saveLocally(unsaved, recipient.elsewhere.to.uid, true);
  }
  logResult(path, kj::mv(saved));
}

Task<void> RecoveredCopies::keepLocally(const UnsavedFile& unsaved) {
  auto saved = co_await saveLocally(unsaved, unsaved.owner.uid, false);
  logResult(unsaved.name.name, kj::mv(saved));
}

Task<Outcome<std::string>> RecoveredCopies::saveLocally(const UnsavedFile& unsaved, uint32_t uid,
                                                        bool withOlder) {
  if (local_ == nullptr) co_return Errno::NOT_SUP;
  auto name = recoveredName(unsaved.name.name, unsaved.ino, session_.clock().wallTime());
  auto made = co_await local_->create(name, uid);
  if (!made.ok()) co_return made.err();
  bool partial = false;
  auto err = co_await copyWriter_.fillLocal(unsaved, *made->file, withOlder, partial);
  if (err != Errno::OK) co_return err;
  partial_ = partial;
  co_return made->path + " on this machine";
}

void RecoveredCopies::logResult(const std::string& path, Outcome<std::string> saved) const {
  if (!saved.ok()) {
    KJ_LOG(ERROR, "unsynced writes could be neither committed nor kept in a copy", path.c_str(),
           nameOf(saved.err()));
    return;
  }
  auto where = kj::str(path.c_str(), " is kept as ", saved->c_str(),
                       partial_ ? ", without some of its older contents" : "");
  KJ_LOG(ERROR, "unsynced writes could not be committed", where);
}

std::vector<RecoveredCopies::Recipient> RecoveredCopies::recipientsOf(const UnsavedFile& unsaved,
                                                                      kj::Maybe<Attr> original,
                                                                      bool samePlace) {
  SetAttr rights;
  rights.uid = rights.gid = rights.mode = true;
  rights.to.uid = unsaved.owner.uid;
  rights.to.gid = unsaved.owner.gid;
  rights.to.mode = 0600;
  auto beside = rights;
  bool isPublic = false;
  KJ_IF_MAYBE(now, original) {
    bool sameRules = samePlace && now->uid == unsaved.owner.uid && now->gid == unsaved.owner.gid &&
                     !now->xattrs && !unsaved.mayHaveAcl;
    if (sameRules) beside.to.mode |= unsaved.owner.mode & now->mode & 0066;
    rights.to.uid = beside.to.uid = now->uid;
    isPublic = (beside.to.mode & 0044) == 0044;
  }
  std::vector<Recipient> all{{beside, rights}};
  if (auto author = unsaved.contents.soleAuthor(); author && author->uid != rights.to.uid) {
    rights.to.uid = author->uid;
    rights.to.gid = author->gid;
    all.push_back({rights, rights, isPublic});
  }
  return all;
}

Task<Outcome<std::string>> RecoveredCopies::save(const UnsavedFile& unsaved, Recipient recipient) {
  auto era = session_.era();
  if (unsaved.name.directory) {
    auto saved =
        co_await saveIn(unsaved, unsaved.name.directory, recipient.beside, recipient.getsOlder);
    if (saved.ok() || era != session_.era()) co_return kj::mv(saved);
  }
  auto directory = co_await fallbackDirectory(unsaved.ino, recipient.elsewhere);
  if (!directory.ok()) co_return directory.err();
  auto saved = co_await saveIn(unsaved, *directory, recipient.elsewhere, recipient.getsOlder);
  refs_.forget(*directory, 1);
  co_return kj::mv(saved);
}

Task<Outcome<InodeId>> RecoveredCopies::fallbackDirectory(InodeId file, SetAttr rights) {
  Caller owner{.acknowledged = true};
  owner.uid = rights.to.uid;
  owner.gid = rights.to.gid;
  owner.capabilities = UINT64_MAX;  // the root directory need not be writable for them
  auto usual = "recovered-" + std::to_string(owner.uid);
  auto found = co_await lookups_.lookup(refs_.root(), usual);
  if (found.ok()) {
    if (found->kind == schema::Kind::DIRECTORY && found->uid == owner.uid) co_return found->ino;
    refs_.forget(found->ino, 1);
  }
  auto name = found.ok() ? recoveredName(usual, file, session_.clock().wallTime()) : usual;
  auto made = co_await namespace_.mkdir(refs_.root(), name, 0700, owner);
  if (!made.ok()) co_return made.err();
  co_return made->ino;
}

Task<Outcome<std::string>> RecoveredCopies::saveIn(const UnsavedFile& unsaved, InodeId directory,
                                                   SetAttr rights, bool withOlder) {
  Caller maker{.acknowledged = true};
  if (auto& restrictions = session_.restrictions();
      restrictions.fixedUser || restrictions.rootSquash) {
    // Nobody here can give a file away, so the owner makes it, or the fixed user.
    maker.uid = rights.to.uid;
    maker.gid = rights.to.gid;
    rights.uid = rights.gid = false;
    rights.to.mode &= 0600;
  }
  auto made = co_await creator_.create(directory, "", 0600, O_WRONLY, maker);
  if (!made.ok()) co_return made.err();
  auto ino = made->attr.ino;
  auto handle = made->opened.handle;
  auto name = recoveredName(unsaved.name.name, unsaved.ino, session_.clock().wallTime());
  auto err = co_await copyWriter_.fill(unsaved, *made, rights, maker, withOlder, name, partial_);
  if (err == Errno::OK) {
    auto linked = co_await namespace_.link(ino, directory, name, maker);
    err = linked.err();
  }
  co_await openFiles_.release(handle);
  refs_.forget(ino, err == Errno::OK ? 2 : 1);
  if (err != Errno::OK) co_return err;
  co_return co_await pathForLog(session_, directory, name);
}

}  // namespace dfs
