#include "fuse-client/meta/file_notes.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {

FileNotes::Carried::~Carried() {
  if (auto queue = queue_.lock()) queue->insert(queue->begin(), notes_.begin(), notes_.end());
}

void FileNotes::add(const Note& note) {
  // Among the last few only: a program that writes many files in turn gets some repeats.
  auto recent = queue_->rbegin() +
                static_cast<ptrdiff_t>(std::min<size_t>(queue_->size(), kNotesPerCommandMax));
  auto last =
      std::find_if(queue_->rbegin(), recent, [&](const Note& one) { return one.ino == note.ino; });
  if (last != recent && last->kind == note.kind) {
    last->atMs = note.atMs;
  } else {
    queue_->push_back(note);
  }
}

bool FileNotes::hasCloseOf(InodeId ino) const {
  return std::ranges::any_of(
      *queue_, [ino](const Note& one) { return one.ino == ino && one.kind == Kind::CLOSED; });
}

std::unique_ptr<FileNotes::Carried> FileNotes::attachTo(schema::Command::Builder command) {
  auto what = command.asReader().getDo();
  if (empty() || (what.isSetxattr() && what.getSetxattr().getRemove()))
    return nullptr;  // that may succeed without being sent
  auto end = queue_->begin() +
             static_cast<ptrdiff_t>(std::min<size_t>(queue_->size(), kNotesPerCommandMax));
  std::vector<Note> notes(queue_->begin(), end);
  queue_->erase(queue_->begin(), end);
  auto list = command.initNotes(notes.size());
  auto nowMs = clock_.bootMs();
  for (unsigned i = 0; i < list.size(); ++i) {
    list[i].setIno(notes[i].ino.value);
    list[i].setKind(notes[i].kind);
    list[i].setAgeMs(ageMsOf(notes[i].atMs, nowMs));
  }
  return std::make_unique<Carried>(queue_, kj::mv(notes));
}

}  // namespace dfs
