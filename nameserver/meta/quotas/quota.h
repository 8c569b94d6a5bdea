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
  Usage limit;  // Zero means no limit.
  Usage used;
  uint64_t metadataBytes = 0;
  uint64_t metadataLimitBytes = 0;     // Zero means that metadata is not limited (Q7).
  Usage metadataCeiling = kUnlimited;  // How far the metadata limit lets the tree grow.
  bool isDefault = false;  // `limit` is the default quota that the parent directory sets (Q10).

  Usage ceiling() const {
    return metadataCeiling.atMost({limit.bytes == 0 ? kUnlimited.bytes : limit.bytes,
                                   limit.inodes == 0 ? kUnlimited.inodes : limit.inodes});
  }
  bool fitsMetadata(uint64_t bytes) const {
    return bytes == 0 || metadataLimitBytes == 0 || metadataBytes + bytes <= metadataLimitBytes;
  }
  Usage room() const { return ceiling().less(used); }
};

bool hasQuotas(Store& store);  // Default quotas count too.
std::optional<Quota> quotaOn(Store& store, InodeId directory);
std::vector<Quota> quotasOver(Store& store, InodeId ino);
// Returns all quotas that apply to a file, or to the entries of a directory, the nearest first.
InodeId nearestQuota(Store& store, InodeId ino);
// Returns the directory of the first of quotasOver(), or 0 if there is none.

std::vector<Quota> quotasEntered(Store& store, InodeId from, InodeId to);
// Returns the quotas that apply to `to` but not to `from`, which may be 0.
bool touchesQuota(Store& store, InodeId directory);
// Returns whether a quota applies to any part of the directory's tree, or will apply by a default.

bool changesOwnQuota(Store& store, const Inode& moved, InodeId from, InodeId to);
// Returns whether `moved` is a directory that gains, loses or changes its default quota by the
// move.

Totals totalsWith(Store& store, const Inode& inode);
// Sums the inode itself and everything below it.

uint64_t xattrGrowth(Store& store, InodeId ino, std::string_view name, size_t valueBytes);

// These fail with QUOTA, or with X_DEV if hard links would cross the border of a quota.
Errno mayGrow(Context& c, InodeId ino, Usage growth);
Errno maySetXattr(Context& c, const Inode& inode, std::string_view name, size_t valueBytes);
Errno mayLink(Context& c, const Inode& inode, InodeId to);
Errno mayMove(Context& c, const Inode& inode, InodeId from, InodeId to, const Inode* displaced);

void noteOrphanQuota(Store& store, const Inode& orphan, InodeId directory);
// Call this when the inode has lost its last name in `directory`, or was created there without a
// name. If the orphan is a directory, its quota is removed.

Errno applySetQuota(Context& c, schema::SetQuota::Reader r);

}  // namespace dfs::meta
