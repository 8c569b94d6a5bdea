#include "fuse-client/kernel/kernel_view.h"

namespace dfs {

KernelView::KernelView(const Summary& summary)
    : size_(summary.size),
      final_(summary.size),
      effect_(summary.hasPendingCall ? Effect::SET : Effect::NONE),
      effectSize_(summary.size),
      mayAcceptSize_(summary.size.min < summary.size.max),
      uid_(summary.uid),
      gid_(summary.gid),
      mode_(summary.mode) {}

bool KernelView::hasPermissionsOf(const Attr& attr) const {
  return uid_ == attr.uid && gid_ == attr.gid && mode_ == attr.mode;
}

void KernelView::permissionsSent(const Attr& attr) {
  uid_ = attr.uid;
  gid_ = attr.gid;
  mode_ = static_cast<uint16_t>(attr.mode);
}

void KernelView::include(const SizeBounds& size) {
  size_.include(size);
  final_.include(size);
  effectIsVisible_ = effectIsVisible_ && size.max < effectSize_.max;
  ++revision_;
}

void KernelView::attributesSent(const Attr& attr) {
  permissionsSent(attr);
  if (final_.is(attr.size)) return;
  mayAcceptSize_ = !final_.isEmpty();
  include(SizeBounds::exactly(attr.size));
}

void KernelView::callAnswered(Effect effect, const SizeBounds& size, int32_t tid) {
  if (effect == Effect::RAISE && effect_ == Effect::RAISE) {
    effectSize_.raiseTo(size);  // the parts of a direct write are answered in any order
  } else {
    effectSize_ = size;
  }
  effect_ = effect;
  caller_ = tid;
  effectIsVisible_ = effect == Effect::RAISE && size_.max < size.min;
  if (effect == Effect::SET) {
    final_ = size;
  } else {
    final_.raiseTo(size);
  }
  if (offered_) final_.include(SizeBounds::exactly(*offered_));
  size_.include(final_);
  ++revision_;
}

void KernelView::callReturned() {
  if (hasPendingCall()) ++revision_;
  effect_ = Effect::NONE;
  effectIsVisible_ = false;
  size_ = final_;
}

void KernelView::threadReturned(int32_t tid) {
  if (hasPendingCall() && tid != 0 && tid == caller_) callReturned();
}

bool KernelView::writeArrived(uint64_t offset) {
  if (effect_ == Effect::SET) callReturned();
  if (effect_ != Effect::RAISE) return false;
  effect_ = Effect::NONE;
  effectIsVisible_ = false;
  ++revision_;
  return offset == effectSize_.max;
}

void KernelView::mayRaiseTo(uint64_t size) {
  include({UINT64_MAX, size});
}

void KernelView::raisedTo(uint64_t size) {
  ++revision_;
  if (mayAcceptSize_ || offered_ || (effect_ == Effect::SET && effectSize_.min < size)) return;
  size_.min = std::max(size_.min, std::min(size, size_.max));
  final_.min = std::max(final_.min, size_.min);
}

void KernelView::offerBegins(uint64_t size) {
  offered_ = size;
  include(SizeBounds::exactly(size));
}

void KernelView::offerEnds() {
  offered_.reset();
  ++revision_;
}

bool KernelView::needsOffer(uint64_t size) const {
  // A pending call could undo it.
  return size_.min > size && !(hasPendingCall() && effectSize_.max > size);
}

void KernelView::observed(uint64_t size, uint64_t revision) {
  if (revision != revision_ || mayAcceptSize_) return;
  if (effectIsVisible_ && size >= effectSize_.max) callReturned();
  auto seen = SizeBounds::exactly(size);
  if (effect_ == Effect::SET) seen.include(effectSize_);
  if (effect_ == Effect::RAISE) seen.include({UINT64_MAX, effectSize_.max});
  if (offered_) seen.include(SizeBounds::exactly(*offered_));
  size_ = seen;
  final_ = {std::clamp(final_.min, seen.min, seen.max), std::clamp(final_.max, seen.min, seen.max)};
}

void KernelView::save(schema::ClientState::KernelView::Builder to) const {
  to.setSizeMin(size_.min);
  to.setSizeMax(size_.max);
  to.setFinalMin(final_.min);
  to.setFinalMax(final_.max);
  to.setEffectMin(effectSize_.min);
  to.setEffectMax(effectSize_.max);
  to.setEffect(effect_);
  to.setCaller(caller_);
  to.setEffectIsVisible(effectIsVisible_);
  to.setMayAcceptSize(mayAcceptSize_);
  to.setUid(uid_);
  to.setGid(gid_);
  to.setMode(mode_);
}

KernelView KernelView::restored(schema::ClientState::KernelView::Reader from) {
  KernelView view;
  view.size_ = {from.getSizeMin(), from.getSizeMax()};
  view.final_ = {from.getFinalMin(), from.getFinalMax()};
  view.effectSize_ = {from.getEffectMin(), from.getEffectMax()};
  view.effect_ = from.getEffect();
  view.caller_ = from.getCaller();
  view.effectIsVisible_ = from.getEffectIsVisible();
  view.mayAcceptSize_ = from.getMayAcceptSize();
  view.uid_ = from.getUid();
  view.gid_ = from.getGid();
  view.mode_ = from.getMode();
  return view;
}

}  // namespace dfs
