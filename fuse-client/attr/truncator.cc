#include "fuse-client/attr/truncator.h"

#include "fuse-client/attr/setattr_command.h"

namespace dfs {

Truncator::Truncator(Clock& clock, KernelCache& kernel, FileLeases& leases, Attributes& attributes)
    : clock_(clock), kernel_(kernel), leases_(leases), attributes_(attributes) {}

Task<Outcome<Attr>> Truncator::resize(kj::Own<File> file, SetAttr set, bool openForWrite,
                                      Caller caller, kj::Own<Growth> undoes) {
  auto fill = [&](schema::Command::Builder command) {
    fillSetattr(command, file->ino(), set, openForWrite, caller);
  };
  co_await file->io().doneForSync(Which::WRITES);  // also those that were given up
  Outcome<uint64_t> oldSize = Errno::NOT_LIVE;
  while (oldSize.err() == Errno::NOT_LIVE) {
    auto use = co_await leases_.exclusive(kj::addRef(*file));
    // After any other refusal the command goes without a lease, and the name server picks the error.
    if (use.err() == Errno::STALE || use.err() == Errno::IO) co_return use.err();
    auto leased = leases_.guard(*file, use.ok() ? kj::mv(*use) : kj::Own<LeaseUse>());
    auto suspensions = file->lease().suspensions();
    co_await leased.lock(LeasedFile::Mode::EXCLUSIVE);
    co_await leased.lockCommits();
    if (undoes.get() != nullptr && !undoes->mayBeUndone(*file)) co_return Errno::AGAIN;
    leased.beginChange();
    if (use.ok()) {
      auto err = co_await leased.commit();  // also fails if the lease was lost while locking
      if (err != Errno::OK && file->lease().suspensions() != suspensions) continue;  // S8
      if (err != Errno::OK) co_return err;
    }
    oldSize = co_await leased.resize(set.to.size, fill, set.onlyEra);
  }
  if (!oldSize.ok()) co_return oldSize.err();
  if (set.to.size > *oldSize && file->held())
    co_await file->kernel().zeroTail(*oldSize, set.to.size);
  co_return co_await attributes_.get(file->ino(), AttrPurpose::OWN);
}

Task<Outcome<Attr>> Truncator::undoWrite(kj::Own<File> file, kj::Own<Growth> growth, SetAttr set) {
  // V10. Others may have extended the file by now, so only what the failed call wrote behind the end is removed, and only if nobody has
  // changed the file since.
  co_await file->io().done(Which::WRITES);  // also those that were given up
  SetAttr cut;
  cut.size = true;
  // Not what earlier calls have written while this one seemed to be under way.
  cut.to.size = kj::max(set.to.size, growth->sizeBefore());
  cut.onlyEra = set.onlyEra;
  if (growth->mayBeUndone(*file) && cut.to.size < file->map().size()) {
    auto done = co_await resize(kj::addRef(*file), cut, true, Caller(), kj::addRef(*growth));
    if (done.err() != Errno::AGAIN) co_return kj::mv(done);
  }
  co_return co_await attributes_.get(file->ino(), AttrPurpose::OWN);
}

Task<bool> Truncator::isProgramsCut(kj::Own<File> file, uint64_t size, int32_t tid) {
  KJ_IF_MAYBE(callers, kernel_.callers()) {
    auto now = callers->truncating(tid);
    while (now == InCall::RUNS) {
      co_await clock_.sleep(1);
      now = callers->truncating(tid);
    }
    if (now != InCall::UNSEEN) co_return now == InCall::YES;
  }
  // The kernel cuts to the size that it was told.
  auto& known = file->kernel().view().size();
  co_return size<known.min || size> known.max;
}

}  // namespace dfs
