#include "fuse-client/file/seeker.h"

#include "fuse-client/file/rows.h"

namespace dfs {
namespace {

constexpr uint32_t kBlocksLookedInto = 1024;  // by one call; what lies behind them counts as data

bool filledAt(kj::ArrayPtr<const kj::byte> bits, uint32_t unit) {
  return unit / 8 < bits.size() && (bits[unit / 8] >> unit % 8 & 1) != 0;
}

}  // namespace

Seeker::Seeker(Session& session, StoreReader& storage, MetadataClient& metadata, Flusher& flusher)
    : session_(session), storage_(storage), metadata_(metadata), flusher_(flusher) {}

Task<Outcome<kj::Maybe<uint64_t>>> Seeker::seek(kj::Own<File> file, uint64_t offset, bool data) {
  co_await file->io().done(Which::EARLY);
  bool passesHole = false;
  auto found = co_await seekOnce(kj::addRef(*file), offset, data, &passesHole);
  if (!found.ok() || !passesHole || !file->mayBeMapped()) co_return kj::mv(found);
  // A page stored into a hole is data. Dropping the pages makes the kernel write it to us first.
  co_await file->kernel().invalidatePages();
  co_await file->io().done(Which::WRITES);
  found = co_await seekOnce(kj::mv(file), offset, data, &passesHole);
  co_return kj::mv(found);
}

Task<Outcome<kj::Maybe<uint64_t>>> Seeker::seekOnce(kj::Own<File> file, uint64_t offset, bool data,
                                                    bool* passesHole) {
  // What is written here is not at the name server before the recall is done.
  while (file->recovering() ||
         (file->held() && (file->lease().recalled() || !session_.leaseValid()))) {
    if (file->recovering()) {
      co_await file->recovered();
    } else if (file->lease().recalled()) {
      co_await file->lease().next();
    } else {
      co_await session_.whenValid();
    }
  }
  if (!file->held() || !file->map().complete()) {
    auto asked = co_await seekRows(kj::mv(file), offset, data, passesHole);
    co_return kj::mv(asked);
  }
  if (offset >= file->map().size()) co_return kj::Maybe<uint64_t>(nullptr);
  auto use = file->lease().use();
  auto suspensions = file->lease().suspensions();
  auto chain = file->map().blockOf(offset / file->map().blockBytes()).chain();
  auto& requests = file->storeRequests();
  // It may go on to any other chain.
  auto found = co_await requests.track(
      {}, requests.track(chain, seekUnits(file->map(), offset, data, file->lease().view())));
  // A write that the stores have lost looks like a hole (Y3).
  bool isInDoubt = use->good() && file->contents().mayHaveLostWrites(session_.view());
  if (isInDoubt) co_await flusher_.verifyWrites(kj::addRef(*file));
  if (file->lease().suspensions() != suspensions) {  // S8
    use = nullptr;
    co_return co_await seekOnce(kj::mv(file), offset, data, passesHole);
  }
  if (!use->good()) co_return Errno::IO;
  if (!found.ok()) co_return found.err();
  *passesHole = true;
  KJ_IF_MAYBE(at, *found) *passesHole = data ? *at > offset : *at < file->map().size();
  co_return kj::mv(found);
}

Task<Outcome<kj::Maybe<uint64_t>>> Seeker::seekUnits(const BlockMap& map, uint64_t offset,
                                                     bool data, uint64_t view) {
  uint64_t blockBytes = map.blockBytes();
  for (uint32_t looked = 0; offset < map.size(); ++looked) {
    if (data) {
      auto next = map.nextData(offset);
      if (next == nullptr) co_return kj::Maybe<uint64_t>(nullptr);
      offset = KJ_ASSERT_NONNULL(next);
    } else if (map.nextHole(offset) == offset) {
      co_return kj::Maybe<uint64_t>(offset);
    }
    if (looked == kBlocksLookedInto) break;
    auto index = offset / blockBytes;
    auto row = map.rows().at(index);
    auto bits = co_await storage_.filled(row.block, row.end, view);
    if (!bits.ok()) break;  // whoever reads there is told why
    auto end = (row.end + kUnitBytes - 1) / kUnitBytes;
    auto unit = static_cast<uint32_t>(offset % blockBytes / kUnitBytes);
    while (unit < end && filledAt(*bits, unit) != data) ++unit;
    auto at = kj::max(offset, index * blockBytes + unit * kUnitBytes);
    if (unit < end) co_return kj::Maybe<uint64_t>(at);
    // All data: its hole may begin right behind. All zeros: the next row may have some.
    offset = data ? (index + 1) * blockBytes : at;
  }
  if (data) co_return map.nextData(offset);
  co_return kj::Maybe<uint64_t>(map.nextHole(offset));
}

Task<Outcome<kj::Maybe<uint64_t>>> Seeker::seekRows(kj::Own<File> file, uint64_t offset, bool data,
                                                    bool* passesHole) {
  // Of a file that is not held here, or has more rows than are known here.
  auto suspensions = file->lease().suspensions();
  auto err = co_await flusher_.publish(kj::addRef(*file));
  if (file->lease().suspensions() != suspensions)  // S8
    co_return co_await seekOnce(kj::mv(file), offset, data, passesHole);
  if (err != Errno::OK) co_return err;
  if (file->blockBytes() == 0) {
    auto attr = co_await metadata_.getattr(file->ino());
    if (!attr.ok()) co_return attr.err();
    file->learnBlockBytes(attr->first.blockBytes == 0 ? kBlockBytes : attr->first.blockBytes);
  }
  uint64_t blockBytes = file->blockBytes();
  for (auto from = offset;;) {
    auto first = from / blockBytes;
    auto answer = co_await metadata_.rows(file->ino(), first, UINT32_MAX);
    if (answer.getErr() != Errno::OK) co_return answer.getErr();
    auto size = answer.getSize();
    if (from >= size) {
      // Past the end to begin with, or nothing but holes up to it.
      if (offset >= size || data) co_return kj::Maybe<uint64_t>(nullptr);
      co_return kj::Maybe<uint64_t>(size);
    }
    BlockMap map;
    map.reset(size, file->blockBytes(), true);
    auto rows = answer.getRows();
    putRows(map, rows);
    // The first row of which this answer says nothing.
    bool all = rows.size() < kRowsPerAnswerMax;
    auto known = all ? first + UINT32_MAX : rows[rows.size() - 1].getIndex() + 1;
    auto found = co_await seekUnits(map, from, data, answer.getView());
    if (!found.ok()) co_return found.err();
    KJ_IF_MAYBE(at, *found) {
      if (*at < known * blockBytes || *at == size) {
        *passesHole = data ? *at > offset : *at < size;
        co_return kj::Maybe<uint64_t>(*at);
      }
    }
    if (data) *passesHole = true;
    from = known * blockBytes;
  }
}

}  // namespace dfs
