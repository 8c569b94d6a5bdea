// Another name for an inode.

#include "common/base/limits.h"
#include "nameserver/meta/operations.h"
#include "nameserver/meta/policy.h"
#include "nameserver/meta/quotas/quota.h"

namespace dfs::meta {

Errno applyLink(Context& c, schema::Link::Reader r, Answer& out) {
  KJ_IF_MAYBE(inode, c.store.inode(InodeId(r.getIno()))) {
    auto parent = searchDirectory(c, InodeId(r.getParent()));
    if (!parent.ok()) return parent.err();
    Bytes name = r.getName();
    auto refusal = mayAddName(c, *parent, name);
    if (refusal != Errno::OK) return refusal;
    if (inode->directory()) return Errno::PERM;
    bool unnamed = inode->nlink == 0;
    if (unnamed && !c.store.isUnnamed(inode->ino)) return Errno::NO_ENT;
    if (inode->nlink >= kLinksMax) return Errno::MANY_LINKS;
    refusal = checkLinkPolicy(c, *inode, parent->ino);
    if (refusal == Errno::OK) refusal = mayLink(c, *inode, parent->ino);
    if (refusal != Errno::OK) return refusal;
    auto cookie = c.store.freeCookie(parent->ino, name);
    if (!cookie.ok()) return cookie.err();

    if (unnamed) {
      c.store.eraseOrphan(inode->ino);
      c.store.eraseHome(inode->ino);
    }
    inode->nlink += 1;
    stampChange(*inode, c.now);
    c.store.putInode(*inode);
    beginName(c, parent->ino, *cookie, {inode->ino, inode->kind, textOf(name)});
    // Only now: the leader compares it with that of the new name as this is written (J6).
    if (unnamed) eraseOrphanPolicy(c.store, inode->ino);
    stampModify(*parent, c.now);
    c.store.putInode(*parent);
    c.changes.created(*inode, parent->ino, name, true);
    out.ino = inode->ino;
    return Errno::OK;
  }
  return Errno::STALE;
}

}  // namespace dfs::meta
