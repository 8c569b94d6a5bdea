#include "tools/mirror/gap_filler.h"

#include "common/posix/touched.h"
#include "fuse-client/paths/new_file.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/moved_files.h"

#include <deque>

namespace dfs {
namespace {

std::string parkedNameOf(const char* stage, const MirrorGap& gap) {
  return stage + std::to_string((*gap.spot.inode)->ino.value);
}

constexpr const char *kFetching = "fetching-", *kFetched = "fetched-", *kPlaceholder = "missing-";

}  // namespace

void GapFiller::check(const std::string& path, Errno err) const {
  if (err != Errno::OK) failInMirror(directory_.label() + path, err);
}

Task<HeldInode> GapFiller::parked() {
  if (parked_) co_return *parked_;
  auto make = [this]() {
    return kj::Promise<Outcome<HeldInode>>(parking_.forLinks())
        .then([this](Outcome<HeldInode> made) {
          if (made.ok()) parked_ = *made;
          return made.err();
        });
  };
  auto err = co_await directory_.keepingMtime(directory_.inode(), make);
  check("", err);
  co_return parked_.value();
}

Task<std::optional<HeldInode>> GapFiller::findParked(std::string name) {
  auto place = co_await parked();
  auto found = co_await hold(directory_.tree().host(), directory_.vfs().lookup(place->ino, name));
  if (found.err() == Errno::NO_ENT) co_return std::nullopt;
  check("", found.err());
  co_return *found;
}

// --- fetching ---

Task<void> GapFiller::fetch(const MirrorGaps& gaps) {
  std::set<InodeId> seen;
  std::vector<const MirrorGap*> batch;
  for (auto& gap : gaps) {
    if (gap.path.size() > kLocatePathBytesMax || !seen.insert((*gap.spot.inode)->ino).second)
      continue;
    auto earlier = co_await findParked(parkedNameOf(kFetched, gap));
    if (!earlier) batch.push_back(&gap);
    if (batch.size() == kFetchedFilesMax) co_await fetchBatch(std::exchange(batch, {}));
  }
  if (!batch.empty()) co_await fetchBatch(kj::mv(batch));
}

Task<void> GapFiller::fetchBatch(std::vector<const MirrorGap*> batch) {
  OutgoingMirrorMessage message;
  auto paths = message.root().initFetch(batch.size());
  for (unsigned i = 0; i < paths.size(); ++i) paths.set(i, dataOf(batch[i]->path.substr(1)));
  co_await channel_.send(message.root());
  std::vector<const MirrorGap*> received;
  for (auto* gap : batch) {
    bool isWhole = co_await receiveFile(parkedNameOf(kFetching, *gap), gap->path);
    if (isWhole) received.push_back(gap);
  }
  // A file has its final name only once its contents are durable.
  auto& vfs = directory_.vfs();
  auto err = co_await vfs.fsync(vfs.root(), false);
  check("", err);
  auto place = co_await parked();
  for (auto* gap : received) {
    err = co_await vfs.rename(place->ino, parkedNameOf(kFetching, *gap), place->ino,
                              parkedNameOf(kFetched, *gap), 0, Caller());
    check(gap->path, err);
  }
}

Task<bool> GapFiller::receiveFile(std::string name, std::string path) {
  constexpr size_t kWritesAtOnce = 8;
  auto place = co_await parked();
  auto file = co_await directory_.tree().create(place, name, 0600);
  if (file.err() == Errno::EXIST) {
    auto err = co_await directory_.vfs().unlink(place->ino, name, Caller());
    check(path, err);
    file = co_await directory_.tree().create(place, name, 0600);
  }
  check(path, file.err());
  auto writer = kj::refcounted<InodeWriter>(directory_, kj::mv(*file), path);
  std::deque<kj::Promise<Errno>> writes;
  bool isWhole = true;
  for (bool isOpen = true; isOpen;) {
    auto before = channel_.bytesReceived();
    auto received = co_await channel_.expect(schema::MirrorMessage::STEP);
    observer_.progressed(directory_.label() + path, channel_.bytesReceived() - before);
    auto step = received->root().getStep();
    if (step.isWrite()) {
      auto data = kj::heapArray<kj::byte>(step.getWrite().getData());
      writes.push_back(writer->write(step.getWrite().getOffset(), kj::mv(data)));
    } else if (step.isSkip()) {
      isWhole = false;
    } else if (step.isClose() && (step.hasClose() || !isWhole)) {
      if (isWhole) writes.push_back(writer->finish(fromWire(step.getClose())));
      isOpen = false;
    } else {
      failMalformed("a step is not allowed");
    }
    for (; writes.size() > (isOpen ? kWritesAtOnce : 0); writes.pop_front()) {
      auto err = co_await kj::mv(writes.front());
      check(path, err);
    }
  }
  co_return isWhole;
}

// --- installing ---

Task<std::optional<HeldInode>> GapFiller::placeholderFor(MirrorGap gap) {
  if (gap.kind != GapKind::MISSING || !gap.spot.inode->isFile()) co_return std::nullopt;
  auto name = parkedNameOf(kPlaceholder, gap);
  auto earlier = co_await findParked(name);
  if (earlier) co_return earlier;
  auto place = co_await parked();
  auto making =
      directory_.vfs().symlink(place->ino, name, std::string(kPlaceholderTarget), Caller());
  auto made = co_await hold(directory_.tree().host(), kj::mv(making));
  check(gap.path, made.err());
  auto writer = kj::refcounted<InodeWriter>(directory_, *made, gap.path);
  XattrMap mark{{kGapMarkName, markValue(GapKind::MISSING)}};
  auto err = co_await writer->setXattrs(kj::mv(mark));
  check(gap.path, err);
  co_return *made;
}

Task<MirrorGaps> GapFiller::install(MirrorGaps gaps) {
  MirrorGaps remaining;
  MovedFiles moved(directory_);
  for (auto& gap : gaps) {
    auto replacement = co_await findParked(parkedNameOf(kFetched, gap));
    if (replacement) {
      moved.add(gap.spot.directory, gap.spot.name);
    } else {
      remaining.push_back(gap);
      replacement = co_await placeholderFor(gap);
    }
    if (!replacement) continue;
    auto link = [&]() {
      kj::Promise<Outcome<HeldInode>> linking =
          linkInPlace(directory_.tree(), gap.spot, (*replacement)->ino);
      return linking.then([](const Outcome<HeldInode>& linked) { return linked.err(); });
    };
    auto err = co_await directory_.keepingMtime(gap.spot.directory, link);
    check(gap.path, err);
  }
  auto err = co_await parking_.remove();
  if (err == Errno::OK) err = co_await directory_.vfs().fsync(directory_.vfs().root(), false);
  if (err == Errno::OK) err = co_await moved.convert();
  check("", err);
  co_return kj::mv(remaining);
}

}  // namespace dfs
