// What is left when a session has ended (S3).

#include "fuse-client/vfs/client.h"

namespace dfs {

void Client::sessionEnded() {
  inodes_.sessionEnded();
  unpins_.clear();
  locks_.sessionEnded();
  for (auto& [ino, file] : files_) {
    if (file->dirty()) loseData(*file, "the session ended before it was synced");
    file->lease->sessionEnded(names_.era());
    if (file->held()) dropLease(*file);
    if (file->pages->present()) {
      // The first GETATTR of the new session waits for all of these.
      ++endDrops_;
      tasks_.add(file->pages->drop().attach(kj::defer([this]() {
        --endDrops_;
        endDropped_.wake();
      })));
    }
    wakeWaiters(*file);
  }
}

void Client::loseData(File& file, kj::StringPtr why, Errno err) {
  // Told to every descriptor that is open now, or to the next one.
  KJ_LOG(ERROR, "data of a file that was not yet synced is lost", file.ino, why, nameOf(err));
  ++file.losses;
  for (auto id : file.handles) handles_.at(id).error = err;
  if (file.handles.empty()) file.unseen = err;
}

}  // namespace dfs
