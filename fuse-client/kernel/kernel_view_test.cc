#include "fuse-client/kernel/kernel_view.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

using Effect = KernelView::Effect;

KernelView viewOfSize(uint64_t size) {
  return KernelView(KernelView::Summary{SizeBounds::exactly(size)});
}

TEST(KernelView, AnObservationCountsOnlyOnceOtherSizesCannotBeAccepted) {
  auto view = viewOfSize(100);
  view.attributesSent({.size = 10});
  view.observed(100, view.revision());
  view.raisedTo(100);
  EXPECT_EQ(view.size().min, 10U);
  view.attributesInvalidated();
  view.observed(100, view.revision());
  EXPECT_TRUE(view.size().is(100));
}

TEST(KernelView, AnObservationThatAnEventHasOvertakenIsIgnored) {
  auto view = viewOfSize(100);
  auto before = view.revision();
  view.mayRaiseTo(200);
  view.observed(100, before);
  EXPECT_EQ(view.size().max, 200U);
}

TEST(KernelView, AWriterThatHasNotRunMayUndoASmallerSize) {
  auto view = viewOfSize(100);
  view.callAnswered(Effect::RAISE, SizeBounds::exactly(50), 7);
  view.offerBegins(0);
  view.offerEnds();
  view.threadReturned(8);
  view.observed(0, view.revision());
  EXPECT_EQ(view.size().max, 50U);
  view.threadReturned(7);
  view.observed(0, view.revision());
  EXPECT_TRUE(view.size().is(0));
}

TEST(KernelView, ASizeThatOnlyTheWriterCanHaveSetShowsThatItHasRun) {
  auto view = viewOfSize(100);
  view.callAnswered(Effect::RAISE, SizeBounds::exactly(150), 0);
  view.threadReturned(0);
  view.observed(100, view.revision());
  EXPECT_FALSE(view.needsOffer(0));
  view.observed(150, view.revision());
  EXPECT_FALSE(view.hasPendingCall());
  EXPECT_TRUE(view.needsOffer(0));
}

TEST(KernelView, APendingSetattrSurvivesTheSummaryAndMayUndoARaise) {
  auto view = viewOfSize(100);
  view.callAnswered(Effect::SET, SizeBounds::exactly(100), 7);
  KernelView restored(view.summary());
  restored.mayRaiseTo(200);
  restored.raisedTo(200);
  EXPECT_EQ(restored.size().min, 100U);
}

}  // namespace
}  // namespace dfs
