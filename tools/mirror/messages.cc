#include "tools/mirror/messages.h"

#include "common/base/checksum.h"
#include "common/posix/touched.h"
#include "common/posix/xattr.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"

#include <capnp/endian.h>

#include <cstring>

namespace dfs {
namespace {

struct MirrorFrameHeader {
  capnp::_::WireValue<uint64_t> bytes, sum;
};

void expectField(bool holds, const char* what) {
  if (!holds) failMalformed(what);
}

void checkEntryName(std::string_view name) {
  expectField(!name.empty() && name.size() <= kNameBytesMax && name != "." && name != ".." &&
                  name.find_first_of(std::string_view("/\0", 2)) == name.npos,
              "a name is not valid");
}

void checkEntryName(capnp::Data::Reader name) {
  checkEntryName(textOf(name));
}

void checkLocatePath(const std::string& path) {
  expectField(path.size() <= kLocatePathBytesMax, "a path is too long");
  for (size_t at = 0; !path.empty() && at <= path.size();) {
    auto end = std::min(path.find('/', at), path.size());
    checkEntryName(std::string_view(path).substr(at, end - at));
    at = end + 1;
  }
}

void checkByteRange(uint64_t offset, uint64_t bytes) {
  expectField(bytes != 0 && bytes <= kFileBytesMax && offset <= kFileBytesMax - bytes,
              "a range of a file is not valid");
}

void checkRange(schema::MirrorRange::Reader range) {
  checkLocatePath(textOf(range.getPath()));
  expectField(range.getBytes() <= kBlockBytes, "a range of a file is too long");
  checkByteRange(range.getOffset(), range.getBytes());
}

void checkQuestion(schema::MirrorMessage::Question::Reader question) {
  checkRange(question.getRange());
  uint64_t pieceBytes = question.getPieceBytes(), bytes = question.getRange().getBytes();
  expectField(pieceBytes != 0 && pieceBytes % kUnitBytes == 0 &&
                  question.getDigests().size() == (bytes + pieceBytes - 1) / pieceBytes,
              "a question is not valid");
}

void checkNode(schema::MirrorNode::Reader node) {
  auto kind = node.getKind();
  auto target = textOf(node.getTarget());
  expectField(kind >= schema::Kind::FILE && kind <= schema::Kind::BLOCK_DEVICE,
              "a type of file is unknown");
  expectField(target.empty() != (kind == schema::Kind::SYMLINK) &&
                  target.size() <= kTargetBytesMax && target.find('\0') == target.npos,
              "the target of a link is not valid");
  expectField(kind != schema::Kind::DIRECTORY || node.getLinkKey() == 0,
              "a directory has several names");
}

void checkAttributes(schema::MirrorAttributes::Reader attributes) {
  constexpr uint32_t kNanosPerSec = 1'000'000'000;
  expectField(attributes.getMode() <= 07777 && attributes.getUid() != UINT32_MAX &&
                  attributes.getGid() != UINT32_MAX && attributes.getSize() <= kFileBytesMax &&
                  attributes.getAtime().getNsec() < kNanosPerSec &&
                  attributes.getMtime().getNsec() < kNanosPerSec,
              "an attribute is out of range");
  size_t bytes = 0;
  std::string previous;
  for (auto xattr : attributes.getXattrs()) {
    auto name = textOf(xattr.getName());
    auto valueBytes = xattr.getValue().size();
    bytes += name.size() + valueBytes;
    expectField(xattrSpace(name).ok() && name > previous && valueBytes <= kXattrValueBytesMax &&
                    bytes <= kXattrBytesMax,
                "an extended attribute is not valid");
    previous = kj::mv(name);
  }
}

void checkStep(schema::MirrorStep::Reader step) {
  switch (step.which()) {
    case schema::MirrorStep::LOCATE:
      return checkLocatePath(textOf(step.getLocate().getPath()));
    case schema::MirrorStep::PARK:
      return checkEntryName(step.getPark());
    case schema::MirrorStep::REMOVE:
      return checkEntryName(step.getRemove());
    case schema::MirrorStep::OPEN:
    case schema::MirrorStep::SKIP:
      return;
    case schema::MirrorStep::ATTACH:
      return checkEntryName(step.getAttach());
    case schema::MirrorStep::CREATE:
      checkEntryName(step.getCreate().getName());
      checkAttributes(step.getCreate().getPermissions());
      return checkNode(step.getCreate().getNode());
    case schema::MirrorStep::REUSE:
      return checkRange(step.getReuse());
    case schema::MirrorStep::WRITE: {
      auto bytes = step.getWrite().getData().size();
      expectField(bytes <= kWriteBytesMax, "a write is too long");
      return checkByteRange(step.getWrite().getOffset(), bytes);
    }
    case schema::MirrorStep::PUNCH:
      return checkByteRange(step.getPunch().getOffset(), step.getPunch().getBytes());
    case schema::MirrorStep::CLOSE:
      return checkAttributes(step.getClose());
    case schema::MirrorStep::CLONE:
      break;
  }
  failMalformed("a step is not allowed");
}

void checkMessage(schema::MirrorMessage::Reader message) {
  // This follows every pointer, so no getter fails later on its target. Shared targets count each time.
  expectField(message.totalSize().wordCount <= kFrameBytesMax / sizeof(capnp::word),
              "a message is too long");
  expectField(message.which() <= schema::MirrorMessage::FETCH, "a message is unknown");
  if (message.isFetch()) {
    expectField(message.getFetch().size() <= kFetchedFilesMax, "a request is too long");
    for (auto path : message.getFetch()) checkLocatePath(textOf(path));
  }
  if (message.isQuestion()) checkQuestion(message.getQuestion());
  if (message.isAnswer())
    expectField(message.getAnswer().getSame().size() <= kUnitsPerBlock, "an answer is too long");
  if (message.isStep()) checkStep(message.getStep());
  if (message.isEntry()) {
    auto entry = message.getEntry();
    if (entry.getDepth() != 0) checkEntryName(entry.getName());
    checkNode(entry.getNode());
    checkAttributes(entry.getAttributes());
  }
}

}  // namespace

void describeRange(const std::string& path, uint64_t offset, size_t bytes,
                   schema::MirrorRange::Builder to) {
  to.setPath(kj::arrayPtr(path.data(), path.size()).asBytes());
  to.setOffset(offset);
  to.setBytes(bytes);
}

void failMalformed(const std::string& what) {
  failCommand(kExitUnsafe, "the other side has sent a malformed stream: " + what);
}

IncomingMirrorMessage::IncomingMirrorMessage(Bytes body)
    : words_(kj::heapArray<capnp::word>(body.size() / sizeof(capnp::word))),
      segment_(words_),
      reader_(kj::arrayPtr(&segment_, 1)) {
  memcpy(words_.asBytes().begin(), body.begin(), words_.asBytes().size());
  auto failure = kj::runCatchingExceptions([this]() {
    root_ = reader_.getRoot<schema::MirrorMessage>();
    checkMessage(root_);
  });
  KJ_IF_MAYBE(e, failure) {
    if (exitCodeOf(*e) == kExitUnsafe) kj::throwFatalException(kj::mv(*e));
    failMalformed("a message cannot be decoded");
  }
}

void MirrorEncoder::append(schema::MirrorMessage::Reader message, std::string& stream) {
  auto words = capnp::canonicalize(message);  // one segment
  auto body = words.asBytes();
  MirrorFrameHeader header{};
  header.bytes.set(body.size());
  header.sum.set(checksum(body, sequence_++));
  stream.append(reinterpret_cast<const char*>(&header), sizeof header);
  stream.append(body.asChars().begin(), body.size());
}

void MirrorDecoder::feed(Bytes bytes) {
  buffer_.erase(0, std::exchange(taken_, 0));
  buffer_.append(bytes.asChars().begin(), bytes.size());
}

bool MirrorDecoder::takeGreeting() {
  constexpr size_t kQuotedBytesMax = 60;
  auto head = std::string_view(buffer_).substr(0, kMirrorGreeting.size());
  if (kMirrorGreeting.starts_with(head)) {
    greeted_ = head.size() == kMirrorGreeting.size();
    if (greeted_) taken_ = head.size();
    return greeted_;
  }
  auto line = buffer_.substr(0, std::min(buffer_.find('\n'), kQuotedBytesMax));
  if (line.starts_with(kMirrorGreeting.substr(0, kMirrorGreeting.rfind(' '))))
    failCommand(kExitUnsafe,
                "the other side speaks \"" + line + "\"; install the same DFS on both");
  failMalformed("it begins with \"" + line +
                "\"; the login shell must print nothing, and must run `dfs mirror serve`");
}

kj::Own<IncomingMirrorMessage> MirrorDecoder::next() {
  if (!greeted_ && !takeGreeting()) return {};
  auto rest = kj::arrayPtr(buffer_.data() + taken_, buffer_.size() - taken_).asBytes();
  MirrorFrameHeader header{};
  if (rest.size() < sizeof header) return {};
  memcpy(&header, rest.begin(), sizeof header);
  auto bytes = header.bytes.get();
  expectField(bytes != 0 && bytes <= kFrameBytesMax && bytes % sizeof(capnp::word) == 0,
              "the length of a message is not valid");
  if (rest.size() - sizeof header < bytes) return {};
  auto body = rest.slice(sizeof header, sizeof header + bytes);
  expectField(checksum(body, sequence_++) == header.sum.get(), "a checksum does not match");
  taken_ += sizeof header + bytes;
  return kj::heap<IncomingMirrorMessage>(body);
}

}  // namespace dfs
