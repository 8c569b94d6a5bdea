#pragma once
// Adds to a reply about an inode what the client would ask for next, if that is small: the block
// map of a file with one block, or a symbolic link's target.
//
// Thread: the loop's.

#include "nameserver/meta/queries.h"
#include "nameserver/session/calls/rows_to_wire.h"

#include <cstddef>

namespace dfs {

inline constexpr size_t kInlineTargetBytesMax = 256;
// With this limit, the targets in a page of a listing take no more room than its names may take.

template <typename Reply>
void addBlockMapIfSmall(Queries& queries, const InodeAttr& attr, Reply reply) {
  if (attr.kind != schema::Kind::FILE || attr.size == 0) return;
  KJ_IF_MAYBE(cluster, queries.cluster()) {
    if (attr.size > cluster->blockBytes) return;
    auto rows = queries.rows(attr.ino, 0, 1, 1);
    if (rows.ok()) putRows(*rows, reply);
  }
}

template <typename Reply>
void addTargetIfShort(Queries& queries, const InodeAttr& attr, Reply reply) {
  if (attr.kind != schema::Kind::SYMLINK) return;
  auto target = queries.readlink(attr.ino);
  if (target.ok() && target->size() <= kInlineTargetBytesMax)
    reply.setTarget(meta::bytesOf(*target));
}

}  // namespace dfs
