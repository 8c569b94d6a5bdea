#include "storaged/block/deferred_units.h"

#include "common/storage/whole_file.h"
#include "storaged/block/log_reader.h"

#include <sstream>

namespace dfs::block {
namespace {

constexpr const char* kDeferredDirectory = "deferred";
constexpr const char* kDeferredDraft = ".new";

std::string deferredName(uint64_t segment, const std::string& suffix) {
  return std::string(kDeferredDirectory) + "/" + std::to_string(segment) + suffix;
}

std::string deferredName(uint64_t segment, uint64_t number) {
  return deferredName(segment, "." + std::to_string(number));
}

}  // namespace

Task<Errno> DeferredUnits::load() {
  auto names = co_await disk_.list(kDeferredDirectory);
  if (!names.ok()) co_return names.err() == Errno::NO_ENT ? Errno::OK : names.err();
  for (auto& name : *names) {
    std::istringstream words(name.cStr());
    uint64_t segment = 0;
    uint64_t number = 0;
    char dot = 0;
    if (words >> segment >> dot >> number) {
      files_[segment].insert(number);
    } else if (name.endsWith(kDeferredDraft)) {
      auto draft = kj::str(kDeferredDirectory, "/", name);
      (void)co_await disk_.remove(draft);
    }
  }
  // A killed process may not have synced its last removal, and the segment will be written to.
  co_return co_await disk_.syncDirectory(kDeferredDirectory);
}

Task<Errno> DeferredUnits::add(uint64_t segment, LoggedUnits units) {
  auto number = has(segment) ? *files_.at(segment).rbegin() + 1 : 1;
  std::string records;
  for (const auto& [place, bytes] : units) {
    auto body = Encoder().put(place.first).put(place.second).putBytes(bytesOf(bytes)).finish();
    records += frame(body, logKey(segment, number));
  }
  auto err = co_await disk_.makeDirectory(kDeferredDirectory);
  if (err == Errno::OK) err = co_await disk_.syncDirectory("");
  if (err != Errno::OK) co_return err;
  files_[segment].insert(number);  // even after an error it may exist
  co_return co_await replaceFile(disk_, deferredName(segment, number),
                                 deferredName(segment, kDeferredDraft), kj::mv(records));
}

Task<LoggedUnits> DeferredUnits::read(uint64_t segment) {
  LoggedUnits units;
  auto numbers = files_.at(segment);
  for (auto number : numbers) {
    auto name = deferredName(segment, number);
    auto file = co_await disk_.open(name.c_str(), OpenMode::MUST_EXIST);
    if (!file.ok()) continue;
    LogFile log{number, logKey(segment, number), kj::heapArray<kj::byte>((*file)->size())};
    (void)co_await readLog(**file, log.bytes);
    for (auto body : leadingRecords(log)) {
      Decoder from(body);
      auto slot = from.get<uint64_t>();
      auto unit = from.get<uint32_t>();
      units[{slot, unit}] = stringOf(from.rest());
    }
  }
  co_return units;
}

Task<Errno> DeferredUnits::remove(uint64_t segment) {
  auto numbers = files_.at(segment);
  for (auto number : numbers) {
    auto name = deferredName(segment, number);
    auto err = co_await disk_.remove(name.c_str());
    if (err == Errno::OK || err == Errno::NO_ENT)
      err = co_await disk_.syncDirectory(kDeferredDirectory);
    if (err != Errno::OK) co_return err;
  }
  files_.erase(segment);
  co_return Errno::OK;
}

Task<Errno> DeferredUnits::removeAll() {
  auto err = Errno::OK;
  while (err == Errno::OK && !files_.empty()) err = co_await remove(files_.begin()->first);
  co_return err;
}

}  // namespace dfs::block
