#include "tools/mirror/comparison.h"

#include "common/base/checksum.h"
#include "common/posix/touched.h"
#include "fuse-client/vfs/wire_forms.h"

#include <fcntl.h>

namespace dfs {
namespace {

std::vector<uint64_t> digestsOfPieces(Bytes data, uint32_t pieceBytes, uint64_t seed) {
  std::vector<uint64_t> digests;
  for (size_t at = 0; at < data.size(); at += pieceBytes)
    digests.push_back(checksum(data.slice(at, std::min(at + pieceBytes, data.size())), seed));
  return digests;
}

}  // namespace

Task<std::vector<bool>> MirrorAsker::ask(std::string path, uint64_t offset, Bytes data,
                                         uint32_t pieceBytes) {
  auto digests = digestsOfPieces(data, pieceBytes, seed_);
  OutgoingMirrorMessage message;
  auto question = message.root().initQuestion();
  describeRange(path, offset, data.size(), question.initRange());
  question.setPieceBytes(pieceBytes);
  question.setDigests(kj::arrayPtr(digests.data(), digests.size()));
  auto pair = kj::newPromiseAndFulfiller<std::vector<bool>>();
  open_.push_back(kj::mv(pair.fulfiller));
  co_await channel_.send(message.root());
  auto same = co_await kj::mv(pair.promise);
  if (!same.empty() && same.size() != digests.size()) failMalformed("an answer does not fit");
  co_return kj::mv(same);
}

Task<std::vector<bool>> MirrorAsker::sameUnits(std::string path, uint64_t offset, Bytes data) {
  // One digest settles most blocks.
  auto units = (data.size() + kUnitBytes - 1) / kUnitBytes;
  auto whole = co_await ask(path, offset, data, kBlockBytes);
  std::vector<bool> same;
  if (!whole.empty() && !whole[0] && units > 1) same = co_await ask(path, offset, data, kUnitBytes);
  same.resize(units, !whole.empty() && whole[0]);
  co_return kj::mv(same);
}

void MirrorAsker::answered(schema::MirrorMessage::Answer::Reader answer) {
  if (open_.empty()) failMalformed("a message is out of order");
  std::vector<bool> same;
  for (bool one : answer.getSame()) same.push_back(one);
  open_.front()->fulfill(kj::mv(same));
  open_.pop_front();
}

Task<std::optional<std::string>> MirrorAnswerer::read(schema::MirrorRange::Reader range) {
  // Only whole units are compared, or a source could read a file by guessing a byte at a time.
  if (range.getOffset() % kUnitBytes != 0) co_return std::nullopt;
  uint64_t whole = (uint64_t(range.getBytes()) + kUnitBytes - 1) / kUnitBytes * kUnitBytes;
  auto found = co_await located_.file(textOf(range.getPath()));
  if (!found.ok() || (*found)->size <= range.getOffset()) co_return std::nullopt;
  auto file = co_await directory_.tree().open(*found, O_RDONLY);
  if (!file.ok()) co_return std::nullopt;
  auto stored = std::min<uint64_t>(whole, (*found)->size - range.getOffset());
  std::string data;
  while (data.size() < stored) {
    auto bytes = static_cast<uint32_t>(std::min<uint64_t>(kReadBytesMax, stored - data.size()));
    auto piece = co_await file->read(range.getOffset() + data.size(), bytes);
    if (!piece.ok() || piece->size() != bytes) co_return std::nullopt;
    data.append(piece->asChars().begin(), bytes);
  }
  data.resize(std::max<uint64_t>(stored, range.getBytes()));
  co_return kj::mv(data);
}

Task<OutgoingMirrorMessage> MirrorAnswerer::answer(
    schema::MirrorMessage::Question::Reader question) {
  auto data = co_await read(question.getRange());
  std::vector<uint64_t> own;
  if (data) own = digestsOfPieces(dataOf(*data), question.getPieceBytes(), seed_);
  OutgoingMirrorMessage message;
  auto same = message.root().initAnswer().initSame(own.size());
  for (unsigned i = 0; i < same.size(); ++i) same.set(i, own[i] == question.getDigests()[i]);
  co_return kj::mv(message);
}

}  // namespace dfs
