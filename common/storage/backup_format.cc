#include "common/storage/backup_format.h"

#include "common/base/aligned_bytes.h"
#include "common/base/checksum.h"
#include "common/base/little_endian.h"

#include <capnp/serialize-packed.h>
#include <rpc-schema/dump.capnp.h>

#include <optional>

namespace dfs::backup_format {
namespace {

Task<kj::Array<kj::byte>> readUncached(DiskFile* file, uint64_t offset, size_t bytes) {
  // Empty unless all of them could be read.
  size_t skip = offset % kUnitBytes;
  auto buffer = alignedBytes(size_t(unitsTouched(0, skip + bytes)) * kUnitBytes);
  auto got = co_await file->readLarge(offset - skip, buffer);
  if (!got.ok() || *got < skip + bytes) co_return kj::Array<kj::byte>();
  co_return kj::heapArray<kj::byte>(buffer.begin() + skip, bytes);
}

std::optional<bool> isEnd(Bytes body) {
  // Nothing: it is no message.
  try {
    kj::ArrayInputStream bytes(body);
    return capnp::PackedMessageReader(bytes).getRoot<schema::DumpPiece>().isEnd();
  } catch (const kj::Exception&) {
    return std::nullopt;
  }
}

}  // namespace

Task<bool> isIntact(kj::Own<DiskFile> file) {
  auto read = readFrames(*file, [](Bytes) { return kj::READY_NOW; });
  co_return co_await kj::mv(read);
}

Task<bool> readFrames(DiskFile& file, kj::Function<kj::Promise<void>(Bytes body)> take) {
  auto magic = co_await readUncached(&file, 0, kMagic.size());
  if (std::string_view(magic.asChars().begin(), magic.size()) != kMagic) co_return false;
  for (uint64_t offset = kMagic.size(), sum = 0;;) {
    auto head = co_await readUncached(&file, offset, kLengthBytes + kSumBytes);
    if (head.size() == 0) co_return false;
    auto length = loadLittleEndian(head.slice(0, kLengthBytes));
    if (length == 0 || length > kFrameBytesMax) co_return false;
    auto body = co_await readUncached(&file, offset + head.size(), length);
    sum = checksum(body, sum);
    if (sum != loadLittleEndian(head.slice(kLengthBytes, head.size()))) co_return false;
    offset += head.size() + length;
    auto isLast = isEnd(body);
    if (!isLast) co_return false;
    co_await take(body);
    if (*isLast) co_return true;
  }
}

}  // namespace dfs::backup_format
