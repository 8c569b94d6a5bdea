#pragma once
// Converts what a mirror preserves of an inode to and from the mirror's messages.
//
// Thread: the loop's. The Vfs outlives the promise.

#include "common/async/task.h"
#include "fuse-client/vfs/vfs.h"

#include <rpc-schema/mirror.capnp.h>

#include <map>

namespace dfs {

using XattrMap = std::map<std::string, std::string>;

struct MirroredAttributes {
  Attr attr;  // Only the mode, owner, group, times and a file's size are used.
  XattrMap xattrs;
};

Task<Outcome<XattrMap>> readXattrs(Vfs& vfs, Attr of);  // Reads all extended attributes, as root.

// The name of the mark of gaps.h. The stored value ends with the inode's number, so that `cp -a`
// makes no further marked file. readXattrs() removes that ending, and omits a mark that lacks it.
inline constexpr const char* kGapMarkName = "trusted.dfs.mirror-gap";
std::string markEnding(InodeId ino);
XattrMap onlyAccessAcl(XattrMap xattrs);

void toWire(const MirroredAttributes& attributes, schema::MirrorAttributes::Builder to);
MirroredAttributes fromWire(schema::MirrorAttributes::Reader from);
void describeNode(const Attr& attr, InodeId origin, const std::string& target,
                  schema::MirrorNode::Builder to);

bool isAllZeros(Bytes bytes);

}  // namespace dfs
