#pragma once
// A pure state machine that tracks what the kernel may believe about one file's size and
// permissions (V7).
//
// The kernel applies a reply when the calling thread runs again, which can be arbitrarily late, and
// may discard it. So its size is known only as an interval. Replies widen that interval, and only
// evidence narrows it; time never does.
//
// Thread: any; a value. Owner: KernelFile. Sizes are bytes.
// Invariant: until the next event, the kernel's size lies within size().

#include "fuse-client/vfs/vfs.h"

#include <optional>

namespace dfs {

struct SizeBounds {
  uint64_t min = UINT64_MAX, max = 0;
  // Both are inclusive. The interval is empty if the kernel does not know the file.

  static SizeBounds exactly(uint64_t size) { return {size, size}; }
  bool is(uint64_t size) const { return min == size && max == size; }
  bool isExact() const { return min == max; }
  bool isEmpty() const { return min > max; }
  void include(const SizeBounds& other) {
    *this = {std::min(min, other.min), std::max(max, other.max)};
  }
  void raiseTo(const SizeBounds& other) {
    *this = {std::max(min, other.min), std::max(max, other.max)};
  }
};

class KernelView {
 public:
  struct Summary {
    // The state of a closed file, which is kept for every inode that the kernel knows.
    SizeBounds size;
    uint32_t uid = 0, gid = 0;
    uint16_t mode = 0;
    bool hasPendingCall = false;
  };
  KernelView() = default;
  explicit KernelView(const Summary& summary);
  Summary summary() const { return {size_, uid_, gid_, mode_, hasPendingCall()}; }
  void save(schema::ClientState::KernelView::Builder to) const;
  // REQUIRES: no offer is in progress.

  static KernelView restored(schema::ClientState::KernelView::Reader from);

  const SizeBounds& size() const { return size_; }
  const SizeBounds& finalSize() const { return final_; }
  // Returns the bounds that hold once the pending call has returned.

  bool hasPermissionsOf(const Attr& attr) const;
  void permissionsSent(const Attr& attr);

  // --- GETATTR, LOOKUP and READDIRPLUS: the kernel may accept the reply, unless the attributes are
  // invalidated between the request and the moment at which it is applied.
  void attributesSent(const Attr& attr);
  void attributesInvalidated() { mayAcceptSize_ = false; }
  bool mayAcceptSize() const { return mayAcceptSize_; }
  // Returns whether the kernel may still accept a different size from such a reply.

  // --- Calls that hold the inode lock. The kernel always applies their effect, before it unlocks.
  using Effect = schema::ClientState::KernelView::Effect;
  // WRITE, FALLOCATE and COPY_FILE_RANGE have the effect RAISE: the size becomes at least the given
  // size. SETATTR and LINK have the effect SET.
  void callAnswered(Effect effect, const SizeBounds& size, int32_t tid);
  bool hasPendingCall() const { return effect_ != Effect::NONE; }
  bool isPending(Effect effect) const { return effect_ == effect; }
  bool raiseWouldHideCall(uint64_t size) const {
    // Returns whether, after a raise to `size`, no observation could confirm that the pending call
    // has returned.
    return effectIsVisible_ && size >= effectSize_.max;
  }
  void callReturned();  // Call this on evidence such as another thread holding the inode lock.
  void threadReturned(int32_t tid);
  // Records that the thread has made another system call. Zero stands for an unknown thread.

  bool writeArrived(uint64_t offset);
  // Returns true if this WRITE may continue the pending write(2), whose effect then follows this
  // WRITE's reply.

  // --- the mount's own actions
  void mayRaiseTo(uint64_t size);
  void raisedTo(uint64_t size);     // REQUIRES: mayRaiseTo() was called first.
  void offerBegins(uint64_t size);  // REQUIRES: the kernel cannot accept any earlier offer.
  void offerEnds();                 // Call this once the kernel cannot accept the offer any more.
  bool needsOffer(uint64_t size) const;
  // Returns whether the kernel's size is certainly above `size`, and no pending call could undo an
  // offer.

  uint64_t revision() const { return revision_; }
  void observed(uint64_t size, uint64_t revision);
  // The kernel had that size at some moment since revision() returned `revision`. Ignored if
  // another event has come in between. REQUIRES: no raise was in progress.

 private:
  void include(const SizeBounds& size);

  SizeBounds size_, final_;
  Effect effect_ = Effect::NONE;
  SizeBounds effectSize_;
  int32_t caller_ = 0;
  bool effectIsVisible_ = false;  // Only the pending call can have made the file that long.
  bool mayAcceptSize_ = false;
  std::optional<uint64_t> offered_;
  uint64_t revision_ = 0;
  uint32_t uid_ = 0, gid_ = 0;
  uint16_t mode_ = 0;
};

}  // namespace dfs
