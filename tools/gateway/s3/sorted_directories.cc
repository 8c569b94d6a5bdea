#include "tools/gateway/s3/sorted_directories.h"

#include "fuse-client/paths/new_file.h"
#include "fuse-client/vfs/past.h"

#include <algorithm>
#include <cstring>

namespace dfs::gateway::s3 {
namespace {

constexpr uint64_t kTicketLifeMs = 60'000;
constexpr size_t kTicketsMax = 64;  // for one directory
constexpr uint32_t kNamesPerRead = 4096;
constexpr size_t kResortedEntriesMax = 1000;  // a page

}  // namespace

void SortedNames::add(const std::string& name, schema::Kind kind) {
  bool isDirectory = kind == schema::Kind::DIRECTORY;
  bool isListed = isDirectory || kind == schema::Kind::FILE || kind == schema::Kind::SYMLINK;
  if (!isListed || isPartName(name) || name == kSnapName) return;
  if (bytes() > kSortedBytesMax) {
    refuse(400, "InvalidRequest",
           "the names in one directory may have 256 MiB to be listed; divide it into several");
  }
  starts_.push_back(text_.size());
  text_.append(name).append(isDirectory ? "/" : "") += '\0';
}

void SortedNames::sort() {
  std::sort(starts_.begin(), starts_.end(),
            [this](uint32_t a, uint32_t b) { return strcmp(&text_[a], &text_[b]) < 0; });
  // A name that was replaced during the read may have come twice.
  auto isSame = [this](uint32_t a, uint32_t b) { return strcmp(&text_[a], &text_[b]) == 0; };
  starts_.erase(std::unique(starts_.begin(), starts_.end(), isSame), starts_.end());
  text_.shrink_to_fit();
}

size_t SortedNames::firstFrom(std::string_view name) const {
  auto isBefore = [&](uint32_t start) { return std::string_view(&text_[start]) < name; };
  return std::partition_point(starts_.begin(), starts_.end(), isBefore) - starts_.begin();
}

size_t SortedNames::firstAfterAllWith(std::string_view prefix) const {
  auto isBefore = [&](uint32_t start) {
    return std::string_view(&text_[start]).substr(0, prefix.size()) <= prefix;
  };
  return std::partition_point(starts_.begin(), starts_.end(), isBefore) - starts_.begin();
}

Task<Outcome<SortedDirectories::Shared>> SortedDirectories::of(Call& call, HeldInode directory,
                                                               std::string ticket) {
  auto& tree = call.tree;
  auto err = co_await tree.may(*directory, kToRead | kToSearch);
  if (err != Errno::OK) co_return err;
  bool isPersonal = tree.vfs().dependsOnCaller(directory->ino);
  if (auto cached = isPersonal ? nullptr : find(*directory, ticket)) co_return cached;

  auto names = std::make_shared<SortedNames>();
  names->serial = ++reads_;
  DirectoryReader reader(tree, directory, DirectoryReader::Entries::WITH_SNAPSHOTS);
  // With attributes at first: the lookups that follow are then answered from the cache.
  while (names->size() <= kUncachedEntriesMax || isPersonal) {
    auto entries = co_await reader.next(kNamesPerRead / 4);
    if (!entries.ok()) co_return entries.err();
    for (auto& entry : *entries) names->add(entry.name, entry.inode->kind);
    if (!entries->empty()) continue;
    names->sort();
    if (!isPersonal && names->size() > kResortedEntriesMax) store(*directory, names);
    co_return Shared(names);
  }
  auto slot = call.services.searches.take(std::to_string(tree.caller().uid));
  for (bool isAtEnd = false; !isAtEnd;) {
    auto entries = co_await reader.nextNames(kNamesPerRead);
    if (!entries.ok()) co_return entries.err();
    for (auto& entry : *entries) names->add(entry.name, entry.kind);
    isAtEnd = entries->empty();
  }
  names->sort();
  store(*directory, names);
  co_return Shared(names);
}

SortedDirectories::Shared SortedDirectories::find(const Attr& directory,
                                                  const std::string& ticket) {
  auto found = cache_.find(directory.ino);
  if (found == cache_.end()) return nullptr;
  auto& cached = found->second;
  auto now = cached.usedMs = clock_.bootMs();
  std::erase_if(cached.tickets, [now](auto& one) { return one.second + kTicketLifeMs < now; });
  bool isContinued = cached.tickets.erase(ticket) != 0;
  bool isCurrent = cached.attr.mtime == directory.mtime && cached.attr.ctime == directory.ctime;
  return isContinued || isCurrent ? cached.names : nullptr;
}

void SortedDirectories::store(const Attr& directory, const Shared& names) {
  auto& cached = cache_[directory.ino];
  if (cached.names && cached.names->serial > names->serial) return;
  cached.attr = directory;
  cached.names = names;
  cached.usedMs = clock_.bootMs();
  size_t bytes = 0;
  for (auto& [ino, one] : cache_) bytes += one.names->bytes();
  while (bytes > kSortedBytesMax && cache_.size() > 1) {
    auto oldest = std::min_element(cache_.begin(), cache_.end(), [](auto& a, auto& b) {
      return a.second.usedMs < b.second.usedMs;
    });
    bytes -= oldest->second.names->bytes();
    cache_.erase(oldest);
  }
}

void SortedDirectories::grant(InodeId directory, uint64_t serial, const std::string& ticket) {
  auto found = cache_.find(directory);
  if (found == cache_.end() || found->second.names->serial < serial) return;
  auto& tickets = found->second.tickets;
  if (tickets.size() < kTicketsMax) tickets[ticket] = clock_.bootMs();
}

}  // namespace dfs::gateway::s3
