#pragma once
// What the kernel may believe about one file's size and permissions (V7): a pure state machine.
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
  uint64_t min = UINT64_MAX, max = 0;  // inclusive; empty if the kernel does not know the file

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
  void save(schema::ClientState::KernelView::Builder to) const;  // REQUIRES: there is no offer
  static KernelView restored(schema::ClientState::KernelView::Reader from);

  const SizeBounds& size() const { return size_; }
  const SizeBounds& finalSize() const { return final_; }  // once the pending call has returned
  bool hasPermissionsOf(const Attr& attr) const;
  void permissionsSent(const Attr& attr);

  // --- GETATTR, LOOKUP and READDIRPLUS: the kernel may accept the reply, unless the attributes are
  // invalidated between the request and the moment at which it is applied.
  void attributesSent(const Attr& attr);
  void attributesInvalidated() { mayAcceptSize_ = false; }
  bool mayAcceptSize() const { return mayAcceptSize_; }  // from such a reply, and a different one

  // --- Calls that hold the inode lock. The kernel always applies their effect, before it unlocks.
  using Effect = schema::ClientState::KernelView::Effect;
  // RAISE: WRITE, FALLOCATE, COPY_FILE_RANGE; the size becomes at least that. SET: SETATTR, LINK.
  void callAnswered(Effect effect, const SizeBounds& size, int32_t tid);
  bool hasPendingCall() const { return effect_ != Effect::NONE; }
  bool isPending(Effect effect) const { return effect_ == effect; }
  bool raiseWouldHideCall(uint64_t size) const {  // an observation could no longer confirm it
    return effectIsVisible_ && size >= effectSize_.max;
  }
  void callReturned();               // evidence: somebody else has the inode lock
  void threadReturned(int32_t tid);  // it makes another system call. 0: an unknown thread
  bool writeArrived(uint64_t offset);
  // True: it may continue the pending write(2), whose effect then follows this WRITE's reply.

  // --- the mount's own actions
  void mayRaiseTo(uint64_t size);
  void raisedTo(uint64_t size);     // REQUIRES: mayRaiseTo() came first
  void offerBegins(uint64_t size);  // REQUIRES: the kernel can accept no earlier one
  void offerEnds();                 // it can no longer accept this one
  bool needsOffer(uint64_t size) const;  // the size is above that, and no pending call lowers it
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
  bool effectIsVisible_ = false;  // nothing else can have made the file that long
  bool mayAcceptSize_ = false;
  std::optional<uint64_t> offered_;
  uint64_t revision_ = 0;
  uint32_t uid_ = 0, gid_ = 0;
  uint16_t mode_ = 0;
};

}  // namespace dfs
