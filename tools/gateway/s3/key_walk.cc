#include "tools/gateway/s3/key_walk.h"

#include "tools/gateway/page/unicode.h"
#include "tools/gateway/s3/folders.h"
#include "tools/gateway/s3/sorted_directories.h"

namespace dfs::gateway::s3 {
namespace {

constexpr size_t kLookupsAtOnce = 128;

bool hasVanished(Errno err) {
  return err == Errno::NO_ENT || err == Errno::NOT_DIR || err == Errno::STALE;
}

}  // namespace

std::optional<std::string> KeyQuery::commonPrefixOf(const std::string& key) const {
  auto at = delimiter.empty() ? std::string::npos : key.find(delimiter, prefix.size());
  if (at == std::string::npos) return {};
  return key.substr(0, at + delimiter.size());
}

Task<void> KeyWalk::run() {
  auto directoryKey = query_.prefix.substr(0, query_.prefix.rfind('/') + 1);
  bool isPassed = query_.after > directoryKey && !query_.after.starts_with(directoryKey);
  if (query_.countMax == 0 || isPassed || (!directoryKey.empty() && !pathOfKey(directoryKey)))
    co_return;
  auto found = co_await call_.tree.find("/" + directoryKey);
  if (hasVanished(found.err())) co_return;
  co_await visit(must(kj::mv(found)), directoryKey, true);
  co_await flush();
  isTruncated_ = isFull();
  if (isTruncated_) keys_.resize(query_.countMax);
}

void KeyWalk::continueWith(const std::string& ticket) {
  for (auto [directory, serial] : reads_) call_.directories.grant(directory, serial, ticket);
}

std::string KeyWalk::startIn(const std::string& directoryKey) const {
  std::string start;
  for (const auto* bound : {&query_.prefix, &query_.after}) {
    if (!bound->starts_with(directoryKey)) continue;
    auto rest = bound->substr(directoryKey.size());
    auto slash = rest.find('/');
    start = std::max(start, slash == std::string::npos ? rest : rest.substr(0, slash + 1));
  }
  return start;
}

Task<void> KeyWalk::visit(HeldInode directory, std::string directoryKey, bool isFirst) {
  auto sorted = co_await call_.directories.of(call_, directory, query_.ticket);
  if (hasVanished(sorted.err()) || (sorted.err() == Errno::ACCESS && !isFirst)) co_return;
  auto names = must(kj::mv(sorted));
  if (names->size() > kUncachedEntriesMax) reads_[directory->ino] = names->serial;
  if (directoryKey.starts_with(query_.prefix) && directoryKey > query_.after) {
    auto kind = co_await folderKind(call_.tree.vfs(), *directory);
    if (kind == FolderKind::OBJECT) pending_.push_back({{directoryKey, *directory}, {}});
  }
  for (auto next = names->firstFrom(startIn(directoryKey)); next < names->size();) {
    if (needsFlush()) co_await flush();
    auto name = (*names)[next++];
    auto key = directoryKey + std::string(name);
    if (isFull() || !key.starts_with(query_.prefix)) co_return;
    if (key.size() > kKeyBytesMax || (!query_.takesAnyBytes && !page::isUtf8(name))) continue;
    if (auto common = query_.commonPrefixOf(key)) {
      next = names->firstAfterAllWith(std::string_view(*common).substr(directoryKey.size()));
      if (*common > query_.after) pending_.push_back({{kj::mv(*common), {}}, {}});
    } else if (name.ends_with('/')) {
      auto below = co_await lookUp(directory, std::string(name.substr(0, name.size() - 1)));
      if (below && below->isDirectory()) co_await visit(*below, key, false);
    } else if (key > query_.after) {
      pending_.push_back({{key, {}}, directory});
    }
  }
}

Task<std::optional<HeldInode>> KeyWalk::lookUp(HeldInode directory, std::string name) {
  auto& tree = call_.tree;
  if (tree.isPast(*directory) || tree.vfs().dependsOnCaller(directory->ino)) {
    auto spot = co_await tree.spotIn(directory, name);
    if (hasVanished(spot.err()) || spot.err() == Errno::ACCESS) co_return std::nullopt;
    co_return must(kj::mv(spot)).inode;
  }
  auto found = co_await hold(tree.host(), tree.vfs().lookup(directory->ino, name));
  if (hasVanished(found.err())) co_return std::nullopt;
  co_return must(kj::mv(found));
}

Task<std::optional<ListedKey>> KeyWalk::resolve(Pending pending) {
  auto& key = pending.listed.key;
  if (!pending.directory) co_return pending.listed;
  auto inode = co_await lookUp(*pending.directory, key.substr(key.rfind('/') + 1));
  if (inode && inode->isSymlink()) {
    auto target = co_await call_.tree.find(key);
    if (target.err() == Errno::IO) refuse(Errno::IO);
    inode = target.ok() ? std::optional(*target) : std::nullopt;
  }
  if (!inode || !inode->isFile()) co_return std::nullopt;
  co_return ListedKey{key, call_.told(**inode)};
}

bool KeyWalk::needsFlush() const {
  return pending_.size() >= kLookupsAtOnce ||
         (!pending_.empty() && keys_.size() + pending_.size() > query_.countMax);
}

Task<void> KeyWalk::flush() {
  auto batch = std::exchange(pending_, {});
  auto resolving = KJ_MAP(one, batch) {
    return kj::Promise<std::optional<ListedKey>>(resolve(kj::mv(one)));
  };
  auto resolved = co_await kj::joinPromises(kj::mv(resolving));
  for (auto& one : resolved) {
    if (one) keys_.push_back(kj::mv(*one));
  }
}

}  // namespace dfs::gateway::s3
