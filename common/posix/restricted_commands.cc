#include "common/posix/restricted_commands.h"

#include "common/posix/acl.h"
#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"

#include <string_view>

namespace dfs {
namespace {

uint32_t squashed(uint32_t id) {
  constexpr uint32_t kNobodyId = 65534;
  return id == 0 ? kNobodyId : id;
}

bool isAclWithoutStorage(schema::Setxattr::Reader set) {
  auto chars = set.getName().asChars();
  std::string_view name(chars.begin(), chars.size());
  if (set.getRemove()) return name == kAccessAclName || name == kDefaultAclName;
  if (name != kAccessAclName) return false;
  auto acl = Acl::parse(set.getValue());
  return acl.ok() && !acl->empty() && acl->minimal();
}

}  // namespace

void mapCredentials(const Restrictions& restrictions, schema::Credentials::Builder credentials) {
  if (restrictions.fixedUser) {
    credentials.setUid(restrictions.uid);
    credentials.setGid(restrictions.gid);
    credentials.initGroups(0);
    credentials.setCapabilities(0);
    credentials.disownScope();
  } else if (restrictions.rootSquash) {
    credentials.setUid(squashed(credentials.getUid()));
    credentials.setGid(squashed(credentials.getGid()));
    auto groups = credentials.getGroups();
    for (unsigned i = 0; i < groups.size(); ++i) groups.set(i, squashed(groups[i]));
    credentials.setCapabilities(0);
    credentials.disownScope();
  }
}

bool createsPrivilege(schema::Create::Reader create) {
  using schema::Kind;
  auto kind = create.getKind();
  if (kind == Kind::FILE) return (create.getMode() & kSetIdBits) != 0;
  return kind == Kind::BLOCK_DEVICE || (kind == Kind::CHAR_DEVICE && create.getRdev() != 0);
}

bool restrictedMayQueue(schema::Command::Do::Reader what) {
  if (what.isCreate())
    return !createsPrivilege(what.getCreate()) && !what.getCreate().getReplayed();
  if (what.isSetattr()) {
    auto setattr = what.getSetattr();
    return !setattr.getSet().getMode() || (setattr.getMode() & kSetIdBits) == 0;
  }
  // No quota refuses a queued command (Q5), so it must not store an attribute.
  if (what.isSetxattr()) return isAclWithoutStorage(what.getSetxattr());
  return what.isUnlink() || what.isRename();
}

}  // namespace dfs
