#include "fuse-client/meta/predictor.h"

#include "common/base/limits.h"
#include "common/posix/file_time.h"
#include "common/posix/restricted_commands.h"
#include "common/posix/xattr.h"

#include <algorithm>
#include <optional>

namespace dfs {
namespace {

constexpr uint32_t kAnswerWords = 96;  // that most take
constexpr uint32_t kMayWriteAndSearch = 3;
constexpr uint32_t kClocksDifferMs = 100;
constexpr uint32_t kSubdirectoriesMax = 1'000'000;  // well below what the name server takes

Time later(Time time, uint32_t ms) {
  time.nsec += ms * 1'000'000;
  return time.nsec < 1'000'000'000 ? time : Time{time.sec + 1, time.nsec - 1'000'000'000};
}

InodeState stateOf(schema::Attr::Reader attr) {
  InodeState state;
  state.mode = attr.getMode();
  state.uid = attr.getUid();
  state.gid = attr.getGid();
  state.atime = fromWire(attr.getAtime());
  state.mtime = fromWire(attr.getMtime());
  state.mtimeSet = attr.getMtimeSet();
  state.ctime = fromWire(attr.getCtime());
  return state;
}

void put(const InodeState& state, schema::Attr::Builder attr) {
  attr.setMode(state.mode);
  attr.setUid(state.uid);
  attr.setGid(state.gid);
  toWire(state.atime, attr.initAtime());
  toWire(state.mtime, attr.initMtime());
  attr.setMtimeSet(state.mtimeSet);
  toWire(state.ctime, attr.initCtime());
}

bool isPlain(capnp::Data::Reader name) {
  // Else the name server has the right word for it.
  if (name.size() == 0 || name.size() > kNameBytesMax) return false;
  if (name.size() <= 2 &&
      std::all_of(name.begin(), name.end(), [](kj::byte b) { return b == '.'; }))
    return false;
  return std::none_of(name.begin(), name.end(), [](kj::byte b) { return b == '/' || b == 0; });
}

bool isTarget(capnp::Data::Reader target) {
  return target.size() > 0 && target.size() <= kTargetBytesMax &&
         std::find(target.begin(), target.end(), 0) == target.end();
}

bool mayChown(const Rights& by, const InodeState& inode, schema::Setattr::Reader r) {
  auto set = r.getSet();
  if (!set.getUid() && !set.getGid()) return true;
  if ((set.getUid() && r.getUid() == UINT32_MAX) || (set.getGid() && r.getGid() == UINT32_MAX))
    return false;
  if (by.has(Capability::CHOWN, inode)) return true;
  bool sameOwner = !set.getUid() || r.getUid() == inode.uid;
  bool ownGroup = !set.getGid() || r.getGid() == inode.gid || by.in(r.getGid());
  return by.uid == inode.uid && sameOwner && ownGroup;
}

bool isSetIdFile(schema::Attr::Reader attr) {
  return attr.getKind() == schema::Kind::FILE && (attr.getMode() & (kSetUid | kSetGid)) != 0;
}

Prediction newAnswer(InodeId about) {
  Prediction foreseen{kj::heap<capnp::MallocMessageBuilder>(kAnswerWords)};
  foreseen.message->initRoot<schema::Session::ApplyResults>().initOutcome().setIno(about.value);
  return foreseen;
}

}  // namespace

kj::Maybe<Prediction> Predictor::answer(schema::Command::Builder command, Time now,
                                        const NewInode& next, const Restrictions& restrictions) {
  auto credentials = command.asReader().getCredentials();
  auto what = command.asReader().getDo();
  std::optional<capnp::MallocMessageBuilder> mapped;
  if (restrictions.any()) {
    if (!restrictedMayQueue(what)) return nullptr;
    mapped.emplace(kAnswerWords).setRoot(credentials);
    mapCredentials(restrictions, mapped->getRoot<schema::Credentials>());
    credentials = mapped->getRoot<schema::Credentials>().asReader();
  }
  auto by = rightsOf(credentials);
  if (by.groups.size() > kGroupsMax) return nullptr;
  kj::Maybe<Prediction> known;
  if (what.isCreate()) known = create(by, what.getCreate(), now, next);
  if (what.isLink()) known = link(by, what.getLink(), now);
  if (what.isUnlink()) known = unlink(by, what.getUnlink(), now);
  if (what.isRename()) known = rename(by, what.getRename(), now);
  if (what.isSetattr()) known = setattr(by, what.getSetattr(), now);
  if (what.isSetxattr()) known = setxattr(by, what.getSetxattr(), now);
  toWire(now, command.initTime());
  return known;
}

kj::Maybe<schema::Attr::Reader> Predictor::own(InodeId ino) {
  if (!holds_(ino) || cache_.isBusy(ino)) return nullptr;
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) {
    if (attr->getNlink() != 0) return *attr;
  }
  return nullptr;
}

struct Predictor::Around {
  // A directory in which a name changes.
  InodeId ino;
  uint32_t links;
  InodeState state;
  kj::Own<schema::Attr::Reader> attr;

  void tell(const Time& now, int newLinks, schema::Attr::Builder to) {
    stampModify(state, now);
    put(state, to);
    to.setNlink(links + newLinks);
  }
};

kj::Maybe<Predictor::Around> Predictor::writable(const Rights& by, InodeId directory, Time& now) {
  KJ_IF_MAYBE(attr, own(directory)) {
    Around around{directory, attr->getNlink(), stateOf(*attr), capnp::clone(*attr)};
    auto& state = around.state;
    bool modeDecides =
        !attr->getXattrs() || by.uid == state.uid;  // an access ACL is not known here
    bool may =
        by.has(Capability::DAC_OVERRIDE, state) ||
        (modeDecides && permits(
                            {state.mode, state.uid, state.gid}, Acl(), by.uid,
                            [&by](uint32_t group) { return by.in(group); }, kMayWriteAndSearch));
    // The name server's clock may be a little ahead. A time that a program has set follows a rule that is not known here.
    if (!(state.mtime > later(now, kClocksDifferMs))) now = laterThan(state.mtime, now);
    if (attr->getKind() == schema::Kind::DIRECTORY && may && state.mtime < now)
      return kj::mv(around);
  }
  return nullptr;
}

kj::Maybe<schema::Attr::Reader> Predictor::removable(const Rights& by, const Around& around,
                                                     capnp::Data::Reader name) {
  if (!isPlain(name)) return nullptr;
  InodeId ino = cache_.lookup(around.ino, textOf(name)).orDefault(InodeId());
  if (!ino || cache_.isBusy(ino)) return nullptr;
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) {
    auto kind = attr->getKind();
    bool mayBeHeld = kind == schema::Kind::FILE || kind == schema::Kind::DIRECTORY;
    bool sticky = !by.mayRemove(around.state, stateOf(*attr));
    if (sticky || attr->getNlink() == 0 || (mayBeHeld && !holds_(ino))) return nullptr;
    return *attr;
  }
  return nullptr;
}

kj::Maybe<Prediction> Predictor::create(const Rights& by, schema::Create::Reader r, Time& now,
                                        const NewInode& next) {
  using schema::Kind;
  auto kind = r.getKind();
  bool directory = kind == Kind::DIRECTORY, link = kind == Kind::SYMLINK;
  bool known =
      directory || link || kind == Kind::FILE || kind == Kind::FIFO || kind == Kind::SOCKET;
  if (!next.ino || !known || r.getUnnamed() || !isPlain(r.getName()) ||
      (link && !isTarget(r.getTarget()))) {
    return nullptr;
  }
  KJ_IF_MAYBE(around, writable(by, InodeId(r.getParent()), now)) {
    bool absent =
        cache_.lookup(around->ino, textOf(r.getName())).orDefault(kRootInode) == InodeId();
    if (!absent || around->links > kSubdirectoriesMax) return nullptr;
    Acl acl;
    if (around->attr->getXattrs() && !link) {
      auto* inherited = defaultAcl_(around->ino);
      if (inherited == nullptr) return nullptr;
      acl = *inherited;
    }
    InodeState made;
    made.mode = link ? 0777 : r.getMode() & kModeBits;
    inherit(by, around->state, directory, made);
    if (!link) made.mode = acl.empty() ? made.mode & ~(r.getUmask() & 0777) : acl.create(made.mode);
    made.atime = made.mtime = made.ctime = now;

    auto foreseen = newAnswer(next.ino);
    auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
    auto to = answer.initAttr();
    put(made, to);
    to.setIno(next.ino.value);
    to.setKind(kind);
    to.setXattrs(!acl.empty() && (directory || !acl.minimal()));
    to.setNlink(directory ? 2 : 1);
    toWire(now, to.initBtime());
    if (link) to.setSize(r.getTarget().size());
    if (kind == Kind::FILE) to.setBlockBytes(next.blockBytes);
    answer.setParent(*around->attr);
    around->tell(now, directory ? 1 : 0, answer.getParent());
    return kj::mv(foreseen);
  }
  return nullptr;
}

kj::Maybe<Prediction> Predictor::link(const Rights& by, schema::Link::Reader r, Time& now) {
  InodeId ino(r.getIno());
  auto known = own(ino);
  if (known == nullptr || !isPlain(r.getName())) return nullptr;
  auto file = KJ_ASSERT_NONNULL(known);
  if (file.getKind() != schema::Kind::FILE || file.getNlink() >= kLinksMax) return nullptr;
  KJ_IF_MAYBE(around, writable(by, InodeId(r.getParent()), now)) {
    if (cache_.lookup(around->ino, textOf(r.getName())).orDefault(kRootInode)) return nullptr;
    auto foreseen = newAnswer(ino);
    auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
    answer.setAttr(file);
    auto state = stateOf(file);
    stampChange(state, now);
    put(state, answer.getAttr());
    answer.getAttr().setNlink(file.getNlink() + 1);
    answer.setParent(*around->attr);
    around->tell(now, 0, answer.getParent());
    return kj::mv(foreseen);
  }
  return nullptr;
}

kj::Maybe<Prediction> Predictor::unlink(const Rights& by, schema::Unlink::Reader r, Time& now) {
  KJ_IF_MAYBE(around, writable(by, InodeId(r.getParent()), now)) {
    KJ_IF_MAYBE(victim, removable(by, *around, r.getName())) {
      bool directory = victim->getKind() == schema::Kind::DIRECTORY;
      InodeId ino(victim->getIno());
      if (directory != r.getDirectory() || (directory && !cache_.isEmpty(ino))) return nullptr;
      auto foreseen = newAnswer(ino);
      auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
      answer.setAttr(*victim);
      auto state = stateOf(*victim);
      stampChange(state, now);
      put(state, answer.getAttr());
      answer.getAttr().setNlink(directory ? 0 : victim->getNlink() - 1);
      answer.setParent(*around->attr);
      around->tell(now, directory ? -1 : 0, answer.getParent());
      return kj::mv(foreseen);
    }
  }
  return nullptr;
}

bool Predictor::handDownTheSame(const Around& one, const Around& other) {
  // A replay creates a new file where it has ended up (D5), which must give it no other group or ACL.
  auto group = [](const Around& of) {
    return (of.state.mode & kSetGid) != 0 ? of.state.gid : UINT32_MAX;
  };
  if (group(one) != group(other)) return false;
  const Acl none;
  const auto* first = one.attr->getXattrs() ? defaultAcl_(one.ino) : &none;
  const auto* second = other.attr->getXattrs() ? defaultAcl_(other.ino) : &none;
  return first != nullptr && second != nullptr && first->entries() == second->entries();
}

kj::Maybe<Prediction> Predictor::rename(const Rights& by, schema::Rename::Reader r, Time& now) {
  // A directory stays in its parent and replaces nothing: only the name server can rule out a cycle.
  if (r.getExchange() || r.getWhiteout() || !isPlain(r.getToName())) return nullptr;
  auto from = writable(by, InodeId(r.getFromParent()), now);
  auto to = writable(by, InodeId(r.getToParent()), now);
  if (from == nullptr || to == nullptr) return nullptr;
  auto& source = KJ_ASSERT_NONNULL(from);
  auto& target = KJ_ASSERT_NONNULL(to);
  auto replaced = cache_.lookup(target.ino, textOf(r.getToName())).orDefault(kRootInode);
  if (replaced) {
    auto victim = removable(by, target, r.getToName());
    if (r.getNoReplace() || victim == nullptr ||
        KJ_ASSERT_NONNULL(victim).getKind() == schema::Kind::DIRECTORY)
      return nullptr;
  }
  KJ_IF_MAYBE(moved, removable(by, source, r.getFromName())) {
    bool leaves = source.ino != target.ino;
    if ((leaves || replaced) && moved->getKind() == schema::Kind::DIRECTORY) return nullptr;
    if (replaced.value == moved->getIno()) return nullptr;
    if (leaves && !handDownTheSame(source, target)) return nullptr;
    auto foreseen = newAnswer(InodeId(moved->getIno()));
    foreseen.replaced = replaced;
    auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
    answer.setAttr(*moved);
    auto state = stateOf(*moved);
    stampChange(state, now);
    put(state, answer.getAttr());
    if (leaves) {
      answer.setParent(*source.attr);
      source.tell(now, 0, answer.getParent());
      foreseen.source = capnp::clone(answer.getParent().asReader());
    }
    answer.setParent(*target.attr);
    target.tell(now, 0, answer.getParent());
    return kj::mv(foreseen);
  }
  return nullptr;
}

kj::Maybe<Prediction> Predictor::setattr(const Rights& by, schema::Setattr::Reader r,
                                         const Time& now) {
  auto set = r.getSet();
  if (set.getSize() || r.getAccess()) return nullptr;
  KJ_IF_MAYBE(old, own(InodeId(r.getIno()))) {
    auto state = stateOf(*old);
    bool times =
        fromWire(r.getAtime()).nsec < 1'000'000'000 && fromWire(r.getMtime()).nsec < 1'000'000'000;
    // Of a file the set-id bits go at once and for good: who is about to write to it must not find them after a power cut.
    bool refused = set.getMode() && old->getKind() == schema::Kind::SYMLINK;
    if (!by.owns(state) || !mayChown(by, state, r) || !times || refused || isSetIdFile(*old))
      return nullptr;
    setModeAndOwner(by, r, old->getKind() == schema::Kind::DIRECTORY, state);
    setTimes(r, now, state);
    auto foreseen = newAnswer(InodeId(r.getIno()));
    auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
    answer.setAttr(*old);
    put(state, answer.getAttr());
    return kj::mv(foreseen);
  }
  return nullptr;
}

kj::Maybe<Prediction> Predictor::setxattr(const Rights& by, schema::Setxattr::Reader r,
                                          const Time& now) {
  // Lists of access rights that say no more than the mode, as `cp -a` sets them, and the removal of none.
  std::string_view name(reinterpret_cast<const char*>(r.getName().begin()), r.getName().size());
  bool access = name == kAccessAclName;
  if (!access && !(name == kDefaultAclName && r.getRemove())) return nullptr;
  KJ_IF_MAYBE(old, own(InodeId(r.getIno()))) {
    auto state = stateOf(*old);
    bool refused = old->getKind() == schema::Kind::SYMLINK || (r.getCreate() && r.getReplace());
    if (!by.owns(state) || refused || old->getXattrs() || isSetIdFile(*old)) return nullptr;
    auto foreseen = newAnswer(InodeId(r.getIno()));
    auto answer = foreseen.message->getRoot<schema::Session::ApplyResults>();
    answer.setAttr(*old);
    if (r.getRemove()) {
      foreseen.changes = false;
      return kj::mv(foreseen);
    }
    auto acl = Acl::parse(r.getValue());
    if (!acl.ok() || acl->empty() || !acl->minimal()) return nullptr;
    setModeByAcl(by, *acl, state);
    stampChange(state, now);
    put(state, answer.getAttr());
    return kj::mv(foreseen);
  }
  return nullptr;
}

}  // namespace dfs
