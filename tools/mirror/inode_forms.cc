#include "tools/mirror/inode_forms.h"

#include "common/cluster/s3_secret.h"
#include "common/posix/touched.h"
#include "common/posix/xattr.h"
#include "fuse-client/vfs/past.h"
#include "fuse-client/vfs/wire_forms.h"

#include <cstring>

namespace dfs {

Task<Outcome<XattrMap>> readXattrs(Vfs& vfs, Attr of) {
  XattrMap values;
  if (!of.xattrs) co_return values;
  auto names = co_await vfs.listxattr(of.ino, Caller());
  if (!names.ok()) co_return names.err();
  for (auto& name : *names) {
    auto value = co_await vfs.getxattr(of.ino, name);
    if (!value.ok()) co_return value.err();
    std::string text(value->begin(), value->end());
    if (name == kGapMarkName) {
      auto ending = markEnding(vfs.past().origin(of.ino));
      if (!text.ends_with(ending)) continue;
      text.resize(text.size() - ending.size());
    }
    values[name] = kj::mv(text);
  }
  co_return values;
}

std::string markEnding(InodeId ino) {
  return " " + std::to_string(ino.value);
}

XattrMap onlyAccessAcl(XattrMap xattrs) {
  std::erase_if(xattrs, [](auto& one) { return one.first != kAccessAclName; });
  return xattrs;
}

void toWire(const MirroredAttributes& attributes, schema::MirrorAttributes::Builder to) {
  auto& attr = attributes.attr;
  to.setMode(attr.mode);
  to.setUid(attr.uid);
  to.setGid(attr.gid);
  if (attr.kind == schema::Kind::FILE) to.setSize(attr.size);
  toWire(attr.atime, to.initAtime());
  toWire(attr.mtime, to.initMtime());
  fillList(to.initXattrs(attributes.xattrs.size()), attributes.xattrs, [](auto xattr, auto& one) {
    xattr.setName(dataOf(one.first));
    xattr.setValue(dataOf(one.second));
  });
}

MirroredAttributes fromWire(schema::MirrorAttributes::Reader from) {
  MirroredAttributes attributes;
  auto& attr = attributes.attr;
  attr.mode = from.getMode();
  attr.uid = from.getUid();
  attr.gid = from.getGid();
  attr.size = from.getSize();
  attr.atime = fromWire(from.getAtime());
  attr.mtime = fromWire(from.getMtime());
  for (auto xattr : from.getXattrs())
    attributes.xattrs[textOf(xattr.getName())] = textOf(xattr.getValue());
  return attributes;
}

void describeNode(const Attr& attr, InodeId origin, const std::string& target,
                  schema::MirrorNode::Builder to) {
  to.setKind(attr.kind);
  to.setRdev(attr.rdev);
  // A mirror of the cluster's root must not give its readers the gateways' S3 keys.
  auto secretPrefix = std::string(kS3SecretField) + "=";
  bool isSecret = attr.uid == 0 && target.starts_with(secretPrefix);
  if (!target.empty()) to.setTarget(dataOf(isSecret ? secretPrefix : target));
  if (attr.kind != schema::Kind::DIRECTORY && attr.nlink > 1) to.setLinkKey(origin.value);
}

bool isAllZeros(Bytes bytes) {
  return bytes.size() == 0 ||
         (bytes[0] == 0 && memcmp(bytes.begin(), bytes.begin() + 1, bytes.size() - 1) == 0);
}

}  // namespace dfs
