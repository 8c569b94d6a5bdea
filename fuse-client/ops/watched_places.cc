#include "fuse-client/ops/watched_places.h"

namespace dfs {
namespace {

constexpr size_t kWatchedDepthMax = 256;  // the kernel's names may be outdated, and form a cycle

}  // namespace

bool WatchedPlaces::isCurrent() {
  if (session_.watchedVersion() == version_) return true;
  if (!std::exchange(isFetching_, true)) tasks_.add(fetch());
  return false;
}

bool WatchedPlaces::contains(File& file) {
  if (session_.watchedVersion() == 0) return false;
  if (!isCurrent()) return true;
  auto& known = file.report().watched();
  if (known.version != version_) known = {version_, covers(file.ino())};
  return known.isWatched;
}

bool WatchedPlaces::containsFilesIn(InodeId directory) {
  return session_.watchedVersion() != 0 && (!isCurrent() || isAll_ || coversFilesIn(directory));
}

bool WatchedPlaces::covers(InodeId file) const {
  if (isAll_ || watched_.contains(file)) return true;
  if (watched_.empty() && trees_.empty()) return false;
  auto name = inodes_.nameOf(file);
  return name == nullptr || coversFilesIn(KJ_ASSERT_NONNULL(name).directory);
}

bool WatchedPlaces::coversFilesIn(InodeId directory) const {
  if (watched_.contains(directory)) return true;
  if (trees_.empty()) return false;
  auto at = directory;
  for (size_t depth = 0; depth < kWatchedDepthMax && !trees_.contains(at); ++depth) {
    if (at == refs_.root()) return false;
    auto name = inodes_.nameOf(at);
    if (name == nullptr) return true;
    at = KJ_ASSERT_NONNULL(name).directory;
  }
  return true;
}

Task<void> WatchedPlaces::fetch() {
  KJ_DEFER(isFetching_ = false);
  using Results = schema::Session::WatchedResults;
  uint64_t version = 0;
  kj::Promise<capnp::Response<Results>> asked =
      session_.ask<Results>([this, &version](schema::Session::Client& session) {
        version = session_.watchedVersion();
        auto request = session.watchedRequest();
        request.setRoot(refs_.root().value);
        return request;
      });
  auto tried = co_await attempt(kj::mv(asked));
  version_ = version;
  isAll_ = false;
  watched_.clear();
  trees_.clear();
  KJ_IF_MAYBE(answer, tried.value) {
    isAll_ = answer->getAll();
    for (auto ino : answer->getInodes()) watched_.emplace(ino);
    for (auto ino : answer->getTrees()) trees_.emplace(ino);
  }
}

}  // namespace dfs
