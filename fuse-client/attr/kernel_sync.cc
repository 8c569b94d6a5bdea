#include "fuse-client/attr/kernel_sync.h"

namespace dfs {
namespace {

constexpr uint64_t kStorePatienceMs = 1'000;

}  // namespace

KernelSync::KernelSync(Env& env, FileTable& files, Reader& reader, kj::TaskSet& tasks)
    : env_(env), files_(files), reader_(reader), tasks_(tasks) {}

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
  auto sequence = file->leaseSequence();
  co_await file->pages().done(Which::EARLY);  // size and times are not known before
  if (file->recovering()) {
    if (purpose != AttrPurpose::LISTING) co_await file->recovered();
    co_return Errno::STALE;
  }
  if (file->lease().droppedAfter(asked)) co_return Errno::STALE;
  file->learnBlockBytes(attr.blockBytes);
  auto end = file->map().size();
  if (purpose != AttrPurpose::OWN) {
    auto err = co_await dropBefore(kj::addRef(*file), attr, version, purpose, tid);
    if (err != Errno::OK) co_return err;
    bool mustBeAccepted = purpose == AttrPurpose::READ && file->pages().unsure();
    if (!mustBeAccepted && mayMissOwnEnd(*file, tid)) {
      end = file->held() ? file->map().size() : attr.size;
      err = co_await tellOwnEnd(kj::addRef(*file), end, purpose);
      if (err != Errno::OK) co_return err;
    }
  }
  if (file->leaseSequence() != sequence)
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
  auto size = file->held() ? file->map().size() : attr.size;
  if (file->kernelSize().telling()) {
    if (purpose == AttrPurpose::LISTING) co_return Errno::STALE;
    bool told = co_await toldByAnother(kj::addRef(*file), purpose);
    if (!told) co_return Errno::OK;
    if (!(file->pages().version() == version))
      co_return Errno::STALE;  // perhaps older than what was told
  }
  auto& told = file->kernelSize();
  if (mustTellGrowth(*file, size)) {
    if (purpose == AttrPurpose::LISTING) co_return Errno::STALE;
    auto err = co_await tellGrowth(kj::addRef(*file), size, version, purpose);
    co_return err;
  }
  auto sequence = file->leaseSequence();
  auto& pages = file->pages();
  bool other = !file->held() && !(pages.version() == version);
  if (pages.mayBe() && (other || pages.unsure()) && !(told.known() && told.sure())) {
    co_await answersTaken(kj::addRef(*file));
    if (file->leaseSequence() != sequence) co_return Errno::STALE;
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
  // Only what lies behind the end that the kernel knows is ever stored: no program has put anything there through a mapping.
  // Of a file just opened that is not known: the answer does, but amid a WRITE it would be passed over.
  bool known = file.kernelSize().known() || file.pages().any(Which::WRITES);
  return files_.hasKernel() && file.isOpen() && known && size > file.kernelSize().size();
}

Task<Errno> KernelSync::tellGrowth(kj::Own<File> file, uint64_t size, DataVersion version,
                                   AttrPurpose purpose) {
  // The kernel takes the attributes of an answer only if since it asked for them it has not been told of others, by another answer
  // or a drop of ours, and no WRITE has ended. Where several programs are at the file one of them would go by a size that is over.
  // What is stored in its cache makes the file longer for it whatever else is on its way.
  auto telling = file->kernelSize().beginTelling();
  auto sequence = file->leaseSequence();
  if (!file->kernelSize().sure()) co_await answersTaken(kj::addRef(*file));
  if (file->leaseSequence() != sequence) co_return Errno::STALE;
  if (file->pages().mayBe()) tasks_.add(file->pages().drop());
  file->pages().are(version);
  co_await file->pages().dropped();
  auto err = co_await storeEndFor(purpose, kj::addRef(*file), size);
  if (file->leaseSequence() != sequence) co_return Errno::STALE;
  if (err == Errno::OK) {
    file->noteKernelSize(size, true);
    file->kernelSize().takeGrowth();
  }
  // If it could not be had the next answer tries again.
  co_return err == Errno::STALE ? err : Errno::OK;
}

bool KernelSync::mayMissOwnEnd(File& file, int32_t tid) {
  return files_.hasKernel() && file.isOpen() &&
         file.kernelSize().mayMissGrowth(tid, env_.clock.bootMs());
}

Task<Errno> KernelSync::tellOwnEnd(kj::Own<File> file, uint64_t size, AttrPurpose purpose) {
  // Until then the kernel passes attributes over: the caller would be told an end up to which he could not read.
  while (file->kernelSize().telling()) co_await file->kernelSize().tellingEnded();
  auto grownMs = file->kernelSize().takeGrowth();
  if (grownMs == 0 || size == 0) co_return Errno::OK;
  auto telling = file->kernelSize().beginTelling();
  auto err = co_await storeEndFor(purpose, kj::addRef(*file), size);
  if (err != Errno::OK) file->kernelSize().returnGrowth(grownMs);
  co_return err == Errno::STALE ? err : Errno::OK;
}

Task<bool> KernelSync::toldByAnother(kj::Own<File> file, AttrPurpose purpose) {
  bool over = false;
  auto late = env_.clock.timer().afterDelay(kStorePatienceMs * kj::MILLISECONDS).fork();
  auto mark = late.addBranch().then([&over]() { over = true; }).eagerlyEvaluate(nullptr);
  while (file->kernelSize().telling()) {
    if (over && purpose != AttrPurpose::READ) co_return false;
    auto next = over ? file->kernelSize().tellingEnded()
                     : file->kernelSize().tellingEnded().exclusiveJoin(late.addBranch());
    co_await kj::mv(next);
  }
  co_return true;
}

Task<Errno> KernelSync::storeEndFor(AttrPurpose purpose, kj::Own<File> file, uint64_t size) {
  auto storing = kj::Promise<Errno>(storeEnd(kj::mv(file), size));
  if (purpose != AttrPurpose::READ) {
    // Attributes are told all the same when the storage daemons do not answer.
    auto late = env_.clock.timer().afterDelay(kStorePatienceMs * kj::MILLISECONDS);
    storing = storing.exclusiveJoin(late.then([]() { return Errno::TIMED_OUT; }));
  }
  co_return co_await kj::mv(storing);
}

Task<Errno> KernelSync::storeEnd(kj::Own<File> file, uint64_t size) {
  auto last = size - 1;
  auto sequence = file->leaseSequence();
  auto before = file->pages().begun();
  // A READ under way has its pages locked, and the drop has left out those from where the file ended before.
  while (file->pages().locked(file->kernelSize().size(), size, before))
    co_await file->pages().next();
  auto drops = file->pages().drops();
  auto data = co_await reader_.lastByte(kj::addRef(*file), size);
  if (file->pages().drops() != drops || file->leaseSequence() != sequence) co_return Errno::STALE;
  // A byte that is lost must not keep programs from what lies before it. A zero in its place is seen by nobody: the kernel asks for the
  // page, unless it takes it for all of it.
  bool lost = data.err() == Errno::NO_BLOCK || data.err() == Errno::IO;
  if (lost && last != pageStart(last)) data = kj::heapArray<kj::byte>({0});
  if (!data.ok()) co_return data.err();
  co_await file->pages().store(last, kj::mv(*data));
  co_return Errno::OK;
}

}  // namespace dfs
