#include "tools/mirror/inode_writer.h"

#include "common/posix/xattr.h"
#include "fuse-client/paths/likeness.h"
#include "fuse-client/vfs/wire_forms.h"
#include "tools/mirror/gaps.h"

#include <fcntl.h>
#include <sys/stat.h>

namespace dfs {

InodeWriter::InodeWriter(MirrorDirectory& directory, OpenFile file, std::string path)
    : InodeWriter(directory, file.inode(), kj::mv(path)) {
  file_.emplace(kj::mv(file));
}

Task<Errno> InodeWriter::open() {
  if (!inode_.isFile()) co_return Errno::INVAL;
  auto turn = co_await opening_.alone();
  if (file_) co_return Errno::OK;
  auto opened = co_await directory_.tree().open(inode_, O_WRONLY);
  if (opened.ok()) file_.emplace(kj::mv(*opened));
  co_return opened.err();
}

Task<Errno> InodeWriter::write(uint64_t offset, kj::Array<kj::byte> data) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.shared();
  auto err = co_await open();
  if (err != Errno::OK) co_return err;
  size_ = std::max(size_, offset + data.size());
  co_return co_await file_->write(offset, kj::mv(data));
}

Task<Errno> InodeWriter::punch(uint64_t offset, uint64_t bytes) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  auto err = co_await open();
  if (err != Errno::OK) co_return err;
  co_return co_await directory_.vfs().fallocate(file_->handle(), SpaceChange::PUNCH, offset, bytes,
                                                true, nullptr);
}

Task<Errno> InodeWriter::copyFrom(HeldInode inSnapshot, uint64_t offset, uint64_t end) {
  auto source = co_await directory_.tree().open(inSnapshot, O_RDONLY);
  if (!source.ok()) co_return source.err();
  while (offset < end) {
    auto copied = co_await directory_.vfs().copyRange(source->handle(), offset, file_->handle(),
                                                      offset, end - offset, nullptr);
    if (!copied.ok() || *copied == 0) co_return copied.ok() ? Errno::IO : copied.err();
    offset += *copied;
    size_ = std::max(size_, offset);
  }
  co_return Errno::OK;
}

Task<Errno> InodeWriter::replaceContents(std::optional<HeldInode> inSnapshot) {
  auto err = co_await open();
  if (err == Errno::OK) err = co_await setSize(0);
  if (err == Errno::OK && inSnapshot) err = co_await copyFrom(*inSnapshot, 0, (*inSnapshot)->size);
  co_return err;
}

Task<Errno> InodeWriter::cloneFrom(HeldInode inSnapshot) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  co_return co_await replaceContents(inSnapshot);
}

Task<Errno> InodeWriter::reuse(HeldInode inSnapshot, uint64_t offset, uint64_t bytes) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  auto end = std::min(offset + bytes, inSnapshot->size);
  auto err = co_await open();
  if (err == Errno::OK) err = co_await copyFrom(inSnapshot, offset, end);
  co_return err;
}

Task<Errno> InodeWriter::set(SetAttr set) {
  auto done = co_await directory_.vfs().setattr(inode_->ino, set, nullptr, Caller());
  co_return done.err();
}

Task<Errno> InodeWriter::setSize(uint64_t size) {
  if (!inode_.isFile() || size == size_) co_return Errno::OK;
  SetAttr resize;
  resize.size = true;
  resize.to.size = size_ = size;
  co_return co_await set(resize);
}

Task<Errno> InodeWriter::setXattrs(XattrMap wanted) {
  // Removals first, so that it never has more than an inode may.
  auto& vfs = directory_.vfs();
  auto present = co_await readXattrs(vfs, *inode_);
  if (!present.ok()) co_return present.err();
  for (auto& one : *present) {
    auto found = wanted.find(one.first);
    if (found != wanted.end() && found->second == one.second) {
      wanted.erase(found);
      continue;
    }
    auto err = Errno::OK;
    if (one.first == kAccessAclName) {
      if (found != wanted.end()) continue;  // replaced in one step
      err = co_await makePrivate(directory_.tree(), *inode_);
    }
    if (err == Errno::OK) err = co_await vfs.removexattr(inode_->ino, one.first, Caller());
    if (err != Errno::OK) co_return err;
  }
  for (auto& one : wanted) {
    if (one.first == kGapMarkName) one.second += markEnding(inode_->ino);
    auto err = co_await vfs.setxattr(inode_->ino, one.first, kj::heapArray(dataOf(one.second)),
                                     Vfs::Replace::EITHER, Caller());
    if (err != Errno::OK) co_return err;
  }
  co_return Errno::OK;
}

Task<Errno> InodeWriter::setOwner(Attr wanted) {
  SetAttr owner;
  owner.to = wanted;
  owner.uid = std::exchange(uid_, wanted.uid) != wanted.uid;
  owner.gid = std::exchange(gid_, wanted.gid) != wanted.gid;
  if (!owner.uid && !owner.gid) co_return Errno::OK;
  auto err = co_await makePrivate(directory_.tree(), *inode_);
  if (err != Errno::OK) co_return err;
  co_return co_await set(owner);
}

Task<Errno> InodeWriter::permit(MirroredAttributes wanted) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  SetAttr access;
  access.mode = true;
  access.to.mode = wanted.attr.mode & 0777;
  auto err = co_await setOwner(wanted.attr);
  if (err == Errno::OK) err = co_await setXattrs(onlyAccessAcl(kj::mv(wanted.xattrs)));
  if (err == Errno::OK && !inode_.isSymlink()) err = co_await set(access);
  co_return err;
}

Task<Errno> InodeWriter::finish(MirroredAttributes wanted) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  co_return co_await setAll(kj::mv(wanted));
}

Task<Errno> InodeWriter::markAsGap(std::optional<HeldInode> previous) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  Outcome<XattrMap> xattrs = XattrMap();
  if (previous) xattrs = co_await readXattrs(directory_.vfs(), **previous);
  if (!xattrs.ok()) co_return xattrs.err();
  (*xattrs)[kGapMarkName] = markValue(previous ? GapKind::OUTDATED : GapKind::MISSING);
  MirroredAttributes kept{previous ? **previous : Attr(), kj::mv(*xattrs)};
  // Its former directories may have been what kept others from reading these contents.
  kept.xattrs.erase(std::string(kAccessAclName));
  kept.attr.mode &= S_IRWXU;
  auto err = co_await makePrivate(directory_.tree(), *inode_);
  if (err == Errno::OK) err = co_await replaceContents(previous);
  if (err == Errno::OK) err = co_await setAll(kj::mv(kept));
  co_return err;
}

Task<Errno> InodeWriter::restrictTo(MirroredAttributes wanted) {
  auto self = kj::addRef(*this);
  auto turn = co_await order_.alone();
  if (!inode_.isFile()) co_return Errno::OK;
  auto attr = co_await directory_.vfs().getattr(inode_->ino);
  if (!attr.ok()) co_return attr.err();
  if (attr->uid == wanted.attr.uid) co_return Errno::OK;
  attr->uid = 0;
  co_return co_await setOwner(*attr);
}

Task<Errno> InodeWriter::setAll(MirroredAttributes wanted) {
  // A new size or owner clears set-id bits and capabilities, and an ACL changes the mode.
  SetAttr rest;
  rest.to = wanted.attr;
  rest.atime = rest.mtime = true;
  rest.mode = !inode_.isSymlink();
  auto err = co_await setSize(wanted.attr.size);
  if (err == Errno::OK) err = co_await setOwner(wanted.attr);
  if (err == Errno::OK) err = co_await setXattrs(kj::mv(wanted.xattrs));
  if (err == Errno::OK) err = co_await set(rest);
  co_return err;
}

}  // namespace dfs
