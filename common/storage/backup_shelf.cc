#include "common/storage/backup_shelf.h"

#include "common/storage/backup_format.h"
#include "common/storage/disk_shares.h"
#include "common/text/time_text.h"

#include <algorithm>
#include <cinttypes>
#include <cstdio>
#include <cstring>
#include <ctime>

namespace dfs {
namespace {

constexpr const char* kDamagedSuffix = ".damaged";
constexpr uint64_t kUnsyncedBytesMax = uint64_t(16) << 20;
// More would hold up the syncs of others on this disk.

}  // namespace

std::string BackupName::text() const {
  auto began = isoTime(beganSec);
  std::erase_if(began, [](char c) { return c == '-' || c == ':'; });
  char text[128];
  snprintf(text, sizeof text, "names-%08x-%03u-%012" PRIu64 "-%s.dump", cluster, leap, index,
           began.c_str());
  return text;
}

std::optional<BackupName> BackupName::parse(const std::string& text) {
  BackupName name;
  int timeAt = 0;
  struct tm parts {};
  bool fits = sscanf(text.c_str(), "names-%8x-%3u-%19" SCNu64 "-%n", &name.cluster, &name.leap,
                     &name.index, &timeAt) == 3 &&
              strptime(text.c_str() + timeAt, "%Y%m%dT%H%M%SZ", &parts) != nullptr;
  name.beganSec = timegm(&parts);
  if (!fits || name.text() != text) return std::nullopt;
  return name;
}

Task<BackupShelf::Contents> BackupShelf::contents() {
  Contents all;
  auto files = co_await disk_.list(directory_.c_str());
  if (!files.ok()) co_return kj::mv(all);
  for (auto& file : *files) {
    bool damaged = file.endsWith(kDamagedSuffix);
    std::string text(file.cStr(), file.size() - (damaged ? strlen(kDamagedSuffix) : 0));
    if (auto name = BackupName::parse(text)) (damaged ? all.damaged : all.whole).push_back(*name);
  }
  std::sort(all.whole.begin(), all.whole.end());
  std::sort(all.damaged.begin(), all.damaged.end());
  co_return kj::mv(all);
}

Task<std::vector<BackupName>> BackupShelf::list() {
  auto all = co_await contents();
  co_return kj::mv(all.whole);
}

Task<void> BackupShelf::verify(uint32_t cluster) {
  auto names = co_await list();
  for (auto& name : names) {
    if (cluster != 0 && name.cluster != cluster) continue;
    auto path = pathOf(name.text());
    auto opened = co_await disk_.open(path.c_str(), OpenMode::MUST_EXIST);
    if (!opened.ok()) continue;  // a newer one has replaced it
    co_await (*opened)->evictCleanPages();  // it is the disk's copy that a restore will get
    bool intact = co_await backup_format::isIntact(kj::mv(*opened));
    if (intact) continue;
    KJ_LOG(ERROR, "a metadata backup is damaged", path);
    auto aside = path + kDamagedSuffix;
    (void)co_await disk_.rename(path.c_str(), aside.c_str());  // or at the next verification
  }
}

Task<Errno> BackupShelf::put(BackupName name, uint64_t offset, Bytes data, uint32_t kept) {
  auto turn = co_await turn_.alone();
  if (offset != 0 && (part_.get() == nullptr || name != name_ || offset != written_))
    co_return Errno::STALE;
  auto err = Errno::OK;
  if (offset == 0) err = co_await begin(name);
  if (err == Errno::OK) {
    auto step = data.size() == 0 ? finish(kept) : append(data);
    err = co_await kj::mv(step);
  }
  if (err != Errno::OK) {
    part_ = nullptr;
    (void)co_await disk_.remove(partPath_.c_str());  // or the next one writes over it
  }
  co_return err;
}

Task<Errno> BackupShelf::begin(BackupName name) {
  part_ = nullptr;
  name_ = name;
  partPath_ = pathOf(kj::str(".names-", kj::hex(name.cluster), ".part").cStr());
  written_ = synced_ = 0;
  if (!directory_.empty()) {
    auto made = co_await disk_.makeDirectory(directory_.c_str());
    if (made == Errno::OK) made = co_await disk_.syncDirectory("");
    if (made != Errno::OK) co_return made;
  }
  auto opened = co_await disk_.open(partPath_.c_str(), OpenMode::CREATE);
  if (!opened.ok()) co_return opened.err();
  part_ = kj::mv(*opened);
  co_return co_await part_->truncate(0);
}

Task<Errno> BackupShelf::append(Bytes data) {
  // It may take a quarter of the floor: a full cluster needs its backup too.
  auto space = disk_.space();
  if (space.ok() && space->freeBytes < storeFloorOf(space->totalBytes) / 4 * 3 + data.size())
    co_return Errno::NO_SPACE;
  auto err = co_await part_->write(written_, data);
  written_ += data.size();
  if (err != Errno::OK || written_ < synced_ + kUnsyncedBytesMax) co_return err;
  synced_ = written_;
  co_return co_await part_->sync();
}

Task<Errno> BackupShelf::finish(uint32_t kept) {
  if (written_ == 0 || kept == 0) co_return Errno::INVAL;
  auto err = co_await part_->sync();
  part_ = nullptr;
  auto path = pathOf(name_.text());
  if (err == Errno::OK) err = co_await disk_.rename(partPath_.c_str(), path.c_str());
  if (err == Errno::OK) err = co_await disk_.syncDirectory(directory_.c_str());
  if (err != Errno::OK) co_return err;
  auto all = co_await contents();
  for (auto& damaged : all.damaged) {
    path = pathOf(damaged.text()) + kDamagedSuffix;
    if (damaged.cluster == name_.cluster) (void)co_await disk_.remove(path.c_str());
  }
  auto& others = all.whole;
  std::erase_if(others,
                [this](auto& other) { return other.cluster != name_.cluster || other == name_; });
  for (size_t i = 0; i + kept <= others.size(); ++i) {
    path = pathOf(others[i].text());
    (void)co_await disk_.remove(path.c_str());  // or with the next one
  }
  co_return Errno::OK;
}

}  // namespace dfs
