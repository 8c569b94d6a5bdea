// The change feed against a model: subscribers rebuild a tree from it alone (I1 to I4).

#include "fuse-client/vfs/changes.h"
#include "tests/sim/history.h"
#include "tests/sim/seeds.h"

#include <cstdio>

namespace dfs {
namespace {

constexpr uint32_t kFeedUser = 1000;
using FeedListing = std::map<std::string, bool>;  // by path: it is a directory

struct FeedModel {
  struct Node {
    bool isDirectory = true;
    uint32_t mode = 0755, uid = 0;
    std::map<std::string, InodeId> entries = {};
  };
  struct Name {
    InodeId directory;
    std::string name;
  };

  bool mayList(InodeId directory, uint32_t uid) const {
    const auto& node = nodes.at(directory);
    return uid == 0 || ((node.uid == uid ? node.mode >> 6 : node.mode) & 5) == 5;
  }
  void list(InodeId directory, uint32_t uid, const std::string& prefix, FeedListing& into) const {
    if (!mayList(directory, uid)) return;
    for (const auto& [name, ino] : nodes.at(directory).entries) {
      into[prefix + name] = nodes.at(ino).isDirectory;
      if (nodes.at(ino).isDirectory) list(ino, uid, prefix + name + "/", into);
    }
  }
  void collect(InodeId directory, std::vector<InodeId>& directories,
               std::vector<Name>& names) const {
    directories.push_back(directory);
    for (const auto& [name, ino] : nodes.at(directory).entries) {
      names.push_back({directory, name});
      if (nodes.at(ino).isDirectory) collect(ino, directories, names);
    }
  }
  InodeId& at(const Name& name) { return nodes[name.directory].entries[name.name]; }

  std::map<InodeId, Node> nodes;
};

class RebuiltTree {
  // What a subscriber knows. Below a directory that it must list again it knows nothing.
 public:
  bool apply(const Change& change) {  // false: that contradicts what it knows
    const auto &path = change.place.name, &from = change.from.name;
    switch (change.kind) {
      case Change::Kind::RESCAN:
        take(path, false);
        if (!isUnknown(path)) unknown_.insert(path);
        return path.empty() || isUnknown(path) || known_.contains(path);
      case Change::Kind::CREATED:
        return isUnknown(path) || known_.emplace(path, change.subject.isDirectory()).second;
      case Change::Kind::REMOVED:
        return !take(path).known.empty() || isUnknown(path);
      case Change::Kind::MOVED:
      case Change::Kind::EXCHANGED: {
        auto moved = take(from), other = take(path);
        bool wasKnown = !moved.known.empty() || isUnknown(from);
        put(path, moved, change.subject);
        if (change.kind == Change::Kind::EXCHANGED) put(from, other, change.other);
        return wasKnown;
      }
      default:
        return path.empty() || isUnknown(path) || known_.contains(path);
    }
  }

  const FeedListing& completedFrom(const FeedListing& truth) {
    for (const auto& [path, isDirectory] : truth) {
      if (isUnknown(path)) known_[path] = isDirectory;
    }
    unknown_.clear();
    return known_;
  }

 private:
  struct Part {
    FeedListing known;  // by the rest of the path
    std::set<std::string> unknown;
  };

  static bool isBelow(const std::string& path, const std::string& top) {
    return top.empty() ? !path.empty() : path.starts_with(top + "/");
  }
  bool isUnknown(const std::string& path) const {
    return std::ranges::any_of(unknown_, [&](auto& top) { return isBelow(path, top); });
  }
  Part take(const std::string& top, bool itself = true) {
    Part part;
    auto isIn = [&](const std::string& path) {
      return isBelow(path, top) || (itself && path == top);
    };
    for (auto& [path, isDirectory] : known_) {
      if (isIn(path)) part.known[path.substr(top.size())] = isDirectory;
    }
    for (const auto& path : unknown_) {
      if (isIn(path)) part.unknown.insert(path.substr(top.size()));
    }
    std::erase_if(known_, [&](auto& one) { return isIn(one.first); });
    std::erase_if(unknown_, isIn);
    return part;
  }
  void put(const std::string& top, const Part& part, const Change::Subject& subject) {
    if (isUnknown(top)) return;
    known_[top] = subject.isDirectory();
    if (part.known.empty() && subject.isDirectory()) unknown_.insert(top);
    for (const auto& [rest, isDirectory] : part.known) known_[top + rest] = isDirectory;
    for (const auto& rest : part.unknown) unknown_.insert(top + rest);
  }

  FeedListing known_;
  std::set<std::string> unknown_;
};

class FeedRun {
 public:
  explicit FeedRun(uint64_t seed)
      : c_({.stores = 2,
            .clients = 4,
            .replicas = 2,
            .delaysNames = seed % 4 != 0,
            .nameservers = seed % 3 == 0 ? 1U : 3U},
           false, seed),
        random_(seed),
        hasSmallLog_(seed % 5 == 0) {
    c_.configureName = [this](uint32_t, NameServerOptions& options) {
      if (hasSmallLog_) options.changeLogBytes = 4000;
    };
    c_.create();
    top_ = c_.get(c_.vfs(0).mkdir(kRootInode, "top", 0755, {}))->ino;
    outside_ = c_.get(c_.vfs(0).mkdir(kRootInode, "outside", 0755, {}))->ino;
    model_.nodes[top_] = model_.nodes[outside_] = {};
    c_.pass(200);
  }

  RunResult run() {
    for (auto& one : subscribers_) read(one);
    for (int step = 0; step < 150 && result_.failures.empty(); ++step) {
      operate(random_.below(5) == 0 ? 1 : 0);
      noteVisibleNames();
      if (random_.below(4) == 0) c_.pass(random_.below(80));
      if (random_.below(6) == 0) read(subscribers_[random_.below(2)]);
      if (random_.below(70) == 0) failLeader();
      if (random_.below(50) == 0) compare();
    }
    compare();
    for (auto ino : unreported_) check(sawGap_, "no close of inode " + std::to_string(ino.value));
    return kj::mv(result_);
  }

 private:
  struct Subscriber {
    uint32_t client, uid;
    ChangeCursor cursor = {};
    RebuiltTree tree = {};
    std::set<std::string> everVisible = {};
  };

  void check(bool holds, const std::string& what) {
    if (!holds) result_.failures.push_back(what);
  }
  std::string newName() { return "n" + std::to_string(++names_); }
  template <typename T> T pick(const std::vector<T>& all) { return all[random_.below(all.size())]; }

  void create(uint32_t client, const FeedModel::Name& name, bool isWatched) {
    auto& vfs = c_.vfs(client);
    auto made = *c_.get(vfs.create(name.directory, name.name, 0644, O_WRONLY | O_CREAT, {}));
    auto ino = made.attr.ino;
    model_.nodes[model_.at(name) = ino].isDirectory = false;
    sizes_[ino] = 1 + random_.below(5000);
    check(c_.write(client, made.opened.handle, std::string(sizes_[ino], 'x')) == Errno::OK,
          "write");
    if (random_.below(4) == 0) check(c_.get(vfs.fsync(ino, false)) == Errno::OK, "fsync");
    c_.get(vfs.release(made.opened.handle));
    if (isWatched) unreported_.insert(ino);
  }

  void rename(uint32_t client, const FeedModel::Name& from, const FeedModel::Name& to,
              bool exchanges) {
    auto err = c_.get(c_.vfs(client).rename(from.directory, from.name, to.directory, to.name,
                                            exchanges ? RENAME_EXCHANGE : 0, {}));
    if (err != Errno::OK || model_.nodes[to.directory].entries[to.name] == model_.at(from)) return;
    std::swap(model_.at(from), model_.at(to));
    if (!exchanges) model_.nodes[from.directory].entries.erase(from.name);
  }

  void operate(uint32_t client) {
    std::vector<InodeId> directories;
    std::vector<FeedModel::Name> names;
    model_.collect(top_, directories, names);
    auto inside = directories;
    model_.collect(outside_, directories, names);
    auto& vfs = c_.vfs(client);
    if (std::exchange(lastClient_, client) !=
        client) {  // inodes may exist only in the other's queue
      for (const auto& name : names)
        check(c_.get(vfs.lookup(name.directory, name.name)).ok(), "lookup of " + name.name);
    }
    FeedModel::Name fresh{pick(directories), newName()};
    auto choice = names.empty() ? 0 : random_.below(12);
    auto old = names.empty() ? fresh : pick(names);
    result_.lines.push_back(
        kj::str("operation ", choice, " by ", client, " on ", old.name, " or ", fresh.name).cStr());
    if (choice < 2) {
      model_.nodes[model_.at(fresh) =
                       c_.get(vfs.mkdir(fresh.directory, fresh.name, 0755, {}))->ino] = {};
    } else if (choice < 5) {
      create(client, fresh, std::ranges::count(inside, fresh.directory) != 0);
    } else if (choice < 8) {
      rename(client, old, choice == 5 ? fresh : pick(names), choice == 7);
    } else if (choice == 8) {
      bool isDirectory = model_.nodes[model_.at(old)].isDirectory;
      auto err = c_.get(isDirectory ? vfs.rmdir(old.directory, old.name, {})
                                    : vfs.unlink(old.directory, old.name, {}));
      if (err == Errno::OK) model_.nodes[old.directory].entries.erase(old.name);
    } else if (choice == 9) {
      if (c_.get(vfs.link(model_.at(old), fresh.directory, fresh.name, {})).ok())
        model_.at(fresh) = model_.at(old);
    } else {
      SetAttr set{.mode = true, .uid = true};
      auto& node = model_.nodes[model_.at(old)];
      set.to.mode = node.mode = pick<uint32_t>({0755, 0755, 0700, 0711, 0744});
      set.to.uid = node.uid = pick<uint32_t>({0, kFeedUser});
      check(c_.get(vfs.setattr(model_.at(old), set, nullptr, {})).ok(), "setattr");
    }
  }

  void noteVisibleNames() {
    for (auto& one : subscribers_) {
      FeedListing visible;
      model_.list(top_, one.uid, "", visible);
      for (auto& [path, isDirectory] : visible) one.everVisible.insert(path);
    }
    // A file that has left the tree owes its subscribers no close.
    std::vector<InodeId> directories;
    std::vector<FeedModel::Name> names;
    model_.collect(top_, directories, names);
    std::erase_if(unreported_, [&](InodeId ino) {
      return std::ranges::none_of(names, [&](auto& name) { return model_.at(name) == ino; });
    });
  }

  void failLeader() {
    // So long after a restart, a member has all that subscribers still have to read.
    if (c_.nameservers() > 1) compare();
    for (int i = 0; i < 5; ++i) {
      operate(0);
      noteVisibleNames();
    }
    auto leader = c_.leader().value();
    result_.lines.emplace_back("the leader is killed");
    c_.killName(leader);
    c_.pass(random_.below(3000));
    c_.startName(leader);
    check(c_.waitHealthy(60'000), c_.trouble());
    mayHaveGap_ = c_.nameservers() == 1 || c_.leader() == leader;
    compare();
    mayHaveGap_ = false;
  }

  void read(Subscriber& one) {
    for (bool isAtEnd = false; !isAtEnd;) {
      ChangeQuery query{
          .cursor = one.cursor, .trees = {top_}, .user = Caller{one.uid, one.uid, {}}};
      auto page = *c_.get(c_.vfs(one.client).changes().read(query));
      sawGap_ = sawGap_ || page.isGap;
      check(!page.isGap || hasSmallLog_ || mayHaveGap_, "a needless rescan");
      if (page.isGap) one.tree.apply({.kind = Change::Kind::RESCAN});
      // It may stop after any log entry in a page, and resume from there.
      auto count = page.changes.empty() || random_.below(3) != 0
                       ? page.changes.size()
                       : 1 + random_.below(page.changes.size());
      while (count < page.changes.size() &&
             page.changes[count - 1].next.index == page.changes[count].next.index)
        ++count;
      for (size_t i = 0; i < count; ++i) take(one, page.changes[i]);
      one.cursor =
          count == page.changes.size() ? page.next : page.next.at(page.changes[count - 1].next);
      isAtEnd = page.isAtEnd && count == page.changes.size();
    }
  }

  void take(Subscriber& one, const Change& change) {
    auto what = kj::str("user ", one.uid, ": ", static_cast<int>(change.kind), " ",
                        change.from.name, " ", change.place.name);
    result_.lines.emplace_back(what.cStr());
    check(one.tree.apply(change), std::string("contradicts the earlier changes: ") + what.cStr());
    for (const auto& path : {change.place.name, change.from.name})
      check(path.empty() || one.everVisible.contains(path),
            std::string("could never be listed: ") + what.cStr());
    if (change.kind != Change::Kind::CLOSED) return;
    auto committed = c_.member(c_.leader().value())->queries().getattr(change.subject.ino);
    check(!committed.ok() || committed->size == sizes_[change.subject.ino],
          std::string("not committed: ") + what.cStr());
    if (one.uid == 0) unreported_.erase(change.subject.ino);
  }

  void compare() {
    c_.pass(1500);
    for (auto& one : subscribers_) {
      read(one);
      FeedListing truth;
      model_.list(top_, one.uid, "", truth);
      check(one.tree.completedFrom(truth) == truth,
            "the tree of user " + std::to_string(one.uid) + " differs");
    }
  }

  History c_;
  SimRandom random_;
  const bool hasSmallLog_;
  RunResult result_;
  FeedModel model_;
  InodeId top_, outside_;
  std::array<Subscriber, 2> subscribers_{{{2, 0}, {3, kFeedUser}}};
  std::map<InodeId, uint64_t> sizes_;
  std::set<InodeId> unreported_;
  uint64_t names_ = 0;
  uint32_t lastClient_ = 0;
  bool mayHaveGap_ = false, sawGap_ = false;
};

TEST(Simulator, ChangesRebuildTheTree) {
  runSeeds([](uint64_t seed, uint32_t) { return FeedRun(seed).run(); });
}

}  // namespace
}  // namespace dfs
