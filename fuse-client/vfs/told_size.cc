// The size by which the kernel goes, and how it gets to know that a file has grown (V7).

#include "fuse-client/vfs/client.h"

namespace dfs {
namespace {

constexpr uint64_t kAnswerTakenMs = 20;  // until a program that was told something goes by it, on a busy machine too
constexpr uint64_t kStorePatienceMs = 1'000;

}  // namespace

void Client::noteTold(File& file, uint64_t size, bool sure) {
  // Who opens the file asks again before he reads.
  if (file.handles.empty()) {
    file.told.forget();
  } else {
    file.told.told(size, sure, nowMs());
  }
}

bool Client::mustTellGrowth(const File& file, uint64_t size) const {
  // Only what lies behind the end that the kernel knows is ever stored: no program has put anything there through a mapping.
  // Of a file just opened that is not known: the answer does, but amid a WRITE it would be passed over.
  bool known = file.told.known() || file.pages->any(Which::WRITES);
  return kernel_.caches != nullptr && !file.handles.empty() && known && size > file.told.size();
}

Task<void> Client::answersTaken(kj::Own<File> file) {
  // One program takes what it was told before it asks again; of several it is not known who was told.
  auto untaken = file->told.toldAtMs() + kAnswerTakenMs;
  if (file->handles.size() > 1 && nowMs() < untaken) {
    co_await env_.clock.timer().afterDelay((untaken - nowMs()) * kj::MILLISECONDS);
  }
}

Task<Errno> Client::tellGrowth(kj::Own<File> file, uint64_t size, DataVersion version,
                               For purpose) {
  // The kernel takes the attributes of an answer only if since it asked for them it has not been told of others, by another answer
  // or a drop of ours, and no WRITE has ended. Where several programs are at the file one of them would go by a size that is over.
  // What is stored in its cache makes the file longer for it whatever else is on its way.
  auto telling = file->told.beginTelling();
  auto sequence = file->lease->sequence();
  if (!file->told.sure()) co_await answersTaken(kj::addRef(*file));
  if (file->lease->sequence() != sequence) co_return Errno::STALE;
  if (file->pages->mayBe()) tasks_.add(file->pages->drop());
  file->pages->are(version);
  co_await file->pages->dropped();
  auto err = co_await storeEndFor(purpose, kj::addRef(*file), size);
  if (file->lease->sequence() != sequence) co_return Errno::STALE;
  if (err == Errno::OK) {
    noteTold(*file, size, true);
    file->told.takeGrowth();
  }
  // If it could not be had the next answer tries again.
  co_return err == Errno::STALE ? err : Errno::OK;
}

bool Client::mayMissOwnEnd(const File& file, int32_t tid) {
  return kernel_.caches != nullptr && !file.handles.empty() && file.told.mayMissGrowth(tid, nowMs());
}

Task<Errno> Client::tellOwnEnd(kj::Own<File> file, uint64_t size, For purpose) {
  // Until then the kernel passes attributes over: the caller would be told an end up to which he could not read.
  while (file->told.telling()) co_await file->told.tellingEnded();
  auto grownMs = file->told.takeGrowth();
  if (grownMs == 0 || size == 0) co_return Errno::OK;
  auto telling = file->told.beginTelling();
  auto err = co_await storeEndFor(purpose, kj::addRef(*file), size);
  if (err != Errno::OK) file->told.returnGrowth(grownMs);
  co_return err == Errno::STALE ? err : Errno::OK;
}

Task<Errno> Client::storeEndFor(For purpose, kj::Own<File> file, uint64_t size) {
  auto storing = kj::Promise<Errno>(storeEnd(kj::mv(file), size));
  if (purpose != For::READ) {
    // Attributes are told all the same when the storage daemons do not answer.
    auto late = env_.clock.timer().afterDelay(kStorePatienceMs * kj::MILLISECONDS);
    storing = storing.exclusiveJoin(late.then([]() { return Errno::TIMED_OUT; }));
  }
  co_return co_await kj::mv(storing);
}

Task<bool> Client::toldByAnother(kj::Own<File> file, For purpose) {
  bool over = false;
  auto late = env_.clock.timer().afterDelay(kStorePatienceMs * kj::MILLISECONDS).fork();
  auto mark = late.addBranch().then([&over]() { over = true; }).eagerlyEvaluate(nullptr);
  while (file->told.telling()) {
    if (over && purpose != For::READ) co_return false;
    auto next = over ? file->told.tellingEnded() : file->told.tellingEnded().exclusiveJoin(late.addBranch());
    co_await kj::mv(next);
  }
  co_return true;
}

Task<Errno> Client::storeEnd(kj::Own<File> file, uint64_t size) {
  auto last = size - 1;
  auto sequence = file->lease->sequence();
  auto before = file->pages->begun();
  // A READ under way has its pages locked, and the drop has left out those from where the file ended before.
  while (file->pages->locked(file->told.size(), size, before)) co_await file->pages->next();
  auto drops = file->pages->drops();
  auto data = co_await lastByte(kj::addRef(*file), size);
  if (file->pages->drops() != drops || file->lease->sequence() != sequence) co_return Errno::STALE;
  // A byte that is lost must not keep programs from what lies before it. A zero in its place is seen by nobody: the kernel asks for the
  // page, unless it takes it for all of it.
  bool lost = data.err() == Errno::NO_BLOCK || data.err() == Errno::IO;
  if (lost && last != pageStart(last)) data = kj::heapArray<kj::byte>({0});
  if (!data.ok()) co_return data.err();
  co_await file->pages->store(last, kj::mv(*data));
  co_return Errno::OK;
}

Task<Outcome<kj::Array<kj::byte>>> Client::lastByte(kj::Own<File> file, uint64_t size) {
  auto last = size - 1;
  auto index = last / file->blockBytes;
  kj::Own<LeaseUse> use;
  std::vector<ReadSlice> slices;
  uint64_t view = 0;
  if (file->held()) {
    if (file->lease->leaving()) co_return Errno::STALE;
    use = file->lease->use();
    auto err = co_await ensureRows(kj::addRef(*file), index, index);
    if (err != Errno::OK) co_return err;
    if (!use->good() || file->contents.map.size() < size) co_return Errno::STALE;
    slices = file->contents.map.slices(last, 1);
    view = file->lease->view();
  } else {
    auto rows = co_await rowsOf(*file, index, index + 1);
    if (rows->err != Errno::OK) co_return rows->err;
    if (rows->map.size() < size) co_return Errno::STALE;  // longer: the next answer tells that
    slices = rows->map.slices(last, 1);
    view = rows->view;
  }
  auto data = co_await readSlices(slices, view);
  co_return kj::mv(data);
}

void Client::noteOwnWrite(File& file, const WriteHow& how, uint64_t kernelEnd) {
  // An append's bytes it has put where it knew the end, which others may have moved: then the next answer tells the growth.
  bool passedOver = file.told.firstAnswerUnderWay();
  file.told.grownHere(kernelEnd, how.tid, nowMs());
  if (how.append || passedOver || kernelEnd >= file.contents.map.size()) {
    noteTold(file, kj::max(file.told.size(), kernelEnd), true);
  }
}

}  // namespace dfs
