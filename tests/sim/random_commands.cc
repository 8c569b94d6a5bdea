#include "tests/sim/random_commands.h"

#include "common/base/identity.h"
#include "common/posix/acl.h"
#include "common/posix/inode_rules.h"
#include "common/posix/xattr.h"

#include <array>
#include <string_view>

namespace dfs {
namespace {

uint32_t randomMode(SimRandom& random, bool isDirectory) {
  auto mode = static_cast<uint32_t>(random.below(kModeBits + 1));
  if (random.chance(85)) mode |= 0700;
  return random.chance(isDirectory ? 50 : 85) ? mode & ~kSetIdBits : mode;
}

void fillRandomCreate(SimRandom& random, const CommandTarget& target, schema::Create::Builder to) {
  using schema::Kind;
  constexpr std::array kKinds{Kind::FILE,      Kind::FILE,    Kind::FILE, Kind::DIRECTORY,
                              Kind::DIRECTORY, Kind::SYMLINK, Kind::FIFO};
  to.setParent(target.directory.value);
  to.setName(asBytes(target.name));
  to.setKind(kKinds[random.below(kKinds.size())]);
  to.setMode(randomMode(random, to.getKind() == Kind::DIRECTORY));
  to.setUmask(static_cast<uint32_t>(random.below(0100)));
  if (to.getKind() == Kind::SYMLINK) to.setTarget(asBytes(target.toName));
}

void fillRandomRename(SimRandom& random, const CommandTarget& target, schema::Rename::Builder to) {
  to.setFromParent(target.directory.value);
  to.setFromName(asBytes(target.name));
  to.setToParent(target.toDirectory.value);
  to.setToName(asBytes(target.toName));
  to.setNoReplace(random.chance(20));
  to.setExchange(!to.getNoReplace() && random.chance(10));
}

void fillRandomSetattr(SimRandom& random, const CommandTarget& target,
                       schema::Setattr::Builder to) {
  auto set = to.initSet();
  to.setIno(target.subject.value);
  set.setUid(random.chance(10));
  set.setGid(random.chance(25));
  set.setMtime(random.chance(20));
  set.setMode(random.chance(40) || !(set.getUid() || set.getGid() || set.getMtime()));
  to.setMode(randomMode(random, target.isDirectory));
  to.setUid(randomOwnerId(random));
  to.setGid(randomOwnerId(random));
  to.initMtime().setSec(static_cast<int64_t>(random.below(1000)));
}

void fillRandomSetxattr(SimRandom& random, const CommandTarget& target,
                        schema::Setxattr::Builder to) {
  const std::array<std::string_view, 7> names{kAccessAclName,  kAccessAclName,  kAccessAclName,
                                              kDefaultAclName, kDefaultAclName, "user.x",
                                              "trusted.x"};
  to.setIno(target.subject.value);
  to.setName(asBytes(names[random.below(names.size())]));
  to.setRemove(random.chance(25));
  if (!to.getRemove()) to.setValue(asBytes(randomAcl(random)));
}

}  // namespace

std::string randomAcl(SimRandom& random) {
  std::string bytes;
  auto append = [&bytes](uint32_t value, int size) {
    for (int i = 0; i < size; ++i) bytes.push_back(static_cast<char>(value >> (8 * i)));
  };
  append(2, 4);
  bool isMinimal = random.chance(50);
  using Tag = Acl::Tag;
  for (auto tag : {Tag::USER_OBJ, Tag::USER, Tag::GROUP_OBJ, Tag::GROUP, Tag::MASK, Tag::OTHER}) {
    bool isNamed = tag == Tag::USER || tag == Tag::GROUP;
    if (isMinimal && (isNamed || tag == Tag::MASK)) continue;
    append(static_cast<uint32_t>(tag), 2);
    append(random.chance(60) ? 7 : static_cast<uint32_t>(random.below(8)), 2);
    append(isNamed ? randomOwnerId(random) : Acl::kNoId, 4);
  }
  return bytes;
}

uint32_t randomOwnerId(SimRandom& random) {
  return static_cast<uint32_t>(random.below(3));
}

std::string randomEntryName(SimRandom& random) {
  return std::string(1, static_cast<char>('a' + random.below(5)));
}

void fillRandomCredentials(SimRandom& random, uint32_t uid, schema::Credentials::Builder to) {
  to.setUid(uid);
  to.setGid(randomOwnerId(random));
  auto groups = to.initGroups(static_cast<unsigned>(random.below(3)));
  for (unsigned i = 0; i < groups.size(); ++i) groups.set(i, randomOwnerId(random));
  to.setCapabilities(uid == 0 || random.chance(10) ? UINT64_MAX : 0);
}

void fillRandomCommand(SimRandom& random, const CommandTarget& target,
                       schema::Command::Do::Builder what) {
  auto kind = !target.subject && random.chance(95) ? 0 : random.below(20);
  if (kind == 0 || (!target.subject && kind >= 9)) {
    fillRandomCreate(random, target, what.initCreate());
  } else if (kind < 4) {
    auto unlink = what.initUnlink();
    unlink.setParent(target.directory.value);
    unlink.setName(asBytes(target.name));
    unlink.setDirectory(target.isDirectory);
  } else if (kind < 9) {
    fillRandomRename(random, target, what.initRename());
  } else if (kind < 10 && !target.isDirectory) {
    auto link = what.initLink();
    link.setIno(target.subject.value);
    link.setParent(target.toDirectory.value);
    link.setName(asBytes(target.toName));
  } else if (kind < 16) {
    fillRandomSetattr(random, target, what.initSetattr());
  } else {
    fillRandomSetxattr(random, target, what.initSetxattr());
  }
}

}  // namespace dfs
