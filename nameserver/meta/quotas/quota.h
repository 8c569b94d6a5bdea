#pragma once
// Directory quotas: which apply, and the refusals of commands that would exceed one (Q3).
// PERSISTED: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.

#include "nameserver/meta/context.h"
#include "nameserver/meta/quotas/quota_records.h"
#include "nameserver/meta/quotas/usage.h"

#include <optional>

namespace dfs::meta {

struct Quota {
  InodeId directory;
  Usage limit;  // 0: none
  Usage used;
  uint64_t metadataBytes = 0;
  uint64_t metadataLimitBytes = 0;     // 0: none (Q7)
  Usage metadataCeiling = kUnlimited;  // as far as that limit lets the tree grow
  bool isDefault = false;              // `limit` is the default of its parent (Q10)

  Usage ceiling() const {
    return metadataCeiling.atMost({limit.bytes == 0 ? kUnlimited.bytes : limit.bytes,
                                   limit.inodes == 0 ? kUnlimited.inodes : limit.inodes});
  }
  bool fitsMetadata(uint64_t bytes) const {
    return bytes == 0 || metadataLimitBytes == 0 || metadataBytes + bytes <= metadataLimitBytes;
  }
  Usage room() const { return ceiling().less(used); }
};

bool hasQuotas(Store& store);  // or defaults
std::optional<Quota> quotaOn(Store& store, InodeId directory);
std::vector<Quota> quotasOver(Store& store, InodeId ino);
// All that apply to a file, or to the entries of a directory; the nearest first.
InodeId nearestQuota(Store& store, InodeId ino);  // of these; 0: none
std::vector<Quota> quotasEntered(Store& store, InodeId from, InodeId to);
// Those over `to` and not over `from`, which may be 0.
bool touchesQuota(Store& store, InodeId directory);  // one applies to some of its tree, or will
bool changesOwnQuota(Store& store, const Inode& moved, InodeId from, InodeId to);
// It is a directory that gains, loses or changes its default quota by that move.
Totals totalsWith(Store& store, const Inode& inode);  // it, and all below it
uint64_t xattrGrowth(Store& store, InodeId ino, std::string_view name, size_t valueBytes);

// These answer QUOTA, or X_DEV for hard links that would cross the border of one.
Errno mayGrow(Context& c, InodeId ino, Usage growth);
Errno maySetXattr(Context& c, const Inode& inode, std::string_view name, size_t valueBytes);
Errno mayLink(Context& c, const Inode& inode, InodeId to);
Errno mayMove(Context& c, const Inode& inode, InodeId from, InodeId to, const Inode* displaced);

void noteOrphanQuota(Store& store, const Inode& orphan, InodeId directory);
// It has lost its last name there, or was created there without one. A directory's quota ends.
Errno applySetQuota(Context& c, schema::SetQuota::Reader r);

}  // namespace dfs::meta
