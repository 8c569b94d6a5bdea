#include "storaged/chain/set_aside_shelf.h"

#include "common/base/checksum.h"
#include "common/host/file_write.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace dfs {
namespace {

constexpr const char* kShelfDirectory = "set-aside";
constexpr const char* kShelfPartial = "set-aside/partial";
constexpr size_t kShelfSumBytes = sizeof(uint64_t);
constexpr size_t kShelfHeaderBytes = kShelfSumBytes + kUnitsPerBlock / 8;
constexpr size_t kShelfPieceBytes = size_t{64} << 10;  // those that are all zeros stay holes

kj::String shelfPath(SetAsideKey key) {
  return kj::str(kShelfDirectory, "/", kj::hex(key.block.value), "-", kj::hex(key.epoch), "-",
                 kj::hex(key.version));
}

std::optional<SetAsideKey> parseShelfName(kj::StringPtr name) {
  std::array<uint64_t, 3> numbers{};
  const char* at = name.begin();
  for (auto& number : numbers)
    at = std::min(std::from_chars(at, name.end(), number, 16).ptr + 1, name.end());
  SetAsideKey key{BlockId(numbers[0]), numbers[1], numbers[2]};
  if (shelfPath(key) != kj::str(kShelfDirectory, "/", name)) return std::nullopt;
  return key;
}

uint64_t shelfSum(Bytes file) {
  return checksum(file.slice(kShelfSumBytes, file.size()));
}

kj::Array<kj::byte> shelfBytes(const SetAsideBytes& contents) {
  auto file = kj::heapArray<kj::byte>(kShelfHeaderBytes + contents.data.size());
  std::ranges::copy(toBitmap(contents.lost), file.begin() + kShelfSumBytes);
  std::ranges::copy(contents.data, file.begin() + kShelfHeaderBytes);
  auto sum = shelfSum(file);
  memcpy(file.begin(), &sum, kShelfSumBytes);
  return file;
}

}  // namespace

Task<void> SetAsideShelf::load() {
  auto names = co_await disk_.list(kShelfDirectory);
  if (names.err() == Errno::NO_ENT) co_return;
  KJ_REQUIRE(names.ok(), "cannot list the directory", kShelfDirectory, names.err());
  for (auto& name : *names) {
    if (auto key = parseShelfName(name)) keys_.insert(*key);
  }
  (void)co_await disk_.remove(kShelfPartial);  // if a crash has left it
}

Task<Errno> SetAsideShelf::put(SetAsideKey key, SetAsideBytes contents) {
  auto turn = co_await turn_.alone();
  for (; keys_.contains(key); ++key.version) {
    auto kept = co_await get(key);
    if (kept.ok() && kept->lost == contents.lost && std::ranges::equal(kept->data, contents.data))
      co_return Errno::OK;
  }
  auto bytes = shelfBytes(contents);
  auto path = shelfPath(key);
  auto err = co_await disk_.makeDirectory(kShelfDirectory);
  if (err == Errno::OK) err = co_await writePartial(bytes);
  if (err == Errno::OK) err = co_await disk_.rename(kShelfPartial, path);
  if (err == Errno::OK) {
    keys_.insert(key);
  } else {
    (void)co_await disk_.remove(kShelfPartial);  // or else at the next start
  }
  co_return err;
}

Task<Errno> SetAsideShelf::writePartial(Bytes bytes) {
  auto opened = co_await disk_.open(kShelfPartial, OpenMode::CREATE_NEW);
  if (!opened.ok()) co_return opened.err();
  auto& file = **opened;
  for (size_t at = 0; at < bytes.size(); at += kShelfPieceBytes) {
    auto piece = bytes.slice(at, std::min(bytes.size(), at + kShelfPieceBytes));
    if (allZero(piece) && at + piece.size() < bytes.size()) continue;
    auto err = co_await file.write(at, piece);
    if (err != Errno::OK) co_return err;
  }
  co_return co_await file.sync();
}

Task<Errno> SetAsideShelf::drop(SetAsideKey key) {
  auto turn = co_await turn_.alone();
  auto path = shelfPath(key);
  auto err = co_await disk_.remove(path);
  if (err != Errno::OK && err != Errno::NO_ENT) co_return err;
  keys_.erase(key);
  co_return Errno::OK;
}

Task<Errno> SetAsideShelf::sync() {
  auto names = co_await disk_.list(kShelfDirectory);
  if (!names.ok()) co_return names.err() == Errno::NO_ENT ? Errno::OK : names.err();
  auto err = co_await disk_.syncDirectory(kShelfDirectory);
  if (err == Errno::OK) err = co_await disk_.syncDirectory("");
  co_return err;
}

Task<Outcome<SetAsideBytes>> SetAsideShelf::get(SetAsideKey key) {
  auto path = shelfPath(key);
  auto opened = co_await disk_.open(path, OpenMode::MUST_EXIST);
  if (!opened.ok()) co_return opened.err() == Errno::NO_ENT ? Errno::NO_BLOCK : opened.err();
  auto size = (*opened)->size();
  if (size < kShelfHeaderBytes || size > kShelfHeaderBytes + kBlockBytes) co_return Errno::CORRUPT;
  auto file = kj::heapArray<kj::byte>(size);
  auto got = co_await (*opened)->read(0, file);
  if (!got.ok() || *got != size) co_return Errno::CORRUPT;
  auto sum = shelfSum(file);
  if (memcmp(file.begin(), &sum, kShelfSumBytes) != 0) co_return Errno::CORRUPT;
  co_return SetAsideBytes{kj::heapArray<kj::byte>(file.slice(kShelfHeaderBytes, size)),
                          fromBitmap(file.slice(kShelfSumBytes, kShelfHeaderBytes))};
}

}  // namespace dfs
