#pragma once
// Random changes to a directory, and a full scan of it to compare with.
//
// Thread: the simulator's. The History outlives TreeUser and RandomChanges.

#include "common/posix/acl.h"
#include "common/posix/xattr.h"
#include "fuse-client/paths/directory_reader.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/snapshots.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tests/sim/history.h"

#include <map>

namespace dfs {

inline constexpr uint32_t kRandomTreeBlockBytes = 4 * kUnitBytes;

struct ScannedEntry {
  InodeId parent, ino;  // The name server's inode numbers, also in a snapshot.
  std::string name;
  Attr attr;
  std::string attributes;  // All attributes that a snapshot diff compares, as text.
  std::string contents;    // For a symlink, its target.
};
using ScannedTree = std::map<std::string, ScannedEntry>;  // Keyed by path; "" is the top.

class TreeUser {
  // Accesses files by path through one client, as root.
 public:
  TreeUser(History& history, uint32_t client)
      : c(history), vfs(history.vfs(client)), host(history.client(client).process->env, vfs) {}

  template <typename T> T end(Task<T> task) { return c.get<T>(kj::mv(task)); }
  HeldInode find(const std::string& path) { return *end(tree.find(path, LastLink::KEEP)); }
  HeldInode mkdir(const std::string& path) { return *end(tree.makeDirectories(path)); }
  SnapshotInfo snapshot(const std::string& path, const std::string& name) {
    return *c.get(vfs.snapshots().create(find(path)->ino, name, {}));
  }
  std::vector<SnapshotInfo> snapshotsOf(const std::string& path) {
    return *c.get(vfs.snapshots().visibleIn(find(path)->ino));
  }
  Errno write(const std::string& path, uint64_t offset, const std::string& bytes) {
    auto spot = *end(tree.locate(path, LastLink::KEEP));
    auto file = spot.inode ? end(tree.open(*spot.inode, O_WRONLY))
                           : c.get(tree.create(spot.directory, spot.name, 0644));
    if (!file.ok()) return file.err();
    auto err = c.get(file->write(offset, kj::heapArray(dataOf(bytes))));
    return err == Errno::OK ? c.get(file->sync()) : err;
  }

  ScannedTree scan(const HeldInode& top, const Caller& user = {}) {
    ScannedTree all;
    Tree users(host, user);
    std::vector<std::pair<std::string, HeldInode>> directories{{"", top}};
    all[""] = describe(InodeId(), "", top);
    for (size_t i = 0; i < directories.size(); ++i) {
      auto [path, directory] = directories[i];
      DirectoryReader reader(users, directory);
      for (;;) {
        auto page = end(reader.next());
        KJ_REQUIRE(page.ok() || page.err() == Errno::ACCESS, nameOf(page.err()));
        if (!page.ok() || page->empty()) break;
        for (auto& entry : *page) {
          auto inner = path.empty() ? entry.name : path + "/" + entry.name;
          all[inner] = describe(all[path].ino, entry.name, entry.inode);
          if (entry.inode.isDirectory()) directories.emplace_back(inner, entry.inode);
        }
      }
    }
    return all;
  }
  ScannedTree scan(const std::string& path, const SnapshotInfo& in, const Caller& user = {}) {
    return scan(*c.get(hold(host, vfs.past().directoryAt(find(path)->ino, in.name))), user);
  }

  History& c;
  Vfs& vfs;
  TreeHost host;
  Tree tree{host, {}};

 private:
  ScannedEntry describe(InodeId parent, const std::string& name, const HeldInode& inode) {
    ScannedEntry entry{parent, vfs.past().origin(inode->ino), name, *inode, "", ""};
    entry.attributes =
        kj::str(static_cast<int>(inode->kind), " ", inode->rdev, " ", inode->mode, " ", inode->uid,
                " ", inode->gid, " ", inode->mtime.sec, ".", inode->mtime.nsec)
            .cStr();
    auto names = *c.get(vfs.listxattr(inode->ino, {}));
    std::sort(names.begin(), names.end());
    for (auto& xattr : names) {
      auto value = kj::mv(*c.get(vfs.getxattr(inode->ino, xattr)));
      entry.attributes += " " + xattr + "=" + std::string(value.begin(), value.end());
    }
    if (inode.isSymlink()) entry.contents = *c.get(vfs.readlink(inode->ino));
    if (inode.isFile() && inode->size != 0) {
      auto file = end(tree.open(inode, O_RDONLY));
      auto data = kj::mv(*c.get(file->read(0, kReadBytesMax)));
      entry.contents.assign(data.begin(), data.end());
    }
    return entry;
  }
};

inline std::vector<std::string> comparable(const ScannedTree& tree) {
  // Returns what a copy of the tree must reproduce, one line for each name. Hard links are
  // identified by the first path of their inode.
  std::vector<std::string> lines;
  std::map<InodeId, std::string> firstPaths;
  for (auto& [path, entry] : tree) {
    lines.push_back(path + ": " + entry.attributes + " " + std::to_string(entry.contents.size()) +
                    " " + std::to_string(checksum(dataOf(entry.contents))) + " = " +
                    firstPaths.emplace(entry.ino, path).first->second);
  }
  return lines;
}

class RandomChanges {
  // Makes random changes, some of which the file system refuses. It remembers inodes, so it also
  // changes those that were moved out of the tree.
 public:
  RandomChanges(TreeUser& user, uint64_t seed, const std::vector<HeldInode>& tops)
      : c_(user.c),
        user_(user),
        vfs_(user.vfs),
        random_(seed),
        directories_(tops),
        tops_(tops.size()) {}

  void make(uint32_t count) {
    for (uint32_t i = 0; i < count; ++i) {
      auto which = random_.below(100);
      if (which < 30 || files_.empty()) {
        create();
      } else if (which < 55) {
        changeName();
      } else if (which < 80) {
        changeContents();
      } else {
        changeAttributes();
      }
    }
  }

 private:
  const HeldInode& any(const std::vector<HeldInode>& all) { return all[random_.below(all.size())]; }
  std::string name() { return std::string(1, static_cast<char>('a' + random_.below(5))); }
  uint64_t offset() {
    auto bytes = random_.below(4 * kRandomTreeBlockBytes);
    return random_.chance(50) ? bytes / kUnitBytes * kUnitBytes : bytes;
  }
  Outcome<HeldInode> held(kj::Promise<Outcome<Attr>> counted) {
    return c_.get(hold(user_.host, kj::mv(counted)));
  }

  void create() {
    auto parent = any(directories_)->ino;
    auto which = random_.below(10);
    if (which == 0) {
      (void)held(vfs_.symlink(parent, name(), "../" + name(), {}));
    } else if (which == 1) {
      (void)held(
          vfs_.mknod(parent, name(), schema::Kind::CHAR_DEVICE, 0600, 1 + random_.below(9), {}));
    } else {
      auto kind = which < 6 ? schema::Kind::DIRECTORY : schema::Kind::FILE;
      auto made = held(vfs_.mknod(parent, name(), kind, 0755, 0, {}));
      if (made.ok()) (made->isFile() ? files_ : directories_).push_back(*made);
    }
  }

  void changeName() {
    auto from = any(directories_)->ino, to = any(directories_)->ino;
    auto fromName = name(), toName = name();
    auto which = random_.below(10);
    if (which < 2) {
      (void)held(vfs_.link(any(files_)->ino, to, toName, {}));
    } else if (which < 4) {
      if (c_.get(vfs_.unlink(from, fromName, {})) != Errno::OK)
        c_.get(vfs_.rmdir(from, fromName, {}));
    } else {
      constexpr uint32_t kExchange = 2;
      c_.get(vfs_.rename(from, fromName, to, toName, which == 4 ? kExchange : 0, {}));
    }
  }

  void changeContents() {
    auto inode = any(files_);
    auto file = user_.end(user_.tree.open(inode, O_WRONLY));
    auto which = random_.below(10);
    auto at = offset(), bytes = 1 + offset() / 2;
    if (which < 6) {
      std::string data(bytes, '\0');
      if (which != 0) std::generate(data.begin(), data.end(), [this]() { return random_.next(); });
      c_.get(file->write(at, kj::heapArray(dataOf(data))));
    } else if (which < 8) {
      SetAttr set;
      set.size = true;
      set.to.size = at;
      (void)c_.get(vfs_.setattr(inode->ino, set, nullptr, {}));
    } else {
      c_.get(vfs_.fallocate(file->handle(), SpaceChange::PUNCH, at, bytes, true, nullptr));
    }
    if (random_.chance(30)) setMtime(inode);  // Hide the change from a comparison of mtimes.
  }

  void setMtime(const HeldInode& inode) {
    SetAttr set;
    set.mtime = true;
    set.to.mtime = {1'000'000, 0};
    (void)c_.get(vfs_.setattr(inode->ino, set, nullptr, {}));
  }

  void changeAttributes() {
    auto index = random_.below(directories_.size());
    auto inode = random_.chance(50) || index < tops_ ? any(files_) : directories_[index];
    auto which = random_.below(6);
    if (which == 0) return setMtime(random_.chance(50) ? inode : directories_[index]);
    if (which == 1) return (void)c_.get(vfs_.removexattr(inode->ino, "user." + name(), {}));
    if (which == 2) return setXattr(inode, (random_.chance(80) ? "user." : "trusted.") + name());
    if (which == 3) return setAcl(inode);
    constexpr uint32_t kModes[] = {0755, 0700, 0711, 0744, 06755, 02775};
    SetAttr set;
    set.mode = which == 4;
    set.uid = set.gid = which == 5;
    set.to.mode = kModes[random_.below(std::size(kModes))];
    set.to.uid = set.to.gid = 1000 + random_.below(2);
    (void)c_.get(vfs_.setattr(inode->ino, set, nullptr, {}));
  }

  void setXattr(const HeldInode& inode, const std::string& xattr, std::string value = "") {
    if (value.empty()) value = name();
    c_.get(
        vfs_.setxattr(inode->ino, xattr, kj::heapArray(dataOf(value)), Vfs::Replace::EITHER, {}));
  }

  void setAcl(const HeldInode& inode) {
    // The ACL has entries for owner, user 1000, group, mask and others, in the kernel's format.
    std::string acl("\2\0\0\0", 4);
    for (char tag : {'\x01', '\x02', '\x04', '\x10', '\x20'}) {
      acl += {tag, '\0', random_.chance(70) ? '\7' : '\0', '\0'};
      acl += tag == '\x02' ? std::string("\xe8\3\0\0", 4) : std::string(4, '\xff');
    }
    setXattr(inode, std::string(random_.chance(70) ? kAccessAclName : kDefaultAclName), acl);
  }

  History& c_;
  TreeUser& user_;
  Vfs& vfs_;
  SimRandom random_;
  std::vector<HeldInode> directories_, files_;
  const size_t tops_;
  // The first `tops_` of directories_ keep their permissions, and so stay accessible.
};

}  // namespace dfs
