#include "fuse-client/ops/write_reporter.h"

namespace dfs {
namespace {

constexpr auto kOrderPatienceMax = 300 * kj::MILLISECONDS;
constexpr auto kOrderPatienceMin = 20 * kj::MILLISECONDS;  // with less, waiting is rarely of use
constexpr int64_t kOrderPatiencePercent = 3;
constexpr auto kNotesGather =
    10 * kj::MILLISECONDS;                          // another command may take them along meanwhile
constexpr auto kNotesGap = 200 * kj::MILLISECONDS;  // between notes of a continuous write

}  // namespace

WriteReporter::WriteReporter(Session& session, KernelCache& kernel, Mutations& mutations,
                             Flusher& flusher, InodeRefs& refs, kj::TaskSet& tasks)
    : session_(session),
      mutations_(mutations),
      flusher_(flusher),
      tasks_(tasks),
      timer_(session.clock().timer()),
      watched_(session, kernel.inodes(), refs, tasks),
      patience_(kOrderPatienceMax),
      refilledAt_(timer_.now()) {}

bool WriteReporter::isPrompt(File& file) {
  return watched_.contains(file) && !watchedCloses_.isHigh(timer_.now());
}

void WriteReporter::written(File& file) {
  file.noteChanged();
  if (!isPrompt(file)) return;
  mutations_.notes().add({file.ino(), FileNotes::Kind::WRITTEN, session_.clock().bootMs()});
  file.report().noted(file.changes());
  sendSoon(false);
}

void WriteReporter::closed(File& file, bool isWhole) {
  if (file.isOpenForWrite()) return;
  auto& report = file.report();
  report.closed(session_.clock().bootMs());
  auto close = file.pendingClose();
  if (!close) return;
  bool isWatched = watched_.contains(file);
  report.watched().version = 0;  // it may be moved before it is opened again
  if (!isWhole || file.unlinked() || (!close->followsChange && !isWatched)) return report.discard();
  if (isWatched) watchedCloses_.add(timer_.now());
  flusher_.noteCloseIfCommitted(file);
  if (file.pendingClose()) {
    if (isWatched && !watchedCloses_.isHigh(timer_.now()) && mayWait())
      tasks_.add(commitClose(kj::addRef(file)));
  } else if (isWatched || !file.held()) {
    sendSoon(true);
  }
}

// --- the order of closes and later changes ---

void WriteReporter::willMove(File& file, InodeId toDirectory) {
  if (file.pendingClose() && watched_.containsFilesIn(toDirectory) && mayWait())
    tasks_.add(commitClose(kj::addRef(file)));
}

bool WriteReporter::mayWait() {
  auto elapsed = timer_.now() - std::exchange(refilledAt_, timer_.now());
  patience_ = std::min(kOrderPatienceMax, patience_ + elapsed / 100 * kOrderPatiencePercent);
  return patience_ >= kOrderPatienceMin;
}

Task<void> WriteReporter::commitClose(kj::Own<File> file) {
  ++closesInFlight_;
  co_await attempt(flusher_.publish(kj::addRef(*file)));
  flusher_.noteCloseIfCommitted(*file);
  sendSoon(true);
  --closesInFlight_;
  closeEnded_.wake();
}

Task<void> WriteReporter::closesReported() {
  auto began = timer_.now(), deadline = began + patience_;
  while (closesInFlight_ != 0 && timer_.now() < deadline)
    co_await closeEnded_.next().exclusiveJoin(timer_.atTime(deadline));
  patience_ -= timer_.now() - began;
}

// --- sending ---

void WriteReporter::sweep(File& file) {
  flusher_.noteCloseIfCommitted(file);
  bool awaitsCommit = file.held() && file.dirty() && !file.recovering() && file.publishing().idle();
  if (awaitsCommit && file.pendingClose() && isPrompt(file)) flusher_.publishInBackground(file);
}

void WriteReporter::endSweep() {
  sendSoon(false);
}

void WriteReporter::sendSoon(bool isUrgent) {
  if (mutations_.notes().empty()) return;
  if (isUrgent) {
    isUrgent_ = true;
    becameUrgent_.wake();
  }
  if (!std::exchange(isSending_, true)) tasks_.add(sendWhileAny());
}

Task<void> WriteReporter::sendWhileAny() {
  do {
    co_await timer_.afterDelay(kNotesGather);
    isUrgent_ = false;
    co_await attempt(kj::Promise<void>(mutations_.sendNotes()));
    if (!isUrgent_) co_await timer_.afterDelay(kNotesGap).exclusiveJoin(becameUrgent_.next());
  } while (session_.watchedVersion() != 0 && !mutations_.notes().empty());
  isSending_ = false;
}

}  // namespace dfs
