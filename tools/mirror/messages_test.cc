// The mirror's stream, and the address of its source.

#include "tools/mirror/messages.h"

#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/ssh.h"

#include <gtest/gtest.h>

namespace dfs {
namespace {

int exitCodeOfWork(kj::FunctionParam<void()> work) {
  KJ_IF_MAYBE(failure, kj::runCatchingExceptions([&]() { work(); })) return exitCodeOf(*failure);
  return kExitOk;
}

size_t decodeAll(const std::string& stream) {
  MirrorDecoder decoder;
  size_t count = 0;
  for (char byte : stream) {
    decoder.feed(kj::arrayPtr(&byte, 1).asBytes());
    count += decoder.next().get() != nullptr;
  }
  return count;
}

template <typename Fill> std::string streamOfSteps(Fill fill, int count = 1) {
  std::string stream(kMirrorGreeting);
  MirrorEncoder encoder;
  OutgoingMirrorMessage message;
  fill(message.initStep());
  for (int i = 0; i < count; ++i) encoder.append(message.root(), stream);
  return stream;
}

template <typename Fill> bool isRefusedStep(Fill fill) {
  return exitCodeOfWork([&]() { decodeAll(streamOfSteps(fill)); }) == kExitUnsafe;
}

TEST(MirrorStream, NoFlippedBitGoesUnnoticed) {
  auto stream = streamOfSteps([](auto step) { step.setRemove(dataOf("name")); }, 2);
  ASSERT_EQ(decodeAll(stream), 2U);
  for (size_t bit = 0; bit < stream.size() * 8; ++bit) {
    auto damaged = stream;
    damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << bit % 8));
    size_t count = 0;
    auto code = exitCodeOfWork([&]() { count = decodeAll(damaged); });
    EXPECT_TRUE(code == kExitUnsafe || (code == kExitOk && count < 2)) << bit;
  }
}

TEST(MirrorStream, ALostFrameIsNoticed) {
  auto stream = streamOfSteps([](auto step) { step.setOpen(); }, 2);
  stream.erase(kMirrorGreeting.size(), (stream.size() - kMirrorGreeting.size()) / 2);
  EXPECT_EQ(exitCodeOfWork([&]() { decodeAll(stream); }), kExitUnsafe);
}

TEST(MirrorStream, NamesCannotLeaveTheirDirectory) {
  using namespace std::string_literals;
  for (auto& name : {""s, "."s, ".."s, "a/b"s, "/"s, "a\0b"s, std::string(256, 'x')})
    EXPECT_TRUE(isRefusedStep([&](auto step) { step.setAttach(dataOf(name)); })) << name;
  for (std::string path : {"/a", "a/", "a//b", "a/../b", ".."})
    EXPECT_TRUE(isRefusedStep([&](auto step) { step.initLocate().setPath(dataOf(path)); })) << path;
  EXPECT_FALSE(isRefusedStep([](auto step) { step.initLocate().setPath(dataOf("a/.../b")); }));
}

TEST(MirrorStream, ASenderCannotCloneOrExceedLimits) {
  EXPECT_TRUE(isRefusedStep([](auto step) { step.initClone().setName(dataOf("secret")); }));
  EXPECT_TRUE(isRefusedStep([](auto step) { step.initClose().setMode(010000); }));
  EXPECT_TRUE(
      isRefusedStep([](auto step) { step.initClose().initXattrs(1)[0].setName(dataOf("x")); }));
  EXPECT_TRUE(isRefusedStep([](auto step) {
    step.initWrite().setOffset(kFileBytesMax);
    step.getWrite().setData(dataOf("x"));
  }));
}

TEST(MirrorStream, ComparisonsStayWithinTheSnapshotAndABlock) {
  auto isRefusedRange = [](const char* path, size_t bytes) {
    return isRefusedStep([&](auto step) { describeRange(path, 0, bytes, step.initReuse()); });
  };
  EXPECT_FALSE(isRefusedRange("a/b", kBlockBytes));
  EXPECT_TRUE(isRefusedRange("a/b", kBlockBytes + 1));
  EXPECT_TRUE(isRefusedRange("../b", 1));
  for (uint32_t digests : {1, 2, 3}) {
    OutgoingMirrorMessage message;
    auto question = message.root().initQuestion();
    describeRange("a", 0, kUnitBytes + 1, question.initRange());
    question.setPieceBytes(kUnitBytes);
    question.initDigests(digests);
    std::string stream(kMirrorGreeting);
    MirrorEncoder().append(message.root(), stream);
    EXPECT_EQ(exitCodeOfWork([&]() { decodeAll(stream); }), digests == 2 ? kExitOk : kExitUnsafe);
  }
}

TEST(MirrorSourceAddress, BecomesArgumentsThatNoShellExpands) {
  auto words = sshArguments(parseSource("ssh://ann@[2001:db8::1]:2222/mnt/it's $HOME"), true);
  words.erase(words.begin(), words.end() - 6);
  EXPECT_EQ(words, (std::vector<std::string>{"-p", "2222", "-l", "ann", "2001:db8::1",
                                             "dfs mirror serve '/mnt/it'\\''s $HOME'"}));
  for (auto url : {"host:/dir", "ssh://host", "ssh://-oProxyCommand=x/dir", "ssh://-l@host/dir",
                   "ssh://a b/dir", "ssh:///dir", "ssh://host:port/dir"})
    EXPECT_EQ(exitCodeOfWork([url]() { parseSource(url); }), kExitUsage) << url;
}

}  // namespace
}  // namespace dfs
