// Writes past the kernel's pages (O_DIRECT) that fail, and the truncation that the kernel sends then (V10). Others may have made the
// file longer by now, so only this is done of it: what the failed call has written behind the end goes, if nobody has changed the
// file since. A program that cuts the file itself at that moment is told apart by the call that its thread is in.

#include "fuse-client/vfs/client.h"

namespace dfs {

Client::DirectPart::DirectPart(File& file, FileHandle handle, int32_t tid) {
  auto& last = file.direct;
  bool goesOn = last.get() != nullptr && last->underWay > 0 && last->handle == handle && last->tid == tid;
  if (!goesOn) {
    last = kj::refcounted<DirectCall>();
    last->handle = handle;
    last->tid = tid;
  }
  call_ = kj::addRef(*last);
  ++call_->underWay;
}

Client::DirectPart::~DirectPart() noexcept(false) {
  --call_->underWay;
  if (!written_) call_->failed = true;
}

Task<bool> Client::isProgramsCut(kj::Own<File> file, uint64_t size, int32_t tid) {
  KJ_IF_MAYBE(callers, callers_) {
    auto now = callers->truncating(tid);
    while (now == Truncating::RUNS) {
      co_await env_.clock.timer().afterDelay(1 * kj::MILLISECONDS);
      now = callers->truncating(tid);
    }
    if (now != Truncating::UNSEEN) co_return now == Truncating::YES;
  }
  // The kernel cuts to the size that it was told.
  co_return file->told.known() && file->told.size() != size;
}

Task<Outcome<Attr>> Client::cutAfterWrite(kj::Own<File> file, kj::Own<DirectCall> call, SetAttr set,
                                          bool openForWrite, Caller caller) {
  auto ino = file->ino;
  bool programs = co_await isProgramsCut(kj::addRef(*file), set.to.size, caller.tid);
  if (programs) {
    auto done = co_await setattrNow(ino, set, openForWrite, kj::mv(caller));
    co_return kj::mv(done);
  }
  co_await file->pages->done(Which::WRITES);  // also those that were given up
  auto& growth = *call->growth;
  SetAttr cut;
  cut.size = true;
  // Not what earlier calls have written while this one seemed to be under way.
  cut.to.size = kj::max(set.to.size, growth.before);
  cut.onlyEra = set.onlyEra;
  if (growth.mayBeUndone(*file) && cut.to.size < file->contents.map.size()) {
    auto done = co_await resizeNow(kj::addRef(*file), cut, true, Caller(), kj::addRef(growth));
    if (done.err() != Errno::AGAIN) co_return kj::mv(done);
  }
  auto answer = co_await getattrNow(ino, For::OWN);
  if (answer.ok()) noteTold(*file, answer->size, true);
  co_return kj::mv(answer);
}

}  // namespace dfs
