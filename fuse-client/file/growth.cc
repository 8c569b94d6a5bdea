#include "fuse-client/file/growth.h"

#include "fuse-client/file/file.h"

namespace dfs {

void Growth::goesOn(const File& file) {
  if (sequence_ == 0) {
    sizeBefore_ = file.map().size();
    sequence_ = file.leaseSequence();
  } else {
    alone_ = alone_ && file.leaseSequence() == sequence_ && file.changes() == changes_ + 1;
  }
  changes_ = file.changes();
}

bool Growth::mayBeUndone(const File& file) const {
  return sequence_ != 0 && alone_ && file.leaseSequence() == sequence_ &&
         file.changes() == changes_;
}

DirectWrites::Part::Part(DirectWrites& writes, FileHandle handle, int32_t tid) {
  auto& last = writes.last_;
  bool goesOn =
      last.get() != nullptr && last->underWay > 0 && last->handle == handle && last->tid == tid;
  if (!goesOn) {
    last = kj::refcounted<Call>();
    last->handle = handle;
    last->tid = tid;
  }
  call_ = kj::addRef(*last);
  ++call_->underWay;
}

DirectWrites::Part::~Part() noexcept(false) {
  --call_->underWay;
  if (!succeeded_) call_->failed = true;
}

kj::Maybe<kj::Own<Growth>> DirectWrites::takeFailed(FileHandle handle, int32_t tid) {
  if (last_.get() == nullptr || !last_->failed || last_->handle != handle || last_->tid != tid)
    return nullptr;
  auto call = kj::mv(last_);
  return kj::addRef(*call->growth);
}

void DirectWrites::save(schema::ClientState::File::Builder to) const {
  if (last_.get() == nullptr || !last_->failed) return;
  to.setFailedDirectHandle(last_->handle);
  to.setFailedDirectThread(last_->tid);
}

void DirectWrites::restore(schema::ClientState::File::Reader from) {
  if (from.getFailedDirectHandle() == 0) return;
  Part failed(*this, from.getFailedDirectHandle(), from.getFailedDirectThread());
}

}  // namespace dfs
