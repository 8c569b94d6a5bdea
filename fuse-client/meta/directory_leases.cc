#include "fuse-client/meta/directory_leases.h"

#include "common/base/limits.h"
#include "common/posix/xattr.h"

#include <algorithm>

namespace dfs {
namespace {

constexpr size_t kOwnedMax = 16'384;
constexpr size_t kChangedFilesMax = kOwnedMax / 8;
constexpr uint64_t kIdleMs = 30'000;  // then a directory is given back
constexpr uint64_t kTidyMs = 5'000;
constexpr uint32_t kPagesAtOnce = 4;  // of a listing, while a program waits

}  // namespace

DirectoryLeases::One* DirectoryLeases::find(InodeId ino) {
  auto found = all_.find(ino);
  return found == all_.end() ? nullptr : &found->second;
}

bool DirectoryLeases::hasRoom() const {
  return all_.size() < kOwnedMax;
}

void DirectoryLeases::sessionEnded() {
  all_.clear();
  accesses_.leasesLost();
  moved_.wake();
}

// --- grants ---

DirectoryLeases::Question::Question(DirectoryLeases& leases, schema::Command::Reader command,
                                    bool wants)
    : leases_(leases),
      wants_(wants && leases.hasRoom()),
      wantsParent_(wants_ && leases.run_.isLong() && leases.subjectWithoutLease(command.getDo())),
      era_(leases.session_.era()) {
  ++leases_.questions_;
}

DirectoryLeases::Question::Question(DirectoryLeases& leases, InodeId directory)
    : leases_(leases),
      directory_(directory),
      wants_(leases.hasRoom() && leases.holds(directory).orDefault(false)),
      era_(leases.session_.era()) {
  ++leases_.questions_;
}

DirectoryLeases::Question::Question(DirectoryLeases& leases,
                                    const std::vector<InodeId>& directories)
    : leases_(leases),
      wants_(leases.hasRoom() && std::ranges::any_of(directories,
                                                     [&leases](InodeId ino) {
                                                       return leases.holds(ino).orDefault(false);
                                                     })),
      era_(leases.session_.era()) {
  ++leases_.questions_;
}

DirectoryLeases::Question::~Question() noexcept(false) {
  if (--leases_.questions_ == 0) leases_.refused_.clear();
}

void DirectoryLeases::Question::take(schema::Attr::Reader attr, uint64_t sequence, InodeId in) {
  InodeId ino(attr.getIno());
  auto refused = leases_.refused_.find(ino);
  bool overtaken = refused != leases_.refused_.end() && refused->second >= sequence;
  if (sequence == 0 || overtaken || era_ != leases_.session_.era()) return;
  // An acquire gets the same grant. Returned from here, it would go without the file's writes.
  if (leases_.fileLeases_.isInUse(ino)) return;
  leases_.noteGrant(attr);
  if (attr.getKind() != schema::Kind::FILE) return leases_.adopt(attr, sequence);
  leases_.put(ino, sequence, in);
  leases_.all_[ino].linkRule = leases_.linkRuleOf(attr);
}

void DirectoryLeases::Question::answered(schema::Session::ApplyResults::Reader answer) {
  take(answer.getParent(), answer.getParentGrant(), InodeId());
  take(answer.getSource(), answer.getSourceGrant(), InodeId());
  if (wantsParent_)
    leases_.runDirectory_ =
        InodeId((answer.hasSource() ? answer.getSource() : answer.getParent()).getIno());
}

void DirectoryLeases::Question::answered(schema::Session::LookupResults::Reader answer) {
  take(answer.getAttr(), answer.getGrant(), directory_);
}

void DirectoryLeases::Question::answered(InodeId directory,
                                         schema::Session::ReaddirResults::Reader answer) {
  if (!wants_) return;
  for (auto entry : answer.getEntries()) {
    if (entry.getGrant() != 0) take(entry.getAttr(), entry.getGrant(), directory);
  }
  if (auto* one = leases_.find(directory)) one->hasAskedForLeases = true;
}

void DirectoryLeases::adopt(schema::Attr::Reader directory, uint64_t sequence) {
  InodeId ino(directory.getIno());
  put(ino, sequence, InodeId());
  all_[ino].quota = InodeId(directory.getQuota());
  all_[ino].policy = fromWire(directory.getPolicy());
}

void DirectoryLeases::adoptIdleFile(InodeId file, uint64_t sequence) {
  kernel_.invalidateForOthers(file);  // what it has may rest on the lease alone (V5, V8)
  put(file, sequence, InodeId());
  all_[file].isIdleFile = true;
  if (auto* rule = fileLeases_.linkRule(file)) all_[file].linkRule = *rule;
}

bool DirectoryLeases::holdsIdleFile(InodeId ino) {
  auto one = find(ino);
  return one != nullptr && one->isIdleFile && !one->leaving;
}

void DirectoryLeases::put(InodeId ino, uint64_t sequence, InodeId in) {
  One one;
  one.sequence = sequence;
  one.usedMs = session_.clock().bootMs();
  auto directory = find(in);
  if (directory != nullptr) {
    one.in = in;
    directory->files.push_back(ino);
  }
  all_[ino] = kj::mv(one);
  if (!std::exchange(tidying_, true)) tasks_.add(tidy());
}

kj::Promise<void> DirectoryLeases::handOver(InodeId file) {
  auto one = find(file);
  if (one == nullptr) return kj::READY_NOW;
  if (one->leaving) return moved_.next().then([this, file]() { return handOver(file); });
  all_.erase(file);
  return kj::READY_NOW;
}

// --- giving back ---

void DirectoryLeases::leave(InodeId ino, std::vector<Lease>& leaving) {
  auto& one = all_[ino];
  one.leaving = true;
  leaving.push_back({ino, one.sequence});
  for (auto file : std::exchange(one.files, {})) {
    auto inside = find(file);
    if (inside != nullptr && inside->in == ino && !inside->leaving) leave(file, leaving);
  }
}

bool DirectoryLeases::recall(InodeId ino, uint64_t sequence) {
  auto one = find(ino);
  if (one == nullptr || one->sequence != sequence) {
    if (questions_ > 0) refused_[ino] = sequence;
    return false;
  }
  if (one->leaving) return true;
  std::vector<Lease> leaving;
  leave(ino, leaving);
  tasks_.add(giveBack(kj::mv(leaving)));
  return true;
}

void DirectoryLeases::releaseIdleFiles(InodeId from, InodeId to) {
  std::vector<Lease> leaving;
  for (auto one = all_.lower_bound(from); one != all_.end() && one->first <= to; ++one) {
    if (one->second.isIdleFile && !one->second.leaving) leave(one->first, leaving);
  }
  if (!leaving.empty()) tasks_.add(giveBack(kj::mv(leaving)));
}

void DirectoryLeases::removed(InodeId ino) {
  auto one = find(ino);
  // A directory's files are usually reported next. Those that have another name go back when idle.
  if (one != nullptr && !one->leaving) all_.erase(ino);
}

void DirectoryLeases::setattrQueued(InodeId ino) {
  auto* one = find(ino);
  if (one == nullptr || !one->in || (!changedFiles_.empty() && changedFiles_.back() == ino)) return;
  if (auto* directory = find(one->in)) directory->usedMs = session_.clock().bootMs();
  doneWith(ino);
}

void DirectoryLeases::unlinkQueued(InodeId ino) {
  // removed() comes only when all other mounts have let go of it.
  if (find(ino) != nullptr) doneWith(ino);
}

void DirectoryLeases::doneWith(InodeId ino) {
  if (changedFiles_.size() >= kChangedFilesMax) {
    // A second pass over a small tree still finds its leases.
    if (all_.size() < kOwnedMax / 4) changedFiles_.clear();
    std::vector<Lease> leaving;
    for (auto file : std::exchange(changedFiles_, {})) {
      if (holds(file).orDefault(false)) leave(file, leaving);
    }
    if (!leaving.empty()) tasks_.add(giveBack(kj::mv(leaving)));
  }
  changedFiles_.push_back(ino);
}

Task<void> DirectoryLeases::giveBack(std::vector<Lease> leaving) {
  auto era = session_.era();
  auto accesses = KJ_MAP(lease, leaving) {
    return accesses_.known(lease.ino);
  };
  co_await oplog_.caughtUp();
  co_await kj::joinPromises(kj::mv(accesses));
  // Where all had to be forgotten nobody will tell us of a change.
  co_await kernel_.invalidated();
  for (size_t from = 0; from < leaving.size() && era == session_.era(); from += kClaimsPerCallMax) {
    auto count = kj::min(leaving.size() - from, size_t(kClaimsPerCallMax));
    co_await session_.ask<schema::Session::ReleaseResults>(
        [&leaving, from, count](schema::Session::Client& session) {
          auto request = session.releaseRequest();
          auto list = request.initLeases(static_cast<uint32_t>(count));
          for (uint32_t i = 0; i < count; ++i) {
            list[i].setIno(leaving[from + i].ino.value);
            list[i].setSequence(leaving[from + i].sequence);
          }
          return request;
        });
  }
  if (era != session_.era()) co_return;
  // Not before: a lease that was asked for meanwhile would be this one, and end with it.
  for (auto& lease : leaving) {
    auto one = find(lease.ino);
    if (one != nullptr && one->sequence == lease.sequence) all_.erase(lease.ino);
  }
  moved_.wake();
}

Task<void> DirectoryLeases::tidy() {
  KJ_DEFER(tidying_ = false);
  while (!all_.empty()) {
    co_await session_.clock().sleep(kTidyMs);
    auto now = session_.clock().bootMs();
    auto idle = hasRoom() ? kIdleMs : kTidyMs;
    std::vector<Lease> leaving;
    for (auto& [ino, one] : all_) {
      bool inside = one.in && all_.count(one.in) != 0;
      if (!one.leaving && !inside && now >= one.usedMs + idle) leave(ino, leaving);
    }
    if (!leaving.empty()) tasks_.add(giveBack(kj::mv(leaving)));
  }
}

// --- what is known ---

kj::Maybe<bool> DirectoryLeases::holds(InodeId ino) {
  auto one = find(ino);
  if (one == nullptr) return nullptr;
  one->usedMs = session_.clock().bootMs();
  return !one->leaving;
}

bool DirectoryLeases::isExclusive(InodeId ino) {
  KJ_IF_MAYBE(held, holds(ino)) return *held;
  return fileLeases_.isExclusive(ino);
}

bool DirectoryLeases::lacksEntryLeases(InodeId directory) {
  auto* one = find(directory);
  return one != nullptr && !one->leaving && !one->hasAskedForLeases && hasRoom();
}

Time DirectoryLeases::lastOwnChange(InodeId ino) {
  if (!isLeased(ino)) return {};
  KJ_IF_MAYBE(attr, cache_.attributes(ino)) return fromWire(attr->getCtime());
  return {};
}

kj::Maybe<kj::Promise<void>> DirectoryLeases::accessesSent(schema::Command::Reader command) {
  // Those that change contents or attributes have waited for them already.
  auto what = command.getDo();
  bool ofNames = what.isCreate() || what.isLink() || what.isUnlink() || what.isRename();
  if (!ofNames && !what.isSetxattr()) return nullptr;
  kj::Vector<kj::Promise<void>> sent;
  for (auto& one : cache_.touched(command)) {
    if (isLeased(one.ino) || accesses_.isShown(one.ino)) sent.add(accesses_.known(one.ino));
  }
  if (sent.empty()) return nullptr;
  return kj::joinPromises(sent.releaseAsArray());
}

void DirectoryLeases::noteGrant(schema::Attr::Reader attr) {
  InodeId ino(attr.getIno());
  accesses_.leaseGranted(ino, fromWire(attr.getCtime()));
  if (auto* rule = fileLeases_.linkRule(ino)) *rule = linkRuleOf(attr);
  // A listing may have brought a new file's lease before the reply to its create did.
  auto* offered = find(ino);
  if (offered != nullptr && !offered->leaving && attr.getKind() == schema::Kind::FILE)
    all_.erase(ino);
}

void DirectoryLeases::addClaims(Claims& claims) const {
  for (auto& [ino, one] : all_) claims.leases.push_back({ino, one.sequence, false});
}

Task<DirectoryLeases::Page> DirectoryLeases::readdir(InodeId directory, uint64_t from,
                                                     uint32_t entriesMax, bool attrs,
                                                     bool attrsOnlyAtEnd) {
  from = kj::max(from, MetadataCache::kFirstCookie);
  Question question(*this, directory);
  auto answer = co_await oplog_.askAfter<schema::Session::ReaddirResults>(
      [&](schema::Session::Client& session) {
        auto request = session.readdirRequest();
        request.setIno(directory.value);
        request.setCookie(from);
        request.setEntriesMax(entriesMax);
        request.setAttrs(attrs);
        request.setAttrsOnlyAtEnd(attrsOnlyAtEnd);
        request.setOwn(question.wants());
        return request;
      });
  bool kept = answer.getErr() == Errno::OK && cache_.insert(directory, from, answer);
  question.answered(directory, answer);
  auto entries = answer.getEntries();
  auto upTo = entries.size() == 0 ? from : entries[entries.size() - 1].getCookie();
  co_return Page{kj::mv(answer), kept, upTo};
}

const Acl* DirectoryLeases::defaultAcl(InodeId directory) {
  auto one = find(directory);
  return one == nullptr ? nullptr : one->defaultAcl.get();
}

void DirectoryLeases::inheritAcl(InodeId directory, InodeId parent) {
  all_.at(directory).defaultAcl = all_.at(parent).defaultAcl;
}

void DirectoryLeases::forgetAcl(InodeId directory) {
  auto one = find(directory);
  if (one == nullptr) return;
  one->defaultAcl = nullptr;
  ++one->aclChanges;
}

Task<void> DirectoryLeases::fetchAcl(InodeId directory) {
  auto sequence = all_.at(directory).sequence;
  auto changes = all_.at(directory).aclChanges;
  auto answer = co_await oplog_.askAfter<schema::Session::GetxattrResults>(
      [directory](schema::Session::Client& session) {
        auto request = session.getxattrRequest();
        request.setIno(directory.value);
        request.setName(asBytes(kDefaultAclName));
        return request;
      });
  auto one = find(directory);
  if (one == nullptr || one->sequence != sequence || one->aclChanges != changes) co_return;
  if (answer.getErr() != Errno::OK && answer.getErr() != Errno::NO_DATA) co_return;
  auto acl = Acl::parse(answer.getValue());
  if (acl.ok()) one->defaultAcl = std::make_shared<const Acl>(kj::mv(*acl));
}

std::optional<LinkRule> DirectoryLeases::linkRuleOf(schema::Attr::Reader granted) {
  // Under a quota each name costs metadata, for which no credit is given (Q).
  if (!session_.leader().ordersLinks || granted.getQuota() != 0 || granted.getNlink() == 0)
    return {};
  LinkRule rule{fromWire(granted.getPolicy()), {}};
  if (granted.getNlink() > 1) rule.onlyAtCtime = fromWire(granted.getCtime());
  return rule;
}

std::optional<LinkRule>* DirectoryLeases::linkRule(InodeId file) {
  auto* one = find(file);
  return one != nullptr ? &one->linkRule : fileLeases_.linkRule(file);
}

bool DirectoryLeases::mayLink(InodeId file, InodeId directory) {
  auto* rule = linkRule(file);
  if (!session_.leader().ordersLinks || rule == nullptr || !*rule) return false;
  auto [policy, onlyAtCtime] = **rule;
  return !quotaOf(directory) && policy == policyOf(directory) &&
         onlyAtCtime.value_or(lastOwnChange(file)) == lastOwnChange(file);
}

void DirectoryLeases::linkQueued(InodeId file, Time ctime) {
  if (auto* rule = linkRule(file); rule != nullptr && *rule && (*rule)->onlyAtCtime)
    (*rule)->onlyAtCtime = ctime;
  setattrQueued(file);
}

InodeId DirectoryLeases::subjectWithoutLease(schema::Command::Do::Reader what) {
  InodeId subject;
  if (what.isSetattr()) {
    auto setattr = what.getSetattr();
    if (!setattr.getSet().getSize() && !setattr.getAccess()) subject = InodeId(setattr.getIno());
  } else if (what.isLink() && session_.leader().ordersLinks) {
    auto* directory = find(InodeId(what.getLink().getParent()));
    if (directory != nullptr && !directory->quota) subject = InodeId(what.getLink().getIno());
  }
  return isLeased(subject) ? InodeId() : subject;
}

bool DirectoryLeases::mayListMore(InodeId directory) {
  auto* one = find(directory);
  return one != nullptr && !one->leaving && !one->listed && hasRoom();
}

kj::Maybe<kj::Promise<void>> DirectoryLeases::learn(schema::Command::Reader command) {
  auto what = command.getDo();
  if (auto subject = subjectWithoutLease(what)) {
    run_.add(subject, session_.clock().bootMs());
    if (!run_.isLong() || !mayListMore(runDirectory_)) return nullptr;
    return kj::Promise<void>(list(runDirectory_));
  }
  if (what.isCreate()) {
    InodeId parent(what.getCreate().getParent());
    if (!holds(parent).orDefault(false) || defaultAcl(parent) != nullptr || cache_.isBusy(parent))
      return nullptr;
    KJ_IF_MAYBE(attr, cache_.attributes(parent)) {
      if (attr->getXattrs()) return kj::Promise<void>(fetchAcl(parent));
    }
    return nullptr;
  }
  bool renames = what.isRename() && holds(InodeId(what.getRename().getToParent())).orDefault(false);
  if (!what.isUnlink() && !renames) return nullptr;
  InodeId directory(renames ? what.getRename().getFromParent() : what.getUnlink().getParent());
  auto name = textOf(renames ? what.getRename().getFromName() : what.getUnlink().getName());
  if (!mayListMore(directory)) return nullptr;
  InodeId ino = cache_.lookup(directory, name).orDefault(InodeId());
  if (ino && cache_.attributes(ino) != nullptr && isExclusive(ino)) return nullptr;
  return kj::Promise<void>(list(directory));
}

Task<void> DirectoryLeases::list(InodeId directory) {
  auto one = find(directory);
  if (one->listing) {
    co_await moved_.next();
    co_return;
  }
  one->listing = true;
  KJ_DEFER({
    auto left = find(directory);
    if (left != nullptr) left->listing = false;
    moved_.wake();
  });
  for (uint32_t page = 0; page < kPagesAtOnce && one != nullptr && !one->listed && hasRoom();
       ++page) {
    auto got = co_await readdir(directory, one->listedTo);
    one = find(directory);
    if (one == nullptr) break;
    if (got.kept) one->listedTo = got.upTo;
    one->listed = got.answer.getErr() != Errno::OK || (got.kept && got.answer.getAtEnd());
    if (got.kept || one->listed) continue;
    // Others of this mount were at work there. Those who come now wait too.
    co_await session_.clock().sleep(1);
    one = find(directory);
  }
}

}  // namespace dfs
