// See upgrade.h.
//
//   1: as first released. Early ones have BLOCK keyed by the block alone, as long as one row at most could name it.
//   2: has a history (history.cc). A program that does not know of leaps would hand out numbers twice after one, and delete blocks that
//      are kept.
//   3: keeps a past (past.h), whose files a program that does not know of it would take for damage. No start makes it so, only a command:
//      until then the program from before can be started again.
//   4: its past has a grace period, and records of newer versions. A program that does not know of it would apply the log differently.
//      The first term of a name server that has one makes format 3 so.
//   5: may belong to a group of name servers, and notes who holds leases and locks. From here on only a command raises the format, which the
//      leader proposes when every member can read it. Until then a newer program must apply the log exactly as the older ones do.
//   6: may be a secure cluster (access.h), which a program that does not know of it would serve to everybody.
//   7: has directory totals (usage.h), and may have quotas and snapshots. A program that does not know of them would keep none up to date.
//   8: may have snapshot holds, counts metadata against quotas (Q7), ages history by running time (P8) and drops it by consumer (P4).
//      A program that does not know of these would apply the log differently.
//   9: is announced in the view, so that stores may share units between blocks (B7). Its rows may have holes (Q8).
//  10: may have mirrors and backup jobs (offsite_table.h). A program that does not know of them would let anybody change a mirror.
//  11: checks the preconditions of commands (X2), and keeps which requests an evicted session had applied. A program that does not know
//      of them would apply the log differently.
//  12: lets stores convert their index (B11), and is backed up in compact form. A program that does not know of these could read neither.
//  13: stores data versions in a group (stored_versions.h). A program that does not know of them would leave them outdated.
//      It also keeps the unused inode numbers of evicted restricted sessions (A22).
//  14: may have load limits, enforced retention rules and default quotas for subdirectories, and paces expiry by depth (L8). A program
//      that does not know of these would apply the log differently.
//  15: records the classes of stores and the pools of chains, and may have storage policies. A program that does not know of these would
//      give every chain the same replica count.
//  16: may have cold rules, and stripes in its chains. A program that does not know of these would not find the fragments of cold blocks.
//  17: records the latecomers of chains (C17). A program that does not know of them would overwrite their replicas. Its commands
//      may carry a scope of capabilities (A24), without which such a program would decide otherwise. Mounts may have queued links (D1),
//      which such a leader would refuse. Commits may carry an access time (M11).
//  18: records what earlier leaders kept only in memory: the versions that each store has set aside (C17), the files whose writes are
//      suspended (G17), the protection that was agreed (H15), and the findings of the block scan (R10). A program that does not know
//      of them could not read the record of such a store, and would apply the log differently. The leader writes them from its memory
//      once the format has risen.
//
// A crash leaves the old form, or the new one: nothing is committed in between, and each step may be done again.

#include "nameserver/meta/upgrade.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/stored_versions.h"

namespace dfs::meta {
namespace {

void rekeyBlocks(Store& store) {
  constexpr size_t oldKeyBytes = 8;
  for (uint64_t above = 0;;) {
    auto cursor = store.from(Table::BLOCK, key(above));
    if (!cursor->valid() || cursor->key().size() != oldKeyBytes) return;
    auto block = keyNumber(cursor->key(), 0);
    auto name = BlockRecord::decode(cursor->value());
    cursor = nullptr;
    store.erase(Table::BLOCK, key(block));  // it was just read
    store.put(Table::BLOCK, key(block, name.ino.value, name.index), encodeMark());
    above = block + 1;
  }
}

}  // namespace

void upgrade(Store& store) {
  auto format = kNameStoreFormat;  // a store without a cluster is yet to become one
  KJ_IF_MAYBE(value, store.get(Table::META, key(MetaKey::CLUSTER))) {
    format = ClusterRecord::formatOf(*value);
  }
  if (format > kNameStoreFormat) {
    refuseTooNew("the data of this name server", format, kNameStoreFormat,
                 "start the dfs-nameserver that used it last, or a newer one; nothing was changed");
  }
  if (format >= kNameStoreFormatWithoutPast) return;
  rekeyBlocks(store);
  store.putMeta(MetaKey::CLUSTER, KJ_ASSERT_NONNULL(store.cluster()));
}

Errno applyRaiseFormat(Store& store, uint32_t format) {
  if (!supports(format, Feature::GROUPS)) return Errno::INVAL;
  if (format > kNameStoreFormat) {
    refuseTooNew("the metadata of this cluster", format, kNameStoreFormat,
                 "install the dfs-nameserver that the other members run");
  }
  auto cluster = KJ_ASSERT_NONNULL(store.cluster());
  if (supports(format, Feature::FORMAT_IN_VIEW) && format > cluster.raisedFormat) store.moveView();
  cluster.raisedFormat = kj::max(cluster.raisedFormat, format);
  store.putMeta(MetaKey::CLUSTER, cluster);
  if (supports(format, Feature::QUOTAS)) countUsage(store);
  startDataEpoch(store);
  return Errno::OK;
}

}  // namespace dfs::meta
