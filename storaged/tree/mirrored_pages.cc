#include "storaged/tree/mirrored_pages.h"

#include "common/base/aligned_bytes.h"
#include "common/base/checksum.h"
#include "storaged/tree/codec.h"

#include <algorithm>

namespace dfs::block {
namespace {

constexpr uint32_t kPageWritesPerSync =
    64;                                // other work on a hard disk waits about a second at most
constexpr size_t kSuspectsMax = 1024;  // the scrub finds the others
constexpr uint64_t kSuperblockSeed = 0x6565727473666464;

uint64_t offsetOfPage(uint32_t page) {
  return uint64_t{page} * kPageBytes;
}

bool matches(Bytes page, PageRef ref) {
  return checksum(page, ref.page) == ref.checksum;
}

PageRef getPageRef(Decoder& from) {
  return {from.get<uint32_t>(), from.get<uint64_t>()};
}

PageRef appendPage(Blob& blob, PageRef ref, Bytes page) {
  // Returns the next one.
  Decoder from(page);
  auto next = getPageRef(from);
  blob.bytes += stringOf(from.getBytes(from.get<uint16_t>()));
  blob.pages.push_back(ref);
  return next;
}

std::string encodePage(const std::string& bytes, size_t index, PageRef next) {
  // That page of a blob.
  auto part = bytes.substr(std::min(bytes.size(), index * kPagePayloadBytes), kPagePayloadBytes);
  auto page =
      Encoder().put(next.page).put(next.checksum).put<uint16_t>(part.size()).finish() + part;
  page.resize(kPageBytes);
  return page;
}

std::string encodeSuperblock(const Superblock& block) {
  Encoder to;
  to.put(block.generation).put(block.root.page).put(block.root.checksum);
  auto page = to.put(block.usedPages.page).put(block.usedPages.checksum).finish();
  page += Encoder().put(checksum(bytesOf(page), kSuperblockSeed)).finish();
  page.resize(kPageBytes);
  return page;
}

std::optional<Superblock> decodeSuperblock(Bytes page) {
  Decoder from(page);
  Superblock block{from.get<uint64_t>(), getPageRef(from), getPageRef(from)};
  if (bytesOf(encodeSuperblock(block)) != page) return std::nullopt;
  return block;
}

class UnusableFile final : public DiskFile {
  // Stands in for a copy that cannot be opened. It has no pages, and discards what is written.
 public:
  kj::Promise<Outcome<size_t>> read(uint64_t offset, kj::ArrayPtr<kj::byte> into) override {
    return readNow(offset, into);
  }
  Outcome<size_t> readNow(uint64_t, kj::ArrayPtr<kj::byte>) override { return Errno::IO; }
  kj::Promise<Errno> write(uint64_t, Bytes) override { return Errno::OK; }
  kj::Promise<Errno> sync() override { return Errno::OK; }
  kj::Promise<Errno> allocate(uint64_t, uint64_t) override { return Errno::OK; }
  kj::Promise<Errno> punch(uint64_t, uint64_t) override { return Errno::OK; }
  kj::Promise<Errno> truncate(uint64_t) override { return Errno::OK; }
  uint64_t size() override { return UINT64_MAX; }
};

}  // namespace

Task<Errno> MirroredPages::create() {
  for (size_t copy = 0; copy < files_.size(); ++copy) {
    // The file of an interrupted attempt would report that attempt's failed write at our sync (Y12).
    (void)co_await disk_.remove(kTreeFiles[copy]);
    auto file = co_await disk_.open(kTreeFiles[copy], OpenMode::CREATE);
    if (!file.ok()) co_return file.err();
    files_[copy] = kj::mv(*file);
    files_[copy]->expectRandomReads();
    auto err = co_await files_[copy]->truncate(0);
    if (err != Errno::OK) co_return err;
  }
  auto err = co_await sync();
  if (err != Errno::OK) co_return err;
  co_return co_await disk_.syncDirectory("index");
}

Task<std::optional<Superblock>> MirroredPages::open() {
  std::optional<Superblock> newest;
  for (size_t copy = 0; copy < files_.size(); ++copy) {
    auto file = co_await disk_.open(kTreeFiles[copy], OpenMode::CREATE);
    if (file.err() == Errno::IO && !unusableCopy_) {
      unusableCopy_ = copy;
      file = kj::Own<DiskFile>(kj::heap<UnusableFile>());
      listener_.survived(
          std::string(kTreeFiles[copy]) +
          " cannot be opened: the index has one copy until the file system is repaired");
    }
    KJ_REQUIRE(file.ok(), "the block index cannot be opened", kTreeFiles[copy], nameOf(file.err()));
    (*file)->expectRandomReads();
    files_[copy] = kj::mv(*file);
    for (uint32_t number = 0; number < kSuperblockPages; ++number) {
      auto page = co_await readCopy(copy, number, false);
      auto found = decodeSuperblock(page);
      if (found && (!newest || found->generation > newest->generation)) newest = found;
    }
  }
  KJ_REQUIRE(newest.has_value() || !unusableCopy_,
             "one file of the block index cannot be opened, and the other is damaged");
  auto err = co_await disk_.syncDirectory("index");
  if (err == Errno::OK) err = co_await sync();  // a killed process has left it in the page cache
  KJ_REQUIRE(err == Errno::OK, "the block index cannot be synced", nameOf(err));
  co_return newest;
}

Task<MirroredPages::Page> MirroredPages::readCopy(size_t copy, uint32_t page, bool fromDisk) {
  auto bytes = alignedBytes(kPageBytes);
  auto& file = *files_[copy];
  auto work =
      fromDisk ? file.readLarge(offsetOfPage(page), bytes) : file.read(offsetOfPage(page), bytes);
  auto got = co_await kj::mv(work);
  std::fill(bytes.begin() + (got.ok() ? *got : 0), bytes.end(), 0);
  co_return kj::mv(bytes);
}

Task<std::optional<Blob>> MirroredPages::read(PageRef first) {
  Blob blob;
  for (auto ref = first; ref.page != 0;) {
    auto page = co_await readCopy(0, ref.page, false);
    if (!matches(page, ref)) {
      page = co_await readCopy(1, ref.page, false);
      if (!matches(page, ref)) co_return std::nullopt;
      suspect(ref);
    }
    ref = appendPage(blob, ref, page);
  }
  co_return kj::mv(blob);
}

std::optional<Blob> MirroredPages::readNow(PageRef first) {
  Blob blob;
  auto page = kj::heapArray<kj::byte>(kPageBytes);
  auto isGood = [&](size_t copy, PageRef ref) {
    auto got = files_[copy]->readNow(offsetOfPage(ref.page), page);
    return got.ok() && *got == kPageBytes && matches(page, ref);
  };
  for (auto ref = first; ref.page != 0; ref = appendPage(blob, ref, page)) {
    if (isGood(0, ref)) continue;
    if (!isGood(1, ref)) return std::nullopt;
    suspect(ref);
  }
  return blob;
}

void MirroredPages::suspect(PageRef ref) {
  if (suspects_.size() < kSuspectsMax) suspects_.push_back(ref);
}

std::optional<PageRef> MirroredPages::takeSuspect() {
  if (suspects_.empty()) return std::nullopt;
  auto ref = suspects_.back();
  suspects_.pop_back();
  return ref;
}

Task<void> MirroredPages::repair(PageRef ref) {
  // A page that has been used again since matches in neither file.
  auto first = co_await readCopy(0, ref.page, true);
  auto second = co_await readCopy(1, ref.page, true);
  if (matches(first, ref) == matches(second, ref)) co_return;
  size_t bad = matches(first, ref) ? 1 : 0;
  Bytes good = bad == 0 ? second : first;
  co_await replaceCopy(bad, ref.page, good);
}

Task<void> MirroredPages::repair(const Blob& intact) {
  for (size_t i = 0; i < intact.pages.size(); ++i) {
    auto ref = intact.pages[i];
    auto first = co_await readCopy(0, ref.page, true);
    auto second = co_await readCopy(1, ref.page, true);
    std::array isBad{!matches(first, ref), !matches(second, ref)};
    if (!isBad[0] && !isBad[1]) continue;
    auto next = i + 1 < intact.pages.size() ? intact.pages[i + 1] : PageRef();
    auto good = encodePage(intact.bytes, i, next);
    KJ_ASSERT(matches(bytesOf(good), ref));
    bool isLastCopy = isBad[0] && isBad[1];
    const char* source = isLastCopy ? "memory" : "the other copy";
    for (size_t copy = 0; copy < files_.size(); ++copy) {
      if (isBad[copy]) co_await replaceCopy(copy, ref.page, bytesOf(good), source);
    }
    if (!isLastCopy) continue;
    auto err = co_await sync();
    if (err != Errno::OK) listener_.cannotGoOn("a restored page of the index cannot be synced");
  }
}

Task<void> MirroredPages::repairSuperblock(Superblock current) {
  auto number = static_cast<uint32_t>(current.generation % kSuperblockPages);
  auto good = encodeSuperblock(current);
  for (size_t copy = 0; copy < files_.size(); ++copy) {
    auto page = co_await readCopy(copy, number, true);
    if (page.asPtr().asConst() != bytesOf(good)) co_await replaceCopy(copy, number, bytesOf(good));
  }
}

Task<void> MirroredPages::replaceCopy(size_t copy, uint32_t page, Bytes good, const char* source) {
  if (copy == unusableCopy_) co_return;
  auto err = co_await files_[copy]->write(offsetOfPage(page),
                                          good);  // synced with the next commit, at the latest
  auto what = "page " + std::to_string(page) + " of " + kTreeFiles[copy] + " was damaged";
  if (err == Errno::OK) {
    listener_.survived(what + ", and was restored from " + source);
  } else if (err == Errno::NO_SPACE) {
    listener_.survived(what + ", and there is no room to restore it from " + source);
  } else {
    listener_.cannotGoOn(what + ", and cannot be written");
  }
}

std::vector<PageRef> MirroredPages::stage(const std::string& bytes,
                                          const std::vector<uint32_t>& pages) {
  KJ_REQUIRE(bytes.size() <= pages.size() * kPagePayloadBytes);
  std::vector<PageRef> refs(pages.size());
  PageRef next;
  for (auto i = pages.size(); i-- > 0;) {
    auto& page = staged_[pages[i]] = encodePage(bytes, i, next);
    refs[i] = next = {pages[i], checksum(bytesOf(page), pages[i])};
  }
  return refs;
}

Task<Errno> MirroredPages::writeBoth(uint32_t page, Bytes bytes) {
  auto err = co_await files_[0]->write(offsetOfPage(page), bytes);
  if (err != Errno::OK) co_return err;
  co_return co_await files_[1]->write(offsetOfPage(page), bytes);
}

Task<Errno> MirroredPages::flush() {
  auto pages = std::exchange(staged_, {});
  auto err = Errno::OK;
  for (auto next = pages.begin(); next != pages.end() && err == Errno::OK;) {
    auto first = next->first;
    std::string run;
    for (; next != pages.end() && next->first == first + run.size() / kPageBytes; ++next)
      run += next->second;
    err = co_await writeBoth(first, bytesOf(run));
    if (err == Errno::OK && ++unsyncedWrites_ >= kPageWritesPerSync) err = co_await sync();
  }
  co_return err;
}

Task<Errno> MirroredPages::sync() {
  unsyncedWrites_ = 0;
  auto both = kj::joinPromises(kj::arr(files_[0]->sync(), files_[1]->sync()));
  auto errors = co_await kj::mv(both);
  co_return errors[0] != Errno::OK ? errors[0] : errors[1];
}

Task<Errno> MirroredPages::writeSuperblock(Superblock next) {
  auto page = encodeSuperblock(next);
  auto err = co_await writeBoth(next.generation % kSuperblockPages, bytesOf(page));
  if (err != Errno::OK) co_return err;
  co_return co_await sync();
}

Task<void> MirroredPages::resize(uint32_t pages, uint32_t sparePages) {
  auto wanted = offsetOfPage(pages + sparePages), slack = offsetOfPage(sparePages) / 2;
  for (auto& file : files_) {
    auto size = file->size();
    if (size + slack < wanted) (void)co_await file->allocate(size, wanted - size);
    if (size > wanted + 2 * slack) (void)co_await file->truncate(wanted);
  }
}

bool MirroredPages::isShorterThan(uint32_t pages) {
  return std::min(files_[0]->size(), files_[1]->size()) < offsetOfPage(pages);
}

}  // namespace dfs::block
