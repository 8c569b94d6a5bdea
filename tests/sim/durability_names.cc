// The durability workload's programs that change names and attributes in two directories.

#include "common/posix/touched.h"
#include "tests/sim/durability_workload.h"

#include <fcntl.h>

namespace dfs {
namespace {

constexpr const char* kModeItem = "/mode";  // its value is the mode without the owner's bits
constexpr const char* kXattrItem = "user.serial";

std::string savedTextOf(uint64_t ino) {
  return "the contents of inode " + std::to_string(ino);
}

}  // namespace

Task<void> DurabilityWorkload::useDirectories(uint32_t mount) {
  auto first = random_.below(2);
  auto &one = directories_[mount][first], &other = directories_[mount][1 - first];
  auto kind = random_.below(100);
  if (kind < 18) {
    co_await saveByRename(mount, one);
  } else if (kind < 40) {
    co_await makeOrRemove(mount, one);
  } else if (kind < 52) {
    co_await rename(mount, one, "sub", other, "sub");
  } else if (kind < 66) {
    co_await setAttribute(mount, one);
  } else if (kind < 86) {
    co_await syncDirectory(mount, one);
  } else if (kind < 90) {
    // It must not use up the errors of files and directories.
    auto what = describe(kFiles + mount, mount, "sync of everything");
    auto err = co_await call(mount, vfs(mount).fsync(kRootInode, false));
    changed(what, err);
  } else {
    co_await checkDirectory(mount, kind < 97 ? mount : (mount + 1) % kMounts, one, "");
  }
}

Task<bool> DurabilityWorkload::changeItems(std::string what, Effects effects,
                                           kj::Promise<Errno> work) {
  for (auto& [item, latest, allowed] : effects) {
    item->allowed.insert(latest.begin(), latest.end());
    item->allowed.insert(allowed.begin(), allowed.end());
  }
  bool hasReturned = false;
  auto widenAfterCrash = kj::defer([&]() {
    for (auto& effect : hasReturned ? Effects() : effects)
      effect.item->latest = effect.item->allowed;
  });
  auto err = co_await kj::mv(work);
  hasReturned = true;
  if (err == Errno::NO_ENT || err == Errno::EXIST) {
    journal_.note(what + " = " + nameOf(err).cStr());
    co_return false;
  }
  bool isDone = changed(what, err);
  for (auto& [item, latest, allowed] : effects) {
    if (isDone) item->latest.clear();
    item->latest.insert(latest.begin(), latest.end());
    if (mayFail()) item->latest.insert(allowed.begin(), allowed.end());
  }
  co_return isDone;
}

Task<bool> DurabilityWorkload::rename(uint32_t mount, Directory& from, std::string name,
                                      Directory& to, std::string newName) {
  auto what = describe(kFiles + mount, mount,
                       kj::str("rename ", from.ino.value, "/", name.c_str(), " to ", to.ino.value,
                               "/", newName.c_str())
                           .cStr());
  auto moved = from.items[name];
  moved.latest.erase(0);
  moved.allowed.erase(0);
  Effects effects{{&from.items[name], {0}}, {&to.items[newName], moved.latest, moved.allowed}};
  auto work = call(mount, vfs(mount).rename(from.ino, name, to.ino, newName, 0, {}));
  co_return co_await changeItems(what, effects, kj::mv(work));
}

Task<void> DurabilityWorkload::makeOrRemove(uint32_t mount, Directory& in) {
  auto& item = in.items["sub"];
  bool makes = item.latest.size() > 1 ? random_.chance(50) : item.latest.contains(0);
  auto what = describe(kFiles + mount, mount,
                       kj::str(makes ? "mkdir " : "rmdir ", in.ino.value, "/sub").cStr());
  if (!makes) {
    Effects effects{{&item, {0}}};
    co_await changeItems(what, effects, call(mount, vfs(mount).rmdir(in.ino, "sub", {})));
    co_return;
  }
  auto before = item.allowed;
  InodeId made;
  auto work = call(mount, vfs(mount).mkdir(in.ino, "sub", 0755, {})).then([&](Outcome<Attr>&& a) {
    if (a.ok()) made = a->ino;
    return a.err();
  });
  Effects effects{{&item, {kAnyValue}}};
  auto isDone = co_await changeItems(what, effects, kj::mv(work));
  if (!isDone) co_return;
  before.insert(made.value);
  item = {{made.value}, before};
}

Task<void> DurabilityWorkload::saveByRename(uint32_t mount, Directory& in) {
  auto what = describe(kFiles + mount, mount, kj::str("save in ", in.ino.value).cStr());
  auto& draft = in.items["draft"];
  if (draft.latest != Values{0}) {
    Effects effects{{&draft, {0}}};
    auto work = call(mount, vfs(mount).unlink(in.ino, "draft", {}));
    co_await changeItems(what + ": unlink", effects, kj::mv(work));
  }
  auto before = draft.allowed;
  Vfs::Created made{};
  auto creating = call(mount, vfs(mount).create(in.ino, "draft", 0644, O_WRONLY | O_EXCL, {}))
                      .then([&made](Outcome<Vfs::Created>&& created) {
                        if (created.ok()) made = *created;
                        return created.err();
                      });
  Effects effects{{&draft, {kAnyValue}}};
  auto isOk = co_await changeItems(what + ": create", effects, kj::mv(creating));
  if (!isOk) {
    draft.latest = draft.allowed;  // so that the next try removes it
    co_return;
  }
  auto ino = made.attr.ino;
  before.insert(ino.value);
  draft = {{ino.value}, before};
  excuseFromPolicy(ino);

  auto data = kj::heapArray<kj::byte>(asBytes(savedTextOf(ino.value)));
  auto written =
      co_await call(mount, vfs(mount).write(made.opened.handle, 0, kj::mv(data), {}, nullptr));
  isOk = changed(what + ": write inode " + std::to_string(ino.value), written.err());
  if (isOk && random_.chance(30)) {
    auto err = co_await call(mount, vfs(mount).fsync(ino, false, made.opened.handle));
    isOk = changed(what + ": fsync", err);
    if (isOk) completeFiles_.insert(ino.value);
  }
  co_await call(mount, pause(random_.below(100)));
  // The descriptor is still open, so only the rename can report a loss.
  if (isOk) {
    auto& targets = in.items["saved"].allowed;
    if (!targets.contains(0)) completeFiles_.insert(ino.value);
    co_await rename(mount, in, "draft", in, "saved");
  }
  co_await call(mount, vfs(mount).release(made.opened.handle));
  vfs(mount).forget(ino, 1);
}

Task<void> DurabilityWorkload::setAttribute(uint32_t mount, Directory& of) {
  auto value = ++serial_;
  bool isMode = random_.chance(50);
  auto what = describe(kFiles + mount, mount,
                       kj::str(isMode ? "chmod " : "setxattr ", of.ino.value, ": ", value).cStr());
  SetAttr set;
  set.mode = true;
  set.to.mode = 0700 | value % 64;
  auto text = kj::heapArray<kj::byte>(asBytes(std::to_string(value)));
  auto work = isMode
                  ? vfs(mount).setattr(of.ino, set, nullptr, {}).then([](Outcome<Attr>&& attr) {
                      return attr.err();
                    })
                  : vfs(mount).setxattr(of.ino, kXattrItem, kj::mv(text), Vfs::Replace::EITHER, {});
  Effects effects{{&of.items[isMode ? kModeItem : kXattrItem], {isMode ? value % 64 : value}}};
  co_await changeItems(what, effects, call(mount, kj::mv(work)));
}

Task<void> DurabilityWorkload::syncDirectory(uint32_t mount, Directory& directory) {
  auto what = describe(kFiles + mount, mount, "fsync " + std::to_string(directory.ino.value));
  // The mount learns from a lookup that it is a directory.
  auto found = co_await call(mount, vfs(mount).lookup(directory.ino, "."));
  if (!found.ok()) co_return void(succeeded(what + ": lookup", found.err()));
  auto err = co_await call(mount, vfs(mount).fsync(directory.ino, false));
  bool isSynced = changed(what, err);
  for (auto& [name, item] : directory.items) {
    if (isSynced) item.allowed = item.latest;
    item.latest = item.allowed;
  }
}

Task<Outcome<uint64_t>> DurabilityWorkload::readItem(uint32_t mount, InodeId directory,
                                                     std::string name) {
  if (name == kXattrItem) {
    auto text = co_await call(mount, vfs(mount).getxattr(directory, name));
    if (text.ok()) co_return uint64_t{std::stoull(textOf(*text))};
    co_return text.err() == Errno::NO_DATA ? Outcome<uint64_t>(0U) : text.err();
  }
  bool isMode = name == kModeItem;
  auto asked = isMode ? vfs(mount).getattr(directory) : vfs(mount).lookup(directory, name);
  auto attr = co_await call(mount, kj::mv(asked));
  if (attr.err() == Errno::NO_ENT) co_return uint64_t{0};
  if (!attr.ok()) co_return attr.err();
  if (!isMode) vfs(mount).forget(attr->ino, 1);
  co_return isMode ? attr->mode % 64 : attr->ino.value;
}

Task<void> DurabilityWorkload::checkDirectory(uint32_t owner, uint32_t mount, Directory& directory,
                                              std::string when) {
  for (auto& [name, item] : directory.items) {
    if (!mounts_[mount].attached) co_return;
    auto what =
        describe(kFiles + owner, mount,
                 kj::str("look at ", directory.ino.value, "/", name.c_str(), when.c_str()).cStr());
    auto value = co_await readItem(mount, directory.ino, name);
    if (!succeeded(what, value.err())) co_return;
    if (!item.allowed.contains(*value) && (*value == 0 || !item.allowed.contains(kAnyValue)))
      journal_.fail(what + ": neither synced nor set later: " + std::to_string(*value));
    if (!mayFail() && !item.latest.contains(*value))
      journal_.fail(what + ": not the last that was set: " + std::to_string(*value));
    if (name != "saved" || *value == 0) continue;
    auto text = co_await readFile(mount, InodeId(*value));
    // The rename that it has seen may not have been synced, and may be lost by now with its file.
    if (text.err() == Errno::STALE && item.allowed.size() > 1) continue;
    if (!succeeded(what + ": read", text.err())) co_return;
    if (*text != savedTextOf(*value) && (completeFiles_.contains(*value) || !text->empty()))
      journal_.fail(what + " has \"" + *text + "\"");
  }
}

}  // namespace dfs
