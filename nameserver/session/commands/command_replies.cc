#include "nameserver/session/commands/command_replies.h"

#include "common/posix/command_traits.h"
#include "nameserver/meta/quotas/usage.h"

namespace dfs {
namespace {

struct ReplySubject {
  InodeId ino, parent;  // the reply has their attributes
  bool created = false;
};

ReplySubject subjectOf(schema::Command::Reader command, InodeId outcome) {
  auto what = command.getDo();
  auto traits = traitsOf(what);
  if (!traits.inode && !traits.directory) return {};
  return {traits.inode.value_or(outcome), traits.directory.value_or(InodeId()),
          what.isCreate() && !what.getCreate().getReplayed()};
}

bool isEntryUnchanged(Queries& queries, schema::Command::Reader command, InodeId ino) {
  // The directory entry that the command created or removed, which others may have changed since.
  auto what = command.getDo();
  auto is = [&queries](uint64_t parent, capnp::Data::Reader name, InodeId expected) {
    auto found = queries.lookup(InodeId(parent), name);
    return found.ok() ? found->ino == expected : !expected && found.err() == Errno::NO_ENT;
  };
  if (what.isCreate()) return is(what.getCreate().getParent(), what.getCreate().getName(), ino);
  if (what.isLink()) return is(what.getLink().getParent(), what.getLink().getName(), ino);
  if (what.isUnlink())
    return is(what.getUnlink().getParent(), what.getUnlink().getName(), InodeId());
  return false;
}

}  // namespace

void CommandReplies::build(SessionId id, Rpc::ApplyParams::Reader params, PendingCommand& applied,
                           Rpc::ApplyResults::Builder results) {
  auto command = params.getCommand();
  auto what = command.getDo();
  auto outcome = applied.outcome->getRoot<schema::Outcome>().asReader();
  results.setOutcome(outcome);
  if (outcome.getErr() != Errno::OK) return;
  if (what.isAccessed()) {
    applied.invalidation = nullptr;
    return addAccessed(id, what.getAccessed(), results);
  }
  if (what.isPublish()) notePublished(id, what.getPublish());
  auto subject = subjectOf(command, InodeId(outcome.getIno()));
  auto attr = queries_.getattr(subject.ino);
  bool hasAttr = attr.ok() && addInode(id, *attr, subject.created, results);
  if (params.getWantsParent() && what.isSetattr() && hasAttr && attr->kind == schema::Kind::FILE) {
    auto store = queries_.store();
    subject.parent = meta::countedIn(store, subject.ino);
  }
  auto parent = queries_.getattr(subject.parent);
  if (parent.ok()) grants_.describe(*parent, results.initParent());

  // The reply shows the state after the change, which may be cached again.
  bool uncontended = !applied.invalidation->waits();
  applied.invalidation = nullptr;
  applied.holds.erase(subject.parent);
  auto& table = leases_.table();
  bool preempts = what.isUnlink() && table.contention().mayPreempt(subject.parent, id);
  if (what.isUnlink())
    table.noteRemoval(id, !uncontended || table.contention().isContended(subject.parent, id));
  if (params.getOwn() && !uncontended && !preempts) {
    table.noteWatchedChange(subject.parent, id);
  } else if (params.getOwn() && parent.ok()) {
    results.setParentGrant(grants_.offer(id, *parent, results.getParent()));
  }
  if (params.getOwn() && params.getWantsParent() && what.isLink() && hasAttr)
    offerSource(id, subject.ino, results);
  bool hasName = parent.ok() && isEntryUnchanged(queries_, command, subject.ino);
  if (parent.ok() && what.isRename()) hasName = addRenamed(id, what.getRename(), results);
  auto keep = results.initKeep();
  caches_.allowNames(id, hasName ? subject.parent : InodeId(), keep);
  // The next holder would wait for their invalidation.
  bool isHandedOver = what.isPublish() && leases_.table().isWantedForGrant(subject.ino);
  keep.setAttr(hasAttr && attr->nlink != 0 && !isHandedOver && caches_.allowAttributes(id, *attr));
  bool isMkdir = keep.getAttr() && what.isCreate() && attr->kind == schema::Kind::DIRECTORY;
  keep.setEmpty(isMkdir && queries_.readdir(attr->ino, 0, 1)->empty());
}

bool CommandReplies::addRenamed(SessionId id, schema::Rename::Reader rename,
                                Rpc::ApplyResults::Builder results) {
  InodeId directory(rename.getToParent());
  if (rename.getFromParent() != directory.value || leases_.confinementOf(id)) return false;
  if (queries_.lookup(directory, rename.getFromName()).err() != Errno::NO_ENT) return false;
  auto entry = queries_.lookup(directory, rename.getToName());
  if (!entry.ok()) return false;
  auto renamed = queries_.getattr(entry->ino);
  if (!renamed.ok() || !caches_.allowAttributes(id, *renamed)) return false;
  grants_.describe(*renamed, results.initRenamed());
  return true;
}

void CommandReplies::offerSource(SessionId id, InodeId file, Rpc::ApplyResults::Builder results) {
  auto store = queries_.store();
  auto source = queries_.getattr(meta::countedIn(store, file));
  if (!source.ok()) return;
  grants_.describe(*source, results.initSource());
  results.setSourceGrant(grants_.offer(id, *source, results.getSource()));
}

bool CommandReplies::addInode(SessionId id, const InodeAttr& attr, bool created,
                              Rpc::ApplyResults::Builder results) {
  if (leases_.table().heldByOther(attr.ino, id)) return false;
  // The stored outcome of a repeated request may be that of any earlier command.
  auto confinement = leases_.confinementOf(id);
  if (confinement && confinement->see(attr.ino) != Errno::OK) return false;
  if (created && grants_.mayGrantToCreator(id, attr))
    grants_.grant(id, attr.ino, results.initGrant());
  grants_.describe(attr, results.initAttr());
  return true;
}

void CommandReplies::addAccessed(SessionId id, capnp::List<schema::Access>::Reader accesses,
                                 Rpc::ApplyResults::Builder results) {
  results.setCount(caches_.watches().accessesApplied(id));
  caches_.allowNames(id, InodeId(), results.initKeep());
  std::vector<InodeAttr> cacheable;
  for (auto one : accesses) {
    auto attr = queries_.getattr(InodeId(one.getIno()));
    if (attr.ok() && attr->nlink != 0 && caches_.allowAttributes(id, *attr))
      cacheable.push_back(kj::mv(*attr));
  }
  auto list = results.initAccessed(cacheable.size());
  for (unsigned i = 0; i < list.size(); ++i) grants_.describe(cacheable[i], list[i]);
}

void CommandReplies::notePublished(SessionId id, schema::Publish::Reader publish) {
  InodeId ino(publish.getIno());
  if (publish.getPins() && queries_.isOrphan(ino)) pins_.pin(id, ino);
  if (grants_.lacksReservations(id, ino)) leases_.startRecall(ino);
}

}  // namespace dfs
