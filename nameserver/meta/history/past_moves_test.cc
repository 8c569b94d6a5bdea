// Where the list of versions says that a file was moved to.

#include "tests/support/nameserver/test_past_world.h"

namespace dfs {
namespace {

struct MovesWorld : PastWorld {
  void moveLater(uint64_t from, const char* name, uint64_t to, const char* newName) {
    pass(kHour);
    EXPECT_EQ(rename(from, name, to, newName).err, Errno::OK);
  }
  std::string destination(const char* path, uint64_t directory = kTop, uint64_t root = kTop) {
    auto asked = scope(path, directory);
    message.getRoot<schema::PastScope>().setRoot(root);
    return q.past().versions(asked)->at(0).movedTo;
  }
};

TEST(MovedTo, IsTheNextNameAndNoOtherHardLink) {
  MovesWorld w;
  auto directory = w.mkdir(kTop, "d").ino;
  w.link(w.file(kTop, "a", 1), kTop, "link");
  w.moveLater(kTop, "a", directory, "b");
  w.moveLater(directory, "b", directory, "c");
  w.moveLater(kTop, "d", kTop, "e");
  EXPECT_EQ(w.destination("a"), "/e/b");
  EXPECT_EQ(w.destination("e/b"), "/e/c");
  EXPECT_EQ(w.destination("d"), "/e");
  EXPECT_EQ(w.destination("link"), "");
}

TEST(MovedTo, NeedsTheRightToListEachDirectoryOnTheWay) {
  for (uint32_t outer : {0700, 0711, 0744, 0755}) {
    for (uint32_t inner : {0700, 0711, 0755}) {
      MovesWorld w;
      w.file(kTop, "a", 1);
      w.moveLater(kTop, "a", w.mkdir(w.mkdir(kTop, "x", outer).ino, "y", inner).ino, "b");
      w.uid = 5;
      EXPECT_EQ(w.destination("a"), outer == 0755 && inner == 0755 ? "/x/y/b" : "");
    }
  }
}

TEST(MovedTo, StaysBelowARootThatContainsTheSource) {
  MovesWorld w;
  auto inside = w.mkdir(kTop, "inside").ino, outside = w.mkdir(kTop, "outside").ino;
  for (auto name : {"a", "b"}) w.file(inside, name, 1);
  w.moveLater(inside, "a", inside, "a2");
  w.moveLater(inside, "b", outside, "b2");
  EXPECT_EQ(w.destination("a", inside, inside), "/a2");
  EXPECT_EQ(w.destination("b", inside, inside), "");
  EXPECT_EQ(w.destination("b", inside, outside), "");
}

}  // namespace
}  // namespace dfs
