#include "tests/sim/tree_digest.h"

#include "common/base/checksum.h"
#include "common/posix/touched.h"
#include "tests/sim/workload.h"

#include <fcntl.h>

namespace dfs {
namespace {

Task<Errno> readBytes(Vfs& vfs, Attr file, std::string& into) {
  auto opened = co_await vfs.open(file.ino, O_RDONLY, {});
  if (!opened.ok()) co_return opened.err();
  while (into.size() < file.size) {
    // In growing pieces, as a kernel does, so that the client reads ahead.
    auto bytes = static_cast<uint32_t>(kj::min(into.size() + kUnitBytes, kReadBytesMax));
    ReadHow how{.cached = true};
    auto data = co_await vfs.read(opened->handle, into.size(), bytes, how);
    if (!data.ok()) co_return data.err();
    if (data->size() == 0) break;
    into.append(data->asChars().begin(), data->size());
  }
  co_return co_await vfs.release(opened->handle);
}

Task<Errno> readXattrs(Vfs& vfs, InodeId ino, ModelNode& into) {
  auto names = co_await vfs.listxattr(ino, {});
  if (!names.ok()) co_return names.err();
  for (auto& name : *names) {
    auto value = co_await vfs.getxattr(ino, name);
    if (!value.ok()) co_return value.err();
    into.xattrs[name] = textOf(*value);
  }
  co_return Errno::OK;
}

Task<Errno> readNode(Vfs& vfs, Attr attr, ModelNode& into) {
  into.kind = attr.kind;
  into.mode = attr.mode;
  into.nlink = attr.nlink;
  auto err = Errno::OK;
  if (attr.xattrs) err = co_await readXattrs(vfs, attr.ino, into);
  if (err != Errno::OK) co_return err;
  if (attr.kind == schema::Kind::FILE) co_return co_await readBytes(vfs, attr, into.bytes);
  if (attr.kind == schema::Kind::SYMLINK) {
    auto target = co_await vfs.readlink(attr.ino);
    if (target.ok()) into.target = *target;
    co_return target.err();
  }
  if (!into.directory()) co_return Errno::OK;
  auto handle = co_await vfs.opendir(attr.ino);
  for (uint64_t cookie = 2;;) {
    auto page = co_await vfs.readdir(attr.ino, *handle, cookie, 100, true);
    if (!page.ok() || page->empty()) co_return page.err();
    for (auto& entry : *page) {
      cookie = entry.cookie;
      if (entry.name == kDurabilityDirectory) continue;
      auto child = into.entries[entry.name] = std::make_shared<ModelNode>();
      const auto& childAttr = KJ_ASSERT_NONNULL(entry.attr);
      err = co_await readNode(vfs, childAttr, *child);
      if (err != Errno::OK) co_return err;
    }
  }
}

}  // namespace

std::string digestOf(const ModelNode& top) {
  auto sum = checksum(asBytes(top.bytes), checksum(asBytes(top.target)));
  for (auto& [name, value] : top.xattrs) sum = checksum(asBytes(name + value), sum);
  std::string text = kj::str(top.mode, " ", top.nlink, " ", top.size(), " ", kj::hex(sum)).cStr();
  for (auto& [name, node] : top.entries) text += " " + name + "(" + digestOf(*node) + ")";
  return text;
}

Task<Outcome<std::string>> digestOfSnapshot(Vfs& vfs, SnapshotInfo snapshot) {
  auto top = co_await vfs.snapshots().enter(snapshot);
  if (!top.ok()) co_return top.err();
  ModelNode node;
  auto err = co_await readNode(vfs, *top, node);
  if (err != Errno::OK) co_return err;
  co_return digestOf(node);
}

}  // namespace dfs
