// What a mirror's source can send. An input is a mode byte, then either the bytes of the connection, or
// message bodies that get valid frames.

#include "common/base/checksum.h"
#include "common/posix/touched.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "tests/fuzz/fuzzing.h"
#include "tools/mirror/messages.h"

namespace dfs::fuzz {
namespace {

std::string framedBodies(std::string_view input) {
  std::string stream(kMirrorGreeting);
  for (uint64_t sequence = 0; !input.empty(); ++sequence) {
    auto body = takeCounted(input);
    for (uint64_t number : {uint64_t{body.size()}, checksum(asBytes(body), sequence)}) {
      for (int shift = 0; shift < 64; shift += 8) stream += static_cast<char>(number >> shift);
    }
    stream += body;
  }
  return stream;
}

void verifyEntryName(capnp::Data::Reader bytes) {
  auto name = textOf(bytes);
  verify(!name.empty() && name != "." && name != ".." && name.find('/') == name.npos &&
             name.find('\0') == name.npos && name.size() <= kNameBytesMax,
         "a name is one entry of a directory");
}

void verifyStep(schema::MirrorStep::Reader step) {
  verify(!step.isClone(), "a sender cannot name the receiver's inodes");
  if (step.isPark()) verifyEntryName(step.getPark());
  if (step.isRemove()) verifyEntryName(step.getRemove());
  if (step.isAttach()) verifyEntryName(step.getAttach());
  if (step.isCreate()) verifyEntryName(step.getCreate().getName());
  if (step.isLocate()) {
    auto path = "/" + textOf(step.getLocate().getPath()) + "/";
    verify(path.find("/../") == path.npos, "a path does not lead upwards");
  }
  if (step.isWrite()) {
    verify(step.getWrite().getOffset() <= kFileBytesMax - step.getWrite().getData().size(),
           "a write ends within a file's limit");
  }
}

void runMirror(std::string_view input, kj::WaitScope&) {
  auto mode = takeByte(input);
  auto stream = mode % 2 == 0 ? std::string(input) : framedBodies(input);
  size_t piece = mode / 2 + 1;
  MirrorDecoder decoder;
  auto failure = failureOf([&]() {
    for (size_t at = 0; at < stream.size(); at += piece) {
      decoder.feed(asBytes(std::string_view(stream).substr(at, piece)));
      for (auto message = decoder.next(); message.get() != nullptr; message = decoder.next()) {
        if (message->root().isStep()) verifyStep(message->root().getStep());
      }
    }
  });
  KJ_IF_MAYBE(e, failure) verify(exitCodeOf(*e) == kExitUnsafe, "a bad stream is refused as such");
}

Seeds mirrorSeeds(kj::WaitScope&) {
  std::vector<OutgoingMirrorMessage> all(9);
  all[0].root().initWelcome().setBase(1);
  all[1].initStep().initLocate().setPath(asBytes("a/b"));
  all[2].initStep().setPark(asBytes("c"));
  auto create = all[3].initStep().initCreate();
  create.setName(asBytes("link"));
  create.initNode().setKind(schema::Kind::SYMLINK);
  create.getNode().setTarget(asBytes("target"));
  all[4].initStep().initWrite().setData(asBytes("data"));
  all[5].initStep().initPunch().setBytes(kUnitBytes);
  all[6].initStep().initClose().initXattrs(1)[0].setName(asBytes("user.x"));
  all[7].root().initEntry().initNode().setKind(schema::Kind::DIRECTORY);
  all[8].root().initFailure().setText(asBytes("reason"));
  std::string stream = '\0' + std::string(kMirrorGreeting);
  MirrorEncoder encoder;
  Seeds seeds;
  for (auto& message : all) {
    encoder.append(message.root(), stream);
    auto body = capnp::canonicalize(message.root().asReader());
    seeds.push_back('\xff' + counted(asText(body.asBytes())));
  }
  seeds.push_back(stream);
  return seeds;
}

}  // namespace

const FuzzTarget kMirror{"mirror", runMirror, mirrorSeeds};

}  // namespace dfs::fuzz
