#pragma once
// System calls by path on one client, turned into the requests that Linux sends for them.
//
// Pages and the attributes of files are cached in the client's KernelModel. Names, ACLs and the
// attributes of directories are requested every time, as if their timeouts had expired, so the
// client has to answer all of them from its metadata cache. A call that fails throws.
//
// Thread: the simulator's. Owner: the test. It must not be used after its client has restarted.

#include "common/posix/xattr.h"
#include "tests/sim/history.h"

#include <functional>
#include <map>
#include <string>
#include <vector>

namespace dfs {

class ShellModel {
 public:
  ShellModel(History& cluster, uint32_t client, Caller user = {})
      : cluster_(cluster),
        vfs_(cluster.vfs(client)),
        kernel_(*cluster.client(client).kernel),
        user_(kj::mv(user)) {
    kernel_.traits().latePercent = 0;
  }

  // --- names. Paths begin at the root, without a slash.
  bool exists(const std::string& path) { return lookup(placeOf(path)).ok(); }
  void mkdir(const std::string& path, uint32_t mode = 0755) {
    auto [parent, name] = vacantPlace(path);
    remember(result(vfs_.mkdir(parent, name, mode, user_)));
  }
  void mknod(const std::string& path, schema::Kind kind = schema::Kind::FILE) {
    auto [parent, name] = vacantPlace(path);
    remember(result(vfs_.mknod(parent, name, kind, 0644, 0, user_)));
  }
  void symlink(const std::string& target, const std::string& path) {
    auto [parent, name] = vacantPlace(path);
    remember(result(vfs_.symlink(parent, name, target, user_)));
  }
  std::string readlink(const std::string& path) { return result(vfs_.readlink(find(path).ino)); }
  void rename(const std::string& from, const std::string& to) {
    constexpr uint32_t kNoReplace = 1;
    auto source = placeOf(from), target = vacantPlace(to);
    auto moved = found(source);
    succeed(
        vfs_.rename(source.first, source.second, target.first, target.second, kNoReplace, user_));
    kernel_.inode(moved.ino).expireAttributes();
  }
  void replace(const std::string& from, const std::string& to) {
    auto source = placeOf(from), target = placeOf(to);
    found(source);
    (void)lookup(target);
    succeed(vfs_.rename(source.first, source.second, target.first, target.second, 0, user_));
  }
  void link(const std::string& from, const std::string& to) {
    auto [parent, name] = vacantPlace(to);
    remember(result(vfs_.link(find(from).ino, parent, name, user_)));
  }
  void remove(const std::string& path) {
    auto [parent, name] = placeOf(path);
    auto attr = found({parent, name});
    succeed(attr.kind == schema::Kind::DIRECTORY ? vfs_.rmdir(parent, name, user_)
                                                 : vfs_.unlink(parent, name, user_));
    vfs_.forget(attr.ino, std::exchange(lookups_[attr.ino], 0));
  }

  // --- attributes
  Attr stat(const std::string& path) { return result(vfs_.getattr(find(path).ino)); }
  void chmod(const std::string& path, uint32_t mode) {
    setattr(stat(path).ino, {.mode = true, .to = {.mode = mode}});
  }
  bool hasXattr(const std::string& path, std::string_view name) {
    return hasXattr(find(path).ino, name);
  }
  void setxattr(const std::string& path, std::string_view name, const std::string& value) {
    succeed(vfs_.setxattr(find(path).ino, std::string(name), kj::heapArray(asBytes(value)),
                          Vfs::Replace::EITHER, user_));
  }
  void statfs() { result(vfs_.statfs(kRootInode)); }
  void syncMount() { succeed(vfs_.fsync(kRootInode, false)); }

  // --- files
  struct File {
    InodeId ino;
    FileHandle handle;
  };
  File create(const std::string& path) {
    auto [parent, name] = vacantPlace(path);
    auto made = result(vfs_.create(parent, name, 0644, O_WRONLY | O_CREAT, user_));
    remember(made.attr);
    return {made.attr.ino, made.opened.handle};
  }
  File open(const std::string& path, int flags = O_RDONLY) {
    auto attr = find(path);
    checkPermission(attr.ino);
    auto opened = result(vfs_.open(attr.ino, flags, user_));
    if (!opened.keepCache) wait<void>(kernel_.inode(attr.ino).invalidate());
    return {attr.ino, opened.handle};
  }
  void close(File file) {
    succeed(vfs_.flush(file.handle, kLockOwner));
    succeed(vfs_.release(file.handle));
  }
  void fsync(File file) { succeed(vfs_.fsync(file.ino, false)); }
  Attr fstat(File file) { return result<Attr>(kernel_.inode(file.ino).stat({vfs_, 0})); }
  std::string pread(File file, uint64_t offset, uint32_t bytes) {
    return result<std::string>(kernel_.read(vfs_, file.ino, file.handle, offset, bytes));
  }
  void pwrite(File file, uint64_t offset, const std::string& text) {
    hasXattr(file.ino, kCapabilityName);
    result<uint32_t>(kernel_.write(vfs_, file.ino, file.handle, offset, text, false));
  }
  void lock(File file, LockKind kind, uint64_t first, uint64_t last) {
    FileLock wish{InodeId(), kLockOwner, LockSpace::POSIX, kind, {first, last}, 1};
    succeed(vfs_.lock(file.handle, wish, false, kj::NEVER_DONE));
  }

  // --- directories
  struct Entry {
    std::string path;
    schema::Kind kind;
  };
  void list(const std::string& path, bool withAttributes,
            const std::function<void(const Entry&)>& visit, uint32_t bufferBytes = 32 << 10) {
    // Linux asks for attributes with the first buffer, and later only if the program uses them.
    auto ino = stat(path).ino;
    checkPermission(ino);
    auto handle = result(vfs_.opendir(ino));
    for (uint64_t cookie = 0;;) {
      bool plus = withAttributes || cookie == 0;
      auto page =
          result(vfs_.readdir(ino, handle, cookie, bufferBytes / (plus ? 160 : 32) + 1, plus));
      if (page.empty()) break;
      cookie = page.back().cookie;
      std::erase_if(page, [](auto& entry) { return entry.name == "." || entry.name == ".."; });
      for (auto& entry : page) {
        KJ_IF_MAYBE(attr, entry.attr) remember(*attr);
      }
      for (auto& entry : page) visit(Entry{path + "/" + entry.name, entry.kind});
    }
    vfs_.releasedir(handle);
  }
  uint32_t walk(const std::string& path, const std::function<void(const std::string&)>& visit) {
    // Like fts(3), reads a whole directory and then visits its entries, each subdirectory after its
    // contents. Returns the number of entries.
    std::vector<Entry> entries;
    list(path, false, [&](const Entry& entry) { entries.push_back(entry); });
    uint32_t count = entries.size();
    for (auto& entry : entries) {
      if (entry.kind == schema::Kind::DIRECTORY) count += walk(entry.path, visit);
      visit(entry.path);
    }
    return count;
  }

  // --- commands
  void touch(const std::string& path) {
    auto file = create(path);
    succeed(vfs_.flush(file.handle, kLockOwner));  // after dup2()
    setattr(file.ino, {.atimeNow = true, .mtimeNow = true});
    close(file);
  }
  void echo(const std::string& text, const std::string& path) {
    auto file = create(path);
    succeed(vfs_.flush(file.handle, kLockOwner));  // after dup2()
    pwrite(file, 0, text);
    close(file);
  }
  std::string cat(const std::string& path) {
    constexpr uint32_t kBufferBytes = 128 << 10;
    auto file = open(path);
    fstat(file);
    std::string text;
    for (std::string part; !(part = pread(file, text.size(), kBufferBytes)).empty();) text += part;
    close(file);
    return text;
  }
  uint32_t listLong(const std::string& path) {
    // Acts like `ls -l`, and returns the number of entries.
    uint32_t count = 0;
    list(path, true, [&](const Entry& entry) {
      stat(entry.path);
      if (count++ == 0) hasXattr(entry.path, kSelinuxLabelName);
      if (entry.kind == schema::Kind::SYMLINK) {
        readlink(entry.path);
      } else if (!hasXattr(entry.path, kAccessAclName) && entry.kind == schema::Kind::DIRECTORY) {
        hasXattr(entry.path, kDefaultAclName);
      }
    });
    return count;
  }

 private:
  using Place = KernelModel::Place;
  static constexpr uint64_t kLockOwner = 1;
  static constexpr auto kRequestTime = 20 * kj::MICROSECONDS;

  template <typename T> T wait(kj::Promise<T> reply) {
    // Avoids History::get(), whose steps of 20 ms would let the client's timers fire within a
    // command.
    auto& world = cluster_.world;
    auto timed =
        world.time.timer.timeoutAfter(60 * kj::SECONDS, kj::mv(reply)).eagerlyEvaluate(nullptr);
    world.wait(world.time.timer.afterDelay(kRequestTime));
    return world.wait(kj::mv(timed));
  }
  template <typename T> T result(kj::Promise<Outcome<T>> reply) {
    auto outcome = wait(kj::mv(reply));
    KJ_REQUIRE(outcome.ok(), nameOf(outcome.err()));
    return kj::mv(*outcome);
  }
  void succeed(kj::Promise<Errno> reply) {
    auto err = wait(kj::mv(reply));
    KJ_REQUIRE(err == Errno::OK, nameOf(err));
  }

  void remember(const Attr& attr) {
    ++lookups_[attr.ino];
    if (attr.kind != schema::Kind::DIRECTORY) kernel_.knows(attr);
  }
  Outcome<Attr> lookup(const Place& place) {
    auto attr = wait(vfs_.lookup(place.first, place.second, true));
    if (attr.ok()) remember(*attr);
    return attr;
  }
  Attr found(const Place& place) {
    auto attr = lookup(place);
    KJ_REQUIRE(attr.ok(), place.second, nameOf(attr.err()));
    return *attr;
  }
  Place placeOf(const std::string& path) {
    auto slash = path.rfind('/');
    auto parent = slash == std::string::npos ? kRootInode : find(path.substr(0, slash)).ino;
    checkPermission(parent);
    return {parent, path.substr(slash + 1)};
  }
  Place vacantPlace(const std::string& path) {
    auto place = placeOf(path);
    auto err = lookup(place).err();
    KJ_REQUIRE(err == Errno::NO_ENT, path, nameOf(err));
    return place;
  }
  Attr find(const std::string& path) { return found(placeOf(path)); }
  void checkPermission(InodeId ino) {
    if (result(vfs_.getattr(ino)).uid != user_.uid) hasXattr(ino, kAccessAclName);
  }
  bool hasXattr(InodeId ino, std::string_view name) {
    bool isAcl = name == kAccessAclName || name == kDefaultAclName;
    if (isAcl && vfs_.isKnownToLackAcls(ino)) return false;
    return wait(vfs_.getxattr(ino, std::string(name))).ok();
  }
  void setattr(InodeId ino, const SetAttr& set) {
    auto attr = result(vfs_.setattr(ino, set, nullptr, user_));
    wait<void>(kernel_.inode(ino).overwrite(attr));
  }

  History& cluster_;
  Vfs& vfs_;
  KernelModel& kernel_;
  const Caller user_;
  std::map<InodeId, uint64_t> lookups_;
};

}  // namespace dfs
