#include "fuse-client/write/journals.h"

namespace dfs {

Journals::Journals(Env& env, FileTable& files, Flusher& flusher, kj::TaskSet& tasks,
                   JournalBudget& budget, bool enabled)
    : env_(env),
      files_(files),
      flusher_(flusher),
      tasks_(tasks),
      budget_(budget),
      enabled_(enabled) {}

kj::Own<WriteJournal::Entry> Journals::add(File& file, FileChange change) {
  if (budget_.takeFlushDue()) {
    // In the background, so that writers seldom meet the limit.
    for (auto other : files_.all()) {
      bool due = !other->contents().journal().empty() && other->publishing().idle() &&
                 !other->recovering();
      if (due) tasks_.add(flusher_.publish(kj::addRef(*other)).ignoreResult());
    }
  }
  return file.contents().journal().add(budget_, kj::mv(change), env_.clock.bootMs());
}

void Journals::addDone(File& file, FileChange::Kind kind, uint64_t index, uint32_t from,
                       uint32_t to) {
  if (!enabled_ || !file.held() || from >= to) return;
  auto entry = add(file, {kind, index * file.map().blockBytes() + from, to - from, nullptr});
  file.contents().journal().complete(*entry);
  files_.noteWritten(file);
}

}  // namespace dfs
