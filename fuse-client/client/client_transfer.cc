#include "fuse-client/client/client_transfer.h"

#include "common/async/detached.h"

namespace dfs {

kj::Promise<void> ClientTransfer::commitDirtyFiles() {
  // Not as an fsync would: the files keep their errors for the programs that wrote them.
  kj::Vector<kj::Promise<void>> commits;
  for (auto* file : parts_.files.all()) {
    if (!file->held() || file->recovering() || !file->dirty() || !file->publishing().idle())
      continue;
    commits.add(
        detached<Errno>(parts_.tasks, parts_.flusher.publish(kj::addRef(*file))).ignoreResult());
  }
  return kj::joinPromises(commits.releaseAsArray());
}

kj::Promise<void> ClientTransfer::prepare() {
  return commitDirtyFiles().then([this]() {
    isLeaving_ = true;
    parts_.kernel.invalidateAll();
    return parts_.kernel.invalidated();
  });
}

void ClientTransfer::cancel() {
  isLeaving_ = false;
  parts_.splitAppends.hurry(false);
  parts_.locks.resumeDowngrades();
}

std::string ClientTransfer::settle(size_t callsInProgress) {
  if (!parts_.session.leaseValid()) return "the name server";
  parts_.splitAppends.hurry(true);
  parts_.locks.suspendDowngrades();
  if (!parts_.oplog.allDurable()) parts_.oplog.syncInBackground();
  parts_.files.window().hurry();
  (void)commitDirtyFiles();
  if (parts_.accesses.pending(nullptr)) parts_.tasks.add(parts_.accesses.allKnown());
  for (auto* file : parts_.files.all()) {
    if (!file->idle()) return "I/O on inode " + std::to_string(file->ino().value);
  }
  if (parts_.reporter.hasNotes()) {
    parts_.tasks.add(parts_.reporter.sendNotes());
    return "metadata changes";
  }
  if (!parts_.storeWriter.idle()) return "the stores";
  if (!parts_.oplog.allDurable() || parts_.session.requestsInFlight() > 0 ||
      parts_.blockIds.blocksDiscarding() > 0 || parts_.accesses.pending(nullptr))
    return "metadata changes";
  auto waits = parts_.locks.holders().repeatableWaits();
  if (!waits) return "a change of file locks";
  if (*waits != callsInProgress) return "calls in progress";
  return parts_.credits.returnCredit() ? "" : "quota reservations";
}

bool ClientTransfer::waitsForKernel(InodeId ino) {
  auto* file = parts_.files.findActive(ino);
  return file != nullptr && file->kernel().waitsForKernel();
}

bool ClientTransfer::expectsAppend(InodeId ino) {
  auto* file = parts_.files.findActive(ino);
  return file != nullptr && file->appends().expectsRest();
}

void ClientTransfer::save(schema::ClientState::Builder to) {
  parts_.session.save(to.initSession());
  to.setNextBlockRequest(parts_.storeWriter.nextRequest());
  parts_.oplog.save(to);
  to.setRoot(parts_.refs.root().value);
  parts_.kernel.inodes().save(to);
  parts_.files.save(to, parts_.session.era());
  parts_.locks.holders().save(to);
  parts_.creator.save(to);
  parts_.directories.save(to);
  parts_.pastTree.save(to);
  parts_.snaps.save(to);
  parts_.snapView.save(to);
}

void ClientTransfer::restore(schema::ClientState::Reader from) {
  parts_.session.restore(from.getSession());
  parts_.storeWriter.continueAt(from.getNextBlockRequest());
  parts_.oplog.restore(from);
  parts_.refs.setRoot(InodeId(from.getRoot()));
  parts_.kernel.inodes().restore(from);
  parts_.kernel.mayHaveAcl(kRootInode, false);
  for (auto inode : from.getInodes()) parts_.kernel.mayHaveAcl(InodeId(inode.getIno()), false);
  parts_.files.restore(from, parts_.session.era());
  parts_.locks.holders().restore(from);
  parts_.creator.restore(from);
  parts_.directories.restore(from);
  parts_.pastTree.restore(from);
  parts_.snaps.restore(from);
  parts_.snapView.restore(from);
  if (parts_.session.restrictions().readOnly) parts_.accesses.disable();
  if (from.hasCrash()) restoreAfterCrash(from);
  wasRestored_ = true;
}

void ClientTransfer::restoreAfterCrash(schema::ClientState::Reader from) {
  parts_.kernel.assumeUnknownTimeouts();
  for (auto id : from.getSession().getCrashed()) predecessor_.sessions.emplace_back(id);
  for (auto ino : from.getCrash().getLockedFiles()) predecessor_.locked.emplace_back(ino);
  parts_.recovery.restore(from.getCrash(), predecessor_);
}

void ClientTransfer::resume() {
  auto lost = parts_.locks.holders().lostBy(0);
  std::set<InodeId> lostLocks(lost.begin(), lost.end());
  for (auto* file : parts_.files.all()) {
    if (predecessor_.sessions.empty()) {
      file->kernel().leaseReturned();
    } else if (lostLocks.contains(file->ino())) {
      (void)file->kernel().invalidatePages();  // The crash may have come before S3 had done so.
    }
  }
  parts_.oplog.awaitInherited(parts_.recovery.replayOf(predecessor_));
}

void ClientTransfer::recordIn(Recorder recorder) {
  parts_.session.recordIn(recorder);
  parts_.oplog.recordIn(recorder);
  parts_.kernel.inodes().recordIn(recorder);
  parts_.files.recordIn(recorder);
  parts_.recovery.recordIn(recorder);
  parts_.locks.holders().recordIn(recorder);
  parts_.directories.recordIn(recorder);
  parts_.pastTree.recordIn(recorder);
  parts_.snaps.recordIn(recorder);
}

}  // namespace dfs
