#include "fuse-client/write/journals.h"

namespace dfs {

Journals::Journals(FileTable& files, Flusher& flusher, kj::TaskSet& tasks, JournalBudget& budget,
                   bool enabled)
    : files_(files), flusher_(flusher), tasks_(tasks), budget_(budget), enabled_(enabled) {}

kj::Own<WriteJournal::Entry> Journals::add(LeasedFile& leased, FileChange change) {
  if (budget_.takeFlushDue()) {
    // In the background, so that writers seldom meet the limit.
    for (auto other : files_.all()) {
      bool due = !other->contents().journal().empty() && other->publishing().idle() &&
                 !other->recovering();
      if (due) tasks_.add(flusher_.publish(kj::addRef(*other)).ignoreResult());
    }
  }
  return leased.addToJournal(budget_, kj::mv(change));
}

void Journals::addDone(LeasedFile& leased, FileChange::Kind kind, uint64_t index, uint32_t from,
                       uint32_t to) {
  if (!enabled_ || from >= to) return;
  auto entry = add(leased, {kind, index * leased.map().blockBytes() + from, to - from, nullptr});
  leased.completeInJournal(*entry);
}

Errno Journals::addStalePages(File& file, uint64_t offset, kj::Array<kj::byte> data) {
  if (!enabled_ || file.mappedOrigin().get() == nullptr) return Errno::IO;
  auto bytes = static_cast<uint32_t>(data.size());
  listener_->keepPages(file, {FileChange::Kind::PAGES, offset, bytes, kj::mv(data)});
  return Errno::OK;
}

}  // namespace dfs
