#include "common/posix/inode_version.h"

#include "common/base/checksum.h"

#include <array>
#include <bit>

namespace dfs {

uint64_t versionOf(const InodeState& inode) {
  static_assert(std::endian::native == std::endian::little);
  std::array<uint64_t, 7> fields{static_cast<uint64_t>(inode.ctime.sec),
                                 inode.ctime.nsec,
                                 static_cast<uint64_t>(inode.mtime.sec),
                                 inode.mtime.nsec,
                                 inode.mode,
                                 inode.uid,
                                 inode.gid};
  return checksum(kj::arrayPtr(fields.data(), fields.size()).asBytes()) | 1;
}

uint64_t versionOf(schema::Attr::Reader attr) {
  return versionOf(InodeState{.mode = attr.getMode(),
                              .uid = attr.getUid(),
                              .gid = attr.getGid(),
                              .mtime = fromWire(attr.getMtime()),
                              .ctime = fromWire(attr.getCtime())});
}

Precondition fromWire(schema::Precondition::Reader from) {
  return {{InodeId(from.getSubject().getIno()), from.getSubject().getVersion()},
          {InodeId(from.getReplaced().getIno()), from.getReplaced().getVersion()}};
}

void toWire(const Precondition& precondition, schema::Precondition::Builder to) {
  auto put = [](const Precondition::Expected& expected, schema::Precondition::Expected::Builder b) {
    b.setIno(expected.ino.value);
    b.setVersion(expected.version);
  };
  put(precondition.subject, to.initSubject());
  put(precondition.replaced, to.initReplaced());
}

VersionChanges fromWire(capnp::List<schema::VersionChange>::Reader from) {
  VersionChanges changes;
  for (auto one : from) changes.push_back({InodeId(one.getIno()), one.getBefore(), one.getAfter()});
  return changes;
}

void toWire(const VersionChanges& changes, capnp::List<schema::VersionChange>::Builder to) {
  for (uint32_t i = 0; i < to.size(); ++i) {
    to[i].setIno(changes[i].ino.value);
    to[i].setBefore(changes[i].before);
    to[i].setAfter(changes[i].after);
  }
}

}  // namespace dfs
