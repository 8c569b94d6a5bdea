#include "fuse-client/fuse/notify/echo_replies.h"

#include <unistd.h>

namespace dfs {
namespace {

// The only error of a lookup at which older kernels keep the name that they have.
constexpr Errno kEchoRefusal = Errno::NO_MEM;

Attr ghostAttr(uint64_t node) {
  bool isDirectory = (node & 1) != 0;
  return {.ino = InodeId{node},  // only for its reply
          .kind = isDirectory ? schema::Kind::DIRECTORY : schema::Kind::FILE,
          .mode = isDirectory ? 0700U : 0600U,
          .uid = geteuid(),
          .gid = getegid(),
          .nlink = isDirectory ? 2U : 1U};
}

Attr stillLinked(Attr attr) {
  // At 0 the kernel would end the inode's watches before their last events.
  if (attr.nlink == 0) attr.nlink = attr.kind == schema::Kind::DIRECTORY ? 2 : 1;
  return attr;
}

}  // namespace

// --- the owner's side ---

uint64_t EchoReplies::newGhost(bool isDirectory) {
  // The kernel may still have those of the program before a remount.
  if (ghosts_ == 0)
    ghosts_ =
        static_cast<uint64_t>((timer_.now() - kj::origin<kj::TimePoint>()) / kj::MICROSECONDS);
  constexpr uint64_t kNumbers = ~kFirstGhost / 2 - 2;
  return kFirstGhost + (1 + ++ghosts_ % kNumbers) * 2 + (isDirectory ? 1 : 0);
}

void EchoReplies::guardName(uint64_t parent, const std::string& name) {
  guarded_[nameOf({parent, name})] = false;
}

void EchoReplies::endGuards() {
  guarded_.clear();
  isPostponed_ = false;
  if (movedFrom_.size() < pruneMovedAt_) return;
  std::erase_if(movedFrom_, [this](auto& one) { return !kernel_.isInUse(one.first); });
  pruneMovedAt_ = std::max(pruneMovedAt_, 2 * movedFrom_.size());
}

bool EchoReplies::nameTold(uint64_t parent, const std::string& name, InodeId ino) {
  if (!ino) return true;
  auto entry = nameOf({parent, name});
  if (parent != FUSE_ROOT_ID && parent != ops_.places().nodeOf(entry.directory))
    kernel_.moved(ino, entry, entry);
  if (auto guard = guarded_.find(entry); guard != guarded_.end()) guard->second = true;
  // If the inode has come back, a late reply would give that timeout to the name which it has in the kernel.
  auto moved = movedFrom_.find(ino);
  return moved == movedFrom_.end() || moved->second != entry;
}

void EchoReplies::begin(EchoCall call, kj::Duration patience) {
  call_ = kj::mv(call);
  patience_ = patience;
  verdict_ = {};
  answered_.clear();
}

EchoReplies::Verdict EchoReplies::end() {
  call_.reset();
  answering_ = nullptr;
  return verdict_;
}

// --- lookups ---

const EchoEntry* EchoReplies::find(const Place& place) const {
  if (!call_) return nullptr;
  for (const auto* path : {&call_->path, &call_->target}) {
    for (const auto& entry : *path) {
      if (entry.parent == place.first && entry.name == place.second) return &entry;
    }
  }
  return nullptr;
}

bool EchoReplies::mayAnswer(const EchoEntry& entry) {
  if (isGhost(entry.parent) || entry.node == kHiddenDirectory) return true;
  auto name = nameOf(entry.place());
  auto guard = guarded_.find(name);
  auto known = kernel_.inodeAt(name);
  bool isSame = entry.isReal() && known == inodeOfNode(entry.node) && !entry.outdated;
  bool isUntold = guard == guarded_.end() || !guard->second;
  bool may = isSame || (isUntold && (!known || known == entry.outdated));
  verdict_.isRefused |= !may;
  return may;
}

void EchoReplies::lookup(fuse_req_t req, uint64_t parent, const std::string& name) {
  auto request = kj::heap<Request>(req);
  verdict_.wasAsked = true;
  const auto* entry = find({parent, name});
  if (entry == nullptr || !mayAnswer(*entry)) return request->error(kEchoRefusal);
  if (entry->isReal()) {
    answering_ =
        answerInTime(kj::mv(request), kernel_.lookup(inodeOfNode(entry->node)),
                     [this, entry](Request& r, const Attr& attr) { answerReal(r, *entry, attr); });
    return;
  }
  answered_.insert(entry->place());
  if (entry->node == 0 || (call_->kind == EchoCall::Kind::CREATE && entry == &call_->path.back()))
    return request->error(Errno::NO_ENT);
  (void)request->entry(toEntry(ghostAttr(entry->node)));
}

void EchoReplies::answerReal(Request& request, const EchoEntry& entry, const Attr& attr) {
  auto& places = ops_.places();
  bool isDirectory = attr.kind == schema::Kind::DIRECTORY;
  // A name would keep a removed file's space in use. A directory has one name in the kernel, and would move here from another.
  bool isGone = !isDirectory && attr.nlink == 0 && !isGhost(entry.parent);
  bool isElsewhere =
      isDirectory && (places.placeOf(entry.node) == nullptr ||
                      (!isGhost(entry.parent) && places.nodeIn(entry.place()) != entry.node));
  if (isGone || isElsewhere || !mayAnswer(entry)) {
    verdict_.isRefused = true;
    vfs_.forget(attr.ino, 1);
    return request.error(kEchoRefusal);
  }
  answered_.insert(entry.place());
  auto told = toEntry(stillLinked(attr));
  told.ino = entry.node;
  if (isDirectory) places.told(entry.node, entry.place());
  if (!request.entry(told)) ops_.forget(entry.node, 1);
}

Task<void> EchoReplies::answerInTime(kj::Own<Request> request, kj::Promise<Outcome<Attr>> asked,
                                     Reply reply) {
  KJ_DEFER(if (!request->replied()) request->error(kEchoRefusal));
  auto late = timer_.afterDelay(patience_).then([]() { return Outcome<Attr>(Errno::TIMED_OUT); });
  auto attr = co_await asked.exclusiveJoin(kj::mv(late));
  if (attr.ok()) co_return reply(*request, *attr);
  auto err = attr.err();
  bool passes = err == Errno::TIMED_OUT || err == Errno::IO || err == Errno::BUSY;
  (passes ? verdict_.isLate : verdict_.isRefused) = true;
}

// --- attributes ---

void EchoReplies::getattr(fuse_req_t req, uint64_t node) {
  auto request = kj::heap<Request>(req);
  if (!call_) return;
  if (isGhost(node)) return request->attr(toStat(ghostAttr(node)));
  auto asked = vfs_.getattr(ops_.inode(node), request->context().pid);
  answering_ = answerInTime(kj::mv(request), kj::mv(asked), [](Request& r, const Attr& attr) {
    r.attr(toStat(stillLinked(attr)));
  });
}

void EchoReplies::setattr(fuse_req_t req, uint64_t node) {
  if (isGhost(node) || !call_) return getattr(req, node);
  auto request = kj::heap<Request>(req);
  auto asked = kernel_.setNothing(ops_.inode(node), request->context().pid);
  answering_ = answerInTime(kj::mv(request), kj::mv(asked), [](Request& r, const Attr& attr) {
    r.attr(toStat(stillLinked(attr)));
  });
}

void EchoReplies::open(fuse_req_t req, fuse_file_info fi) {
  fi.fh = kEchoHandle;
  fi.keep_cache = 1;
  fi.direct_io = 1;
  fi.noflush = 1;
  (void)Request(req).opened(fi);
}

// --- changes of names ---

bool EchoReplies::mayChange(const EchoPath& path, const Place& place) {
  // Without a lookup the kernel has used an entry that is still valid.
  bool may = !path.empty() && path.back().place() == place && answered_.contains(place) &&
             mayAnswer(path.back());
  verdict_.isRefused |= !may;
  return may;
}

void EchoReplies::create(fuse_req_t req, uint64_t parent, const std::string& name,
                         bool isDirectory) {
  Request request(req);
  if (call_ && mayChange(call_->path, {parent, name}))
    (void)request.entry(toEntry(ghostAttr(newGhost(isDirectory))));
}

void EchoReplies::remove(fuse_req_t req, uint64_t parent, const std::string& name) {
  Request request(req);
  if (call_ && mayChange(call_->path, {parent, name})) request.error(Errno::OK);
}

void EchoReplies::noteMoved(const EchoEntry& entry, const Place& to) {
  if (!entry.isReal() || (isGhost(entry.parent) && isGhost(to.first))) return;
  auto ino = inodeOfNode(entry.node);
  if (!isGhost(entry.parent)) movedFrom_[ino] = nameOf(entry.place());
  if (isGhost(to.first)) return;
  kernel_.moved(ino, nameOf(isGhost(entry.parent) ? to : entry.place()), nameOf(to));
  // Its watches are on this node, and should see what this mount's programs do there.
  auto& places = ops_.places();
  if (places.placeOf(entry.node) != nullptr && places.placeOf(places.nodeOf(ino)) == nullptr)
    places.prefer(entry.node);
}

void EchoReplies::rename(fuse_req_t req, const Place& from, const Place& to) {
  Request request(req);
  if (!call_ || !mayChange(call_->path, from) || !mayChange(call_->target, to)) return;
  bool exchanges = call_->kind == EchoCall::Kind::EXCHANGE;
  const auto &source = call_->path.back(), &target = call_->target.back();
  if (source.isReal() && (!exchanges || target.isReal())) {
    ops_.places().renamed(from, to, exchanges);
  } else if (source.isReal() || target.isReal()) {
    ops_.places().renamed(source.isReal() ? from : to, source.isReal() ? to : from, false);
  }
  noteMoved(source, to);
  if (exchanges && target.isReal()) {
    // The first move has recorded the name that this one leaves.
    if (!isGhost(from.first)) kernel_.moved(inodeOfNode(target.node), nameOf(from), nameOf(from));
    if (!isGhost(to.first)) movedFrom_[inodeOfNode(target.node)] = nameOf(to);
  }
  request.error(Errno::OK);
}

}  // namespace dfs
