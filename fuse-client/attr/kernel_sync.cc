#include "fuse-client/attr/kernel_sync.h"

#include "fuse-client/attr/thread_progress.h"

namespace dfs {
namespace {

constexpr uint64_t kRaiseTimeoutMs = 1'000;

}  // namespace

KernelSync::KernelSync(Env& env, KernelCache& kernel, FileTable& files, Reader& reader,
                       kj::TaskSet& tasks)
    : env_(env), kernel_(kernel), files_(files), reader_(reader), tasks_(tasks) {}

Task<Outcome<Attr>> KernelSync::deliver(Attr attr, DataVersion version, uint64_t asked,
                                        AttrPurpose purpose, int32_t tid) {
  if (attr.kind != schema::Kind::FILE) co_return kj::mv(attr);
  // Held when it was asked and not any more: the answer may be older than our own publish.
  if (files_.droppedAfter(attr.ino, asked)) co_return Errno::STALE;
  auto found = files_.find(attr.ino);
  if (found == nullptr) co_return kj::mv(attr);
  if (purpose != AttrPurpose::OWN && found->mayReportEarlyWrites(tid)) {
    found->putWithEarlyWrites(attr);
    co_return kj::mv(attr);
  }
  auto file = kj::addRef(*found);
  auto transitions = file->lease().transitions();
  co_await file->pages().done(Which::EARLY);  // size and times are not known before
  if (file->recovering()) {
    if (purpose != AttrPurpose::LISTING) co_await file->recovered();
    co_return Errno::STALE;
  }
  if (file->lease().droppedAfter(asked)) co_return Errno::STALE;
  file->learnBlockBytes(attr.blockBytes);
  auto end = file->map().size();
  if (purpose != AttrPurpose::OWN) {
    file->kernelSize().threadHasRun(tid);
    auto deadlineMs = env_.clock.bootMs() + kRaiseTimeoutMs;
    auto err = co_await dropBefore(kj::addRef(*file), attr, version, purpose, tid);
    if (err != Errno::OK) co_return err;
    bool mustBeAccepted = purpose == AttrPurpose::READ && file->pages().unsure();
    bool hasTimedOut = purpose != AttrPurpose::READ && env_.clock.bootMs() >= deadlineMs;
    if (!mustBeAccepted && !hasTimedOut && mayMissOwnEnd(*file, tid)) {
      if (file->lease().transitions() != transitions) co_return Errno::STALE;
      end = file->held() ? file->map().size() : attr.size;
      err = co_await tellOwnEnd(kj::addRef(*file), end, purpose);
      if (err != Errno::OK) co_return err;
    }
  }
  if (file->lease().transitions() != transitions)
    co_return Errno::STALE;  // size and times are no longer known here
  if (file->held()) {
    // Not what has come since: of that the kernel may not know yet.
    attr.size = purpose == AttrPurpose::OWN ? file->map().size() : kj::min(end, file->map().size());
    file->contents().putInto(attr);
  }
  file->pages().toldTime(attr.mtime);
  co_return kj::mv(attr);
}

Task<Errno> KernelSync::dropBefore(kj::Own<File> file, const Attr& attr, DataVersion version,
                                   AttrPurpose purpose, int32_t tid) {
  auto& guard = file->replyGuard();
  if (file->pages().unsure() && guard.blocks(tid)) {
    if (purpose != AttrPurpose::LISTING) co_await guard.wait();
    co_return Errno::STALE;
  }
  auto transitions = file->lease().transitions();
  if (file->kernelSize().telling()) {
    if (purpose == AttrPurpose::LISTING) co_return Errno::STALE;
    bool told = co_await toldByAnother(kj::addRef(*file), purpose);
    if (!told) co_return Errno::OK;
    if (file->lease().transitions() != transitions || !(file->pages().version() == version))
      co_return Errno::STALE;  // perhaps older than what was told
  }
  auto size = file->held() ? file->map().size() : attr.size;
  auto& told = file->kernelSize();
  if (mustTellGrowth(*file, size)) {
    if (purpose == AttrPurpose::LISTING) co_return Errno::STALE;
    auto err = co_await tellGrowth(kj::addRef(*file), size, version, purpose);
    co_return err;
  }
  auto& pages = file->pages();
  bool other = !file->held() && !(pages.version() == version);
  if (pages.mayBe() && (other || pages.unsure()) && !(told.known() && told.sure())) {
    co_await answersTaken(kj::addRef(*file));
    if (file->lease().transitions() != transitions) co_return Errno::STALE;
  }
  if (purpose == AttrPurpose::READ && !file->held() && told.exceeds(size) &&
      pages.any(Which::WRITES)) {
    co_await pages.done(Which::WRITES);  // with their pages locked, the reply could not come first
    co_return Errno::STALE;
  }
  invalidate(*file, {size, file->held() ? file->contents().mtime() : attr.mtime, version, other},
             purpose, tid);
  co_await pages.dropped();
  co_return Errno::OK;
}

void KernelSync::invalidate(File& file, const Reply& reply, AttrPurpose purpose, int32_t tid) {
  auto& pages = file.pages();
  auto& told = file.kernelSize();
  bool changed = reply.isOtherVersion || pages.mixed();
  bool drop = pages.mayBe() && (changed || pages.unsure());
  bool shrunk = told.exceeds(reply.size);
  bool reliesOnReply = shrunk || (file.held() ? !(told.sure() && told.size() >= reply.size)
                                              : file.isOpen() && !told.known());
  if (purpose == AttrPurpose::READ) {
    // If the kernel discards the reply, this read uses the old pages.
    reliesOnReply = changed && (shrunk || !told.known()) && !file.replyGuard().isOvertaken();
  }
  if (drop) pages.dropBefore(reply.mtime, reliesOnReply);
  // After a discarded reply a short READ corrects the size, unless a WRITE overtakes that too.
  if (file.isOpen() && (shrunk || (changed && pages.unsure()))) file.replyGuard().begin(tid);
  if (drop || file.held() || !pages.present()) pages.are(reply.version);
  if (!file.held()) {
    file.noteKernelSize(reply.size, told.known() && !shrunk && (told.sure() || drop));
  } else if (shrunk) {
    file.noteKernelSize(reply.size, false);
  }
}

Task<void> KernelSync::answersTaken(kj::Own<File> file) {
  // One program takes what it was told before it asks again; of several it is not known who was told.
  auto untaken = file->kernelSize().toldAtMs() + ReplyGuard::kProcessedMs;
  if (file->openCount() > 1 && env_.clock.bootMs() < untaken) {
    co_await env_.clock.timer().afterDelay((untaken - env_.clock.bootMs()) * kj::MILLISECONDS);
  }
}

bool KernelSync::mustTellGrowth(File& file, uint64_t size) {
  // The kernel's size of a file just opened is not known. The reply sets it, but during a WRITE the kernel would discard the reply.
  bool known = file.kernelSize().known() || file.pages().any(Which::WRITES);
  return files_.hasKernel() && file.isOpen() && known && size > file.kernelSize().size();
}

Task<Errno> KernelSync::tellGrowth(kj::Own<File> file, uint64_t size, DataVersion version,
                                   AttrPurpose purpose) {
  // The kernel takes the attributes of an answer only if since it asked for them it has not been told of others, by another answer
  // or a drop of ours, and no WRITE has ended. Where several programs are at the file one of them would go by a size that is over.
  // A notification raises its size regardless.
  auto telling = file->kernelSize().beginTelling();
  auto transitions = file->lease().transitions();
  if (!file->kernelSize().sure()) co_await answersTaken(kj::addRef(*file));
  if (file->lease().transitions() != transitions) co_return Errno::STALE;
  if (file->pages().mayBe()) tasks_.add(file->pages().drop());
  file->pages().are(version);
  auto begun = file->pages().begun();
  co_await file->pages().dropped();
  if (file->lease().transitions() != transitions) co_return Errno::STALE;
  auto err = co_await withTimeout(purpose, raiseToRemoteSize(kj::addRef(*file), size, begun));
  if (err == Errno::TIMED_OUT) file->pages().mix();  // the second drop may be missing
  if (file->lease().transitions() != transitions) co_return Errno::STALE;
  // If it could not be had the next answer tries again.
  co_return err == Errno::STALE ? err : Errno::OK;
}

bool KernelSync::mayMissOwnEnd(File& file, int32_t tid) {
  return files_.hasKernel() && file.isOpen() && file.kernelSize().mayMissGrowth(tid);
}

Task<Errno> KernelSync::tellOwnEnd(kj::Own<File> file, uint64_t size, AttrPurpose purpose) {
  // Until then the kernel passes attributes over: the caller would be told an end up to which he could not read.
  if (size == 0) co_return Errno::OK;
  auto growths = file->kernelSize().growths();
  auto telling = file->kernelSize().beginTelling();
  auto err = co_await withTimeout(purpose, raiseSize(kj::addRef(*file), size));
  if (err == Errno::OK) file->kernelSize().confirmGrowths(growths);
  co_return err == Errno::STALE ? err : Errno::OK;
}

Task<bool> KernelSync::toldByAnother(kj::Own<File> file, AttrPurpose purpose) {
  bool over = false;
  auto late = env_.clock.timer().afterDelay(kRaiseTimeoutMs * kj::MILLISECONDS).fork();
  auto mark = late.addBranch().then([&over]() { over = true; }).eagerlyEvaluate(nullptr);
  while (file->kernelSize().telling()) {
    if (over && purpose != AttrPurpose::READ) co_return false;
    auto next = over ? file->kernelSize().tellingEnded()
                     : file->kernelSize().tellingEnded().exclusiveJoin(late.addBranch());
    co_await kj::mv(next);
  }
  co_return true;
}

kj::Promise<Errno> KernelSync::withTimeout(AttrPurpose purpose, kj::Promise<Errno> raising) {
  if (purpose == AttrPurpose::READ) return raising;
  // A READ that waits for unreachable stores keeps its pages locked, and must not block a stat.
  auto late = env_.clock.timer().afterDelay(kRaiseTimeoutMs * kj::MILLISECONDS);
  return raising.exclusiveJoin(late.then([]() { return Errno::TIMED_OUT; }));
}

Task<Errno> KernelSync::raiseToRemoteSize(kj::Own<File> file, uint64_t size, uint64_t begun) {
  auto transitions = file->lease().transitions();
  auto err = co_await raiseSize(kj::addRef(*file), size);
  if (err != Errno::OK) co_return err;
  if (file->lease().transitions() == transitions) file->noteKernelSize(size, true);
  if (!file->isOpenForWrite()) co_return Errno::OK;
  co_await file->pages().done(Which::READS);  // a writer may be waiting for one of their pages
  if (auto writer = file->kernelSize().grownBy(); writer != 0)
    co_await untilThreadHasRun(env_.clock, kernel_.callers(), writer);
  co_await file->pages().dropAfterRacingWrite(begun);
  co_return Errno::OK;
}

Task<Errno> KernelSync::raiseSize(kj::Own<File> file, uint64_t size) {
  auto transitions = file->lease().transitions();
  auto before = file->pages().begun();
  // A READ under way has its pages locked, and the drop has left out those from where the file ended before.
  while (file->pages().locked(file->kernelSize().size(), size, before))
    co_await file->pages().next();
  auto drops = file->pages().drops();
  auto err = co_await reader_.confirmSize(kj::addRef(*file), size);
  if (file->pages().drops() != drops || file->lease().transitions() != transitions)
    co_return Errno::STALE;
  if (err != Errno::OK) co_return err;
  co_await file->pages().raiseSize(size);
  if (!file->held() || file->map().size() >= size) co_return Errno::OK;
  file->pages().mix();  // truncated meanwhile: the last page could read as zeros up to `size`
  co_return Errno::STALE;
}

}  // namespace dfs
