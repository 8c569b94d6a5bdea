#include "fuse-client/ops/watched_places.h"

namespace dfs {
namespace {

constexpr size_t kWatchedDepthMax = 256;  // the kernel's names may be outdated, and form a cycle

}  // namespace

bool WatchedPlaces::contains(File& file) {
  auto version = session_.watchedVersion();
  if (version == 0) return false;
  if (version != version_) {
    if (!std::exchange(isFetching_, true)) tasks_.add(fetch());
    return true;
  }
  auto& known = file.report().watched();
  if (known.version != version) known = {version, covers(file.ino())};
  return known.isWatched;
}

bool WatchedPlaces::covers(InodeId file) const {
  if (isAll_ || watched_.contains(file)) return true;
  if (watched_.empty() && trees_.empty()) return false;
  auto at = file;
  for (size_t depth = 0; depth < kWatchedDepthMax && at != refs_.root(); ++depth) {
    auto name = inodes_.nameOf(at);
    if (name == nullptr) return true;
    at = KJ_ASSERT_NONNULL(name).directory;
    if (trees_.contains(at) || (depth == 0 && watched_.contains(at))) return true;
    if (trees_.empty()) return false;
  }
  return at != refs_.root();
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
