#pragma once
// A TestWorld that keeps history. It has no grace period until a test calls beginGrace().

#include "common/posix/file_time.h"
#include "nameserver/meta/history/past_queries.h"
#include "tests/support/nameserver/test_world.h"

namespace dfs {

constexpr uint64_t kTop = TestWorld::kRoot;
constexpr int64_t kHour = 3'600;
constexpr int64_t kDay = 86'400;
using Names = std::vector<std::string>;

struct PastWorld : TestWorld {
  explicit PastWorld(uint32_t days = 7, uint32_t minAge = 60, uint32_t format = kNameStoreFormat)
      : TestWorld(format) {
    storage();
    nextBlock = allot(100, 0, 7, 100'000).firsts[0];
    if (days != 0) keep(kTop, days, minAge);
  }
  ~PastWorld() { EXPECT_EQ(problems(), ""); }

  void beginGrace() {
    run([](auto d) {
      auto term = d.initBeginTerm();
      term.setTerm(1);
      term.setName(1);
      term.setGraceSec(kHour);
    });
  }
  Errno keep(uint64_t directory, uint32_t days, uint32_t minAge = 60) {
    auto fill = [&](auto d) {
      auto set = d.initSetKeeping();
      set.setDirectory(directory);
      set.setDays(days);
      set.setMinAge(minAge);
    };
    return run(fill).err;
  }
  uint64_t fill(uint64_t ino, uint32_t size) {
    publish(ino, size, {{0, BlockId(nextBlock++), size, false}});
    return ino;
  }
  uint64_t file(uint64_t directory, const std::string& name, uint32_t size) {
    return fill(create(directory, name).ino, size);
  }
  void overwrite(uint64_t ino, uint32_t size) {
    if (truncate(ino, 0).err == Errno::OK) fill(ino, size);
  }
  void save(const std::string& name, uint32_t size) {
    file(kTop, "new", size);
    rename(kTop, "new", kTop, name);
  }
  uint64_t pass(int64_t seconds) {
    // Lets time pass, and reaps orphans and expires history as the name server would. Returns a
    // time between the earlier commands and the later ones.
    for (auto ino : q.orphans(InodeId(), 10'000)) reap(ino.value);
    now.sec += seconds;
    while (q.past().expiryIsDue(nanosOf(now))) run([](auto d) { d.initExpire(); });
    return nanosOf(now) - 1;
  }

  int64_t sizeAt(uint64_t directory, const char* name, uint64_t when) {
    auto found = q.past().lookupAt(InodeId(directory), bytesOf(name), when);
    return found.ok() ? static_cast<int64_t>(found->attr.size) : -1;
  }
  uint32_t modeAt(const char* name, uint64_t when) {
    return q.past().lookupAt(kRootInode, bytesOf(name), when)->attr.mode;
  }
  schema::PastScope::Reader scope(const std::string& path, uint64_t directory) {
    auto s = message.initRoot<schema::PastScope>();
    s.setDirectory(directory);
    s.setPath(bytesOf(path));
    s.initCredentials().setUid(uid);
    s.getCredentials().setGid(uid);
    return s;
  }
  Names trash(uint64_t directory = kTop) {
    Names all;
    for (PastPiece piece;;) {
      piece = *q.past().deleted(scope("", directory), true, bytesOf(piece.next));
      for (auto& one : piece.found) all.push_back(one.path);
      if (piece.next.empty()) break;
    }
    std::sort(all.begin(), all.end());
    return all;
  }
  std::string log(const std::string& path) {
    auto all = q.past().versions(scope(path, kTop));
    if (!all.ok()) return nameOf(all.err()).cStr();
    std::string sizes;
    for (auto& one : *all) sizes += std::to_string(one.attr.size) + " ";
    return sizes;
  }
  void purge(const std::string& path) {
    auto before = q.past().sums().entries;
    PastPiece piece;
    do {
      piece = *q.past().purgeable(scope(path, kTop), bytesOf(piece.next));
      run([&](auto d) {
        auto ids = d.initPurge(piece.found.size());
        for (unsigned i = 0; i < ids.size(); ++i) {
          ids[i].setIno(piece.found[i].item.ino.value);
          ids[i].setUntil(piece.found[i].item.until);
        }
      });
    } while (!piece.next.empty());
    if (q.past().sums().entries < before) purge(path);
  }

  std::string blocksOf(InodeId ino) {
    auto rows = q.rows(ino, 0, 1, 1);
    return rows->empty() ? "" : std::to_string(rows->front().block.value);
  }
  std::string tree(InodeId directory) {
    std::string text;
    auto entries = q.readdir(directory, 0, 1000);
    for (size_t i = 0; entries.ok() && i < entries->size(); ++i) {
      auto& one = (*entries)[i];
      text += one.name + "(" + blocksOf(one.ino) + tree(one.ino) + ")";
    }
    return text;
  }
  std::string treeAt(InodeId directory, uint64_t when) {
    std::string text;
    uint64_t cookie = 0;
    do {
      auto listing = q.past().readdirAt(directory, when, cookie, 2);
      if (!listing.ok()) break;
      for (auto& one : listing->entries) {
        auto ino = one.inode.attr.ino;
        EXPECT_EQ(q.past().lookupAt(directory, bytesOf(one.name), when)->attr.ino, ino);
        text += one.name + "(" + blocksOf(ino) + treeAt(ino, when) + ")";
      }
      cookie = listing->next;
    } while (cookie != 0);
    return text;
  }

  uint64_t nextBlock;
  capnp::MallocMessageBuilder message;
};

}  // namespace dfs
