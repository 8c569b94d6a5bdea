#include "fuse-client/meta/metadata_cache.h"

#include "common/base/limits.h"
#include "common/base/oldest.h"

#include <capnp/message.h>

#include <algorithm>

namespace dfs {
namespace {
constexpr size_t kInodesPerRowGroup = 5;     // that take as much memory
constexpr size_t kXattrBytesPerInode = 512;  // likewise
constexpr size_t kEvictedShare = 8;
// Each drop delays the mount that makes the change, and keeps it from leasing the directory (D6).
constexpr size_t kUnusedDropsMax = 16, kNamesWorthADrop = 4;

MetadataCache::Change::Keeps keptBy(schema::Command::Do::Reader what) {
  using Keeps = MetadataCache::Change::Keeps;
  if (what.isAccessed()) return Keeps::ALL;
  bool keepsXattrs =
      what.isPublish() || what.isCreate() || what.isLink() || what.isUnlink() || what.isRename();
  return keepsXattrs ? Keeps::XATTRS : Keeps::NOTHING;
}
}  // namespace

MetadataCache::Change::Change(MetadataCache& cache, std::vector<Touched> what, bool predicted,
                              Keeps keeps)
    : cache_(cache), what_(kj::mv(what)), predicted_(predicted), keeps_(keeps) {
  for (auto& one : what_) {
    if (keeps_ == Keeps::XATTRS) cache_.forgetAllButXattrs(one);
    if (keeps_ == Keeps::NOTHING) cache_.forget(one);
    if (keeps_ != Keeps::ALL) cache_.changing_[one.ino.value] += 1;
    if (!predicted_) cache_.busy_[one.ino.value] += 1;
  }
}

void MetadataCache::Change::over(const std::set<InodeId>& updated) {
  auto less = [](auto& counts, uint64_t ino) {
    auto found = counts.find(ino);
    if (--found->second == 0) counts.erase(found);
  };
  for (auto& one : what_) {
    if (keeps_ != Keeps::ALL) {
      less(cache_.changing_, one.ino.value);
    } else if (!updated.contains(one.ino)) {
      cache_.evictAttributes(one.ino);
    }
    if (!predicted_) less(cache_.busy_, one.ino.value);
  }
  what_.clear();
}

void MetadataCache::Change::accessesAnswered(schema::Session::ApplyResults::Reader answer) {
  std::set<InodeId> updated;
  cache_.makeRoom();
  for (auto attr : answer.getAccessed()) {
    InodeId ino(attr.getIno());
    if (!cache_.mayKeep(answer.getKeep(), ino)) continue;
    cache_.keepAttributes(attr);
    KJ_IF_MAYBE(leases, cache_.leases_) leases->invalidateAttributes(ino);
    updated.insert(ino);
  }
  over(updated);
}

std::vector<InodeId> MetadataCache::Change::forgot() const {
  std::vector<InodeId> all;
  for (auto& one : what_) {
    if (one.named) all.push_back(one.ino);
  }
  return all;
}

std::vector<Touched> MetadataCache::touched(schema::Command::Reader command) {
  return touchedBy(command.getDo(), [this](InodeId parent, capnp::Data::Reader name) {
    auto directory = directories_.find(parent.value);
    if (directory == directories_.end()) return InodeId();
    const auto* record = directory->second.entries.record(textOf(name));
    return record == nullptr ? InodeId() : record->orDefault(InodeId());
  });
}

kj::Own<MetadataCache::Change> MetadataCache::begin(schema::Command::Reader command,
                                                    bool predicted) {
  return kj::heap<Change>(*this, touched(command), predicted, keptBy(command.getDo()));
}

kj::Own<MetadataCache::Change> MetadataCache::begin(InodeId ino) {
  std::vector<Touched> what;
  what.push_back({ino, "", false});
  return kj::heap<Change>(*this, kj::mv(what), false, Change::Keeps::XATTRS);
}

// --- answering ---

MetadataCache::Inode* MetadataCache::useInode(InodeId ino) {
  auto found = inodes_.find(ino.value);
  if (found == inodes_.end() || !valid()) return nullptr;
  found->second.lastUse = ++uses_;
  return &found->second;
}

MetadataCache::Directory* MetadataCache::useDirectory(InodeId ino) {
  auto found = directories_.find(ino.value);
  if (found == directories_.end() || !valid()) return nullptr;
  auto& directory = found->second;
  directory.lastUse = ++uses_;
  const auto& entries = directory.entries;
  directory.dropsLeft = entries.hasAllNames()
                            ? kUnusedDropsMax
                            : std::min(kUnusedDropsMax, entries.nameCount() / kNamesWorthADrop);
  return &directory;
}

kj::Maybe<InodeId> MetadataCache::lookup(InodeId parent, const std::string& name) {
  auto* directory = useDirectory(parent);
  if (directory == nullptr) return nullptr;
  if (const auto* record = directory->entries.record(name)) return *record;
  if (!directory->entries.hasAllNames()) return nullptr;
  ++answers_;
  return InodeId();
}

bool MetadataCache::isEmpty(InodeId directory) {
  auto* known = useDirectory(directory);
  return known != nullptr && known->entries.isEmpty();
}

kj::Maybe<MetadataCache::Listing> MetadataCache::listing(InodeId ino, uint64_t from, size_t most) {
  if (useDirectory(ino) == nullptr) return nullptr;
  KJ_IF_MAYBE(kept, peekListing(ino, from)) {
    ++answers_;
    return Listing{kept->parent, kept->entries.slice(0, kj::min(most, kept->entries.size()))};
  }
  return nullptr;
}

kj::Maybe<MetadataCache::Listing> MetadataCache::peekListing(InodeId ino, uint64_t from) const {
  auto found = directories_.find(ino.value);
  if (found == directories_.end()) return nullptr;
  return found->second.entries.listedAfter(from);
}

size_t MetadataCache::listedAround(InodeId ino, uint64_t cookie) const {
  auto found = directories_.find(ino.value);
  if (found == directories_.end() || !found->second.entries.isListedAround(cookie)) return 0;
  return found->second.entries.listed().entries.size();
}

MetadataCache::Listing MetadataCache::listedPart(InodeId ino) const {
  auto found = directories_.find(ino.value);
  return found == directories_.end() ? Listing() : found->second.entries.listed();
}

kj::Maybe<schema::Attr::Reader> MetadataCache::attributes(InodeId ino) {
  auto* known = useInode(ino);
  if (known == nullptr || known->attributes.get() == nullptr) return nullptr;
  ++answers_;
  prefetchHits_ += std::exchange(known->prefetched, false);
  return *known->attributes;
}

kj::Maybe<schema::Attr::Reader> MetadataCache::peekAttributes(InodeId ino) const {
  auto found = inodes_.find(ino.value);
  if (found == inodes_.end() || found->second.attributes.get() == nullptr) return nullptr;
  return *found->second.attributes;
}

const CachedXattrs* MetadataCache::xattrs(InodeId ino) {
  auto* known = useInode(ino);
  return known == nullptr ? nullptr : known->xattrs.get();
}

uint64_t MetadataCache::attributesSince(InodeId ino) {
  auto* known = useInode(ino);
  return known == nullptr ? 0 : known->attributesSince;
}

void MetadataCache::markPrefetched(InodeId ino) {
  auto found = inodes_.find(ino.value);
  if (found != inodes_.end()) found->second.prefetched = true;
}

kj::Maybe<schema::Session::RowsResults::Reader> MetadataCache::rows(InodeId ino, uint64_t group) {
  auto* known = useInode(ino);
  if (known == nullptr) return nullptr;
  auto found = known->rows.find(known->hasAllRows ? 0 : group);
  if (found == known->rows.end()) return nullptr;
  ++answers_;
  return *found->second;
}

kj::Maybe<MetadataCache::SmallFile> MetadataCache::smallFile(InodeId ino) {
  auto* known = useInode(ino);
  if (known == nullptr || !known->hasAllRows) return nullptr;
  schema::Session::RowsResults::Reader answer = *known->rows.at(0);
  auto rows = answer.getRows();
  if (rows.size() != 1 || rows[0].getIndex() != 0 || rows[0].getBlock() == 0 ||
      rows[0].getEnd() != answer.getSize())
    return nullptr;
  return SmallFile{BlockId(rows[0].getBlock()), rows[0].getEnd(), answer.getView(),
                   known->rowsSince, known->directory};
}

kj::Maybe<const std::string&> MetadataCache::target(InodeId link) {
  auto found = targets_.find(link.value);
  if (found == targets_.end()) return nullptr;
  ++answers_;
  return found->second;
}

kj::Maybe<MetadataCache::Told> MetadataCache::tellKernel(InodeId directory) {
  auto* inode = useInode(directory);
  if (inode == nullptr || inode->attributes.get() == nullptr) return nullptr;
  schema::Attr::Reader known = *inode->attributes;
  return Told{known, kernel_.directoryTimeouts().give(known, untilMs_)};
}

uint64_t MetadataCache::nameTimeoutMs(InodeId directory, const std::string& name, InodeId ino,
                                      bool mayEnd) {
  // A change is told only of what is remembered.
  bool known =
      lookup(directory, name).orDefault(kRootInode) == ino && (!ino || attributes(ino) != nullptr);
  return known ? kernel_.names().give({directory, name}, ino, mayEnd, untilMs_) : 0;
}

bool MetadataCache::isAttributes(InodeId ino, const Time& ctime) {
  KJ_IF_MAYBE(known, attributes(ino)) return fromWire(known->getCtime()) == ctime;
  return false;
}

// --- keeping ---

bool MetadataCache::mayKeep(schema::Keep::Reader keep, InodeId ino) {
  return keep.getCount() >= heard_ && changing_.count(ino.value) == 0;
}

MetadataCache::Inode& MetadataCache::addInode(uint64_t ino) {
  auto& known = inodes_[ino];
  known.lastUse = ++uses_;
  return known;
}

MetadataCache::Directory& MetadataCache::addDirectory(InodeId ino) {
  auto [place, isNew] = directories_.try_emplace(ino.value);
  if (isNew) ++names_;
  place->second.lastUse = ++uses_;
  return place->second;
}

template <typename Function> void MetadataCache::update(Directory& directory, Function change) {
  names_ -= directory.entries.size();
  change(directory.entries);
  names_ += directory.entries.size();
}

void MetadataCache::makeRoom() {
  // The kernel may go on: of what was told once a drop comes in any case.
  auto lastUse = [](auto& entry) { return entry.lastUse; };
  if (inodes_.size() + rowGroups_ * kInodesPerRowGroup + xattrBytes_ / kXattrBytesPerInode >=
      most_) {
    for (auto ino : oldestKeys(inodes_, inodes_.size() / kEvictedShare + 1, lastUse))
      evictInode(ino);
  }
  if (names_ < most_) return;
  for (auto ino : oldestKeys(directories_, directories_.size(), lastUse)) {
    if (directories_.size() == 1) {
      // If its names fit without its listing, they stay. They would be fetched again at once.
      update(directories_.at(ino), [](auto& entries) { entries.invalidateListing(); });
      if (names_ < most_) break;
    }
    forgetNames(ino);
    if (names_ < most_ - most_ / kEvictedShare) break;
  }
}

void MetadataCache::keepName(InodeId parent, const std::string& name, InodeId ino) {
  update(addDirectory(parent), [&](auto& entries) { entries.insertName(name, ino); });
}

void MetadataCache::keepAttributes(schema::Attr::Reader attr) {
  auto& known = addInode(attr.getIno());
  known.attributes = capnp::clone(attr);
  if (known.attributesSince == 0) known.attributesSince = ++lastSince_;
}

void MetadataCache::insertXattrs(InodeId ino, uint64_t since,
                                 kj::FunctionParam<void(CachedXattrs&)> put) {
  if (since == 0 || since != attributesSince(ino)) return;
  auto& kept = inodes_.at(ino.value).xattrs;
  if (kept.get() == nullptr) {
    kept = kj::heap<CachedXattrs>();
  } else {
    xattrBytes_ -= kept->bytes();
  }
  put(*kept);
  xattrBytes_ += kept->bytes();
  makeRoom();
}

void MetadataCache::keepRows(schema::Attr::Reader attr, capnp::List<schema::Row>::Reader rows,
                             uint64_t view, InodeId directory) {
  capnp::MallocMessageBuilder message(32);
  auto all = message.initRoot<schema::Session::RowsResults>();
  all.setSize(attr.getSize());
  all.setRows(rows);
  all.setDataVersion(attr.getDataVersion());
  all.setView(view);
  auto& known = addInode(attr.getIno());
  if (known.rows.empty()) known.rowsSince = ++lastSince_;
  forgetRows(known);
  known.rows[0] = capnp::clone(all.asReader());
  known.hasAllRows = true;
  known.directory = directory;
}

void MetadataCache::insert(InodeId parent, const std::string& name,
                           schema::Session::LookupResults::Reader answer) {
  auto keep = answer.getKeep();
  bool found = answer.getErr() == Errno::OK;
  InodeId ino(found ? answer.getAttr().getIno() : 0);
  makeRoom();
  if (found && answer.hasTarget()) insert(ino, textOf(answer.getTarget()));
  if (keep.getName() && mayKeep(keep, parent)) keepName(parent, name, ino);
  if (!keep.getAttr() || !found || !mayKeep(keep, ino)) return;
  keepAttributes(answer.getAttr());
  if (answer.hasRows()) keepRows(answer.getAttr(), answer.getRows(), answer.getView(), parent);
}

void MetadataCache::insert(schema::Session::GetattrResults::Reader answer) {
  auto keep = answer.getKeep();
  if (!keep.getAttr() || !mayKeep(keep, InodeId(answer.getAttr().getIno()))) return;
  makeRoom();
  keepAttributes(answer.getAttr());
}

void MetadataCache::insert(InodeId ino, uint64_t group,
                           schema::Session::RowsResults::Reader answer) {
  auto keep = answer.getKeep();
  if (!keep.getAttr() || !mayKeep(keep, ino)) return;
  makeRoom();
  auto& known = addInode(ino.value);
  if (known.rows.empty()) {
    known.rowsSince = ++lastSince_;
  } else if (known.hasAllRows || fromWire(known.rows.begin()->second->getDataVersion()) !=
                                     fromWire(answer.getDataVersion())) {
    forgetRows(known);
  }
  bool isNew = known.rows.insert_or_assign(group, capnp::clone(answer)).second;
  if (isNew && known.rows.size() > 1) ++rowGroups_;
}

void MetadataCache::insert(InodeId link, std::string target) {
  if (targets_.size() >= most_) targets_.clear();
  targets_[link.value] = kj::mv(target);
}

bool MetadataCache::insert(InodeId ino, uint64_t from,
                           schema::Session::ReaddirResults::Reader answer) {
  for (auto entry : answer.getEntries()) {
    if (entry.hasTarget()) insert(InodeId(entry.getIno()), textOf(entry.getTarget()));
  }
  auto keep = answer.getKeep();
  if (!keep.getName() || !mayKeep(keep, ino)) return false;
  makeRoom();
  update(addDirectory(ino), [&](auto& entries) { entries.insertPage(from, answer); });
  for (auto entry : answer.getEntries()) {
    if (!entry.hasAttr() || !entry.getKeepAttr() || !mayKeep(keep, InodeId(entry.getIno())))
      continue;
    keepAttributes(entry.getAttr());
    if (entry.hasRows()) keepRows(entry.getAttr(), entry.getRows(), answer.getView(), ino);
  }
  return true;
}

void MetadataCache::Change::answered(schema::Command::Reader command,
                                     schema::Session::ApplyResults::Reader answer) {
  if (keeps_ == Keeps::ALL) return accessesAnswered(answer);
  over();
  if (answer.getOutcome().getErr() != Errno::OK) return;
  auto keep = answer.getKeep();
  auto attr = answer.getAttr();
  auto parent = answer.getParent();
  InodeId ino(attr.getIno()), directory(parent.getIno());
  // The command may have known it by a name alone.
  KJ_IF_MAYBE(leases, cache_.leases_) leases->invalidateAttributes(ino);
  cache_.makeRoom();
  bool known = keep.getAttr() && cache_.mayKeep(keep, ino);
  if (known) cache_.keepAttributes(attr);
  auto what = command.getDo();
  if (what.isCreate()) cache_.keepMade(command, attr, known && keep.getEmpty());
  if (!keep.getName() || !cache_.mayKeep(keep, directory)) return;
  cache_.keepAttributes(parent);
  if (what.isCreate()) cache_.keepName(directory, textOf(what.getCreate().getName()), ino);
  if (what.isLink()) cache_.keepName(directory, textOf(what.getLink().getName()), ino);
  if (what.isUnlink()) cache_.keepName(directory, textOf(what.getUnlink().getName()), InodeId());
  if (!what.isRename() || !answer.hasRenamed()) return;
  InodeId renamed(answer.getRenamed().getIno());
  cache_.keepName(directory, textOf(what.getRename().getFromName()), InodeId());
  cache_.keepName(directory, textOf(what.getRename().getToName()), renamed);
  if (cache_.mayKeep(keep, renamed)) cache_.keepAttributes(answer.getRenamed());
}

void MetadataCache::keepMade(schema::Command::Reader command, schema::Attr::Reader made,
                             bool isEmpty) {
  InodeId ino(made.getIno());
  if (isEmpty) addDirectory(ino).entries.setCreatedEmpty();
  if (made.getKind() == schema::Kind::SYMLINK)
    insert(ino, textOf(command.getDo().getCreate().getTarget()));
}

void MetadataCache::insertPredicted(schema::Command::Reader command,
                                    schema::Session::ApplyResults::Reader answer,
                                    const schema::Attr::Reader* source) {
  auto attr = answer.getAttr();
  auto what = command.getDo();
  InodeId ino(attr.getIno()), directory(answer.getParent().getIno());
  makeRoom();
  if (attr.getNlink() != 0) keepAttributes(attr);
  if (directory) keepAttributes(answer.getParent());
  if (what.isCreate()) {
    keepMade(command, attr, attr.getKind() == schema::Kind::DIRECTORY);
    keepName(directory, textOf(what.getCreate().getName()), ino);
  } else if (what.isLink()) {
    keepName(directory, textOf(what.getLink().getName()), ino);
  } else if (what.isUnlink()) {
    keepName(directory, textOf(what.getUnlink().getName()), InodeId());
  } else if (what.isRename()) {
    if (source != nullptr) keepAttributes(*source);
    keepName(InodeId(what.getRename().getFromParent()), textOf(what.getRename().getFromName()),
             InodeId());
    keepName(directory, textOf(what.getRename().getToName()), ino);
  }
}

// --- forgetting ---

void MetadataCache::forget(const Touched& what) {
  forgetInode(what.ino.value);
  if (what.name.empty()) return;
  auto found = directories_.find(what.ino.value);
  if (found == directories_.end()) return;
  update(found->second, [&](auto& entries) { entries.invalidateName(what.name); });
}

void MetadataCache::forgetAllButXattrs(const Touched& what) {
  // The name server goes on tracking the inode for this client, so another's change still invalidates them (M9).
  kj::Own<CachedXattrs> kept;
  if (auto found = inodes_.find(what.ino.value); found != inodes_.end()) {
    auto& known = found->second;
    if (known.xattrs.get() != nullptr) {
      kept = kj::mv(known.xattrs);
    } else if (!what.name.empty() && known.attributes.get() != nullptr &&
               !known.attributes->getXattrs()) {
      // Others on this mount search the directory meanwhile.
      kept = kj::heap<CachedXattrs>();
      kept->putNames({});
      xattrBytes_ += kept->bytes();
    }
  }
  forget(what);
  if (kept.get() != nullptr) addInode(what.ino.value).xattrs = kj::mv(kept);
}

void MetadataCache::forgetRows(Inode& inode) {
  if (!inode.rows.empty()) rowGroups_ -= inode.rows.size() - 1;
  inode.rows.clear();
  inode.hasAllRows = false;
}

void MetadataCache::evictInode(uint64_t ino) {
  auto found = inodes_.find(ino);
  if (found == inodes_.end()) return;
  forgetRows(found->second);
  if (found->second.xattrs.get() != nullptr) xattrBytes_ -= found->second.xattrs->bytes();
  inodes_.erase(found);
}

void MetadataCache::evictAttributes(InodeId ino) {
  if (auto found = inodes_.find(ino.value); found != inodes_.end()) {
    found->second.attributes = nullptr;
    found->second.attributesSince = 0;
  }
  KJ_IF_MAYBE(leases, leases_) leases->invalidateAttributes(ino);
}

void MetadataCache::forgetInode(uint64_t ino) {
  evictInode(ino);
  auto directory = directories_.find(ino);
  if (directory != directories_.end())
    update(directory->second, [](auto& entries) { entries.invalidateListing(); });
  kernel_.directoryTimeouts().end(InodeId(ino));
  KJ_IF_MAYBE(leases, leases_) leases->invalidateAttributes(InodeId(ino));
}

void MetadataCache::forgetNames(uint64_t ino) {
  auto directory = directories_.find(ino);
  if (directory == directories_.end()) return;
  names_ -= directory->second.entries.size() + 1;
  directories_.erase(directory);
}

void MetadataCache::invalidateAll() {
  ++snapshotGeneration_;
  inodes_.clear();
  directories_.clear();
  names_ = rowGroups_ = xattrBytes_ = 0;
  kernel_.invalidateAll();
}

void MetadataCache::dropInode(InodeId ino) {
  if (ino == kAllSnapshots) ++snapshotGeneration_;
  forgetInode(ino.value);
  forgetNames(ino.value);
  kernel_.invalidateForOthers(ino);
  kernel_.names().drop(ino);
}

bool MetadataCache::dropEntry(const Touched& what) {
  auto found = directories_.find(what.ino.value);
  if (found == directories_.end() || found->second.dropsLeft == 0) return false;
  --found->second.dropsLeft;
  forget(what);
  kernel_.invalidateForOthers(what.ino);
  kernel_.names().drop(what.ino);
  return true;
}

std::vector<InodeId> MetadataCache::invalidate(schema::Callback::DropParams::Reader what) {
  dropped_ = what.getCount();
  heard_ = kj::max(heard_, dropped_);
  for (auto ino : what.getInos()) dropInode(InodeId(ino));
  std::vector<InodeId> droppedWhole;
  for (auto entry : what.getEntries()) {
    InodeId directory(entry.getDirectory());
    if (dropEntry({directory, textOf(entry.getName())})) continue;
    dropInode(directory);
    droppedWhole.push_back(directory);
  }
  if (what.getInos().size() == 0 && what.getEntries().size() == 0) invalidateAll();
  return droppedWhole;
}

void MetadataCache::accessed(schema::Callback::AccessedParams::Reader what) {
  bool isOvertaken = what.getCount() < heard_;  // what is cached may be newer
  heard_ = kj::max(heard_, what.getCount());
  for (auto time : what.getTimes()) {
    InodeId ino(time.getIno());
    kernel_.directoryTimeouts().end(ino);
    kernel_.fileTimeouts().end(ino);
    auto known = peekAttributes(ino).orDefault({});
    if (isOvertaken || !known.hasCtime() ||
        fromWire(known.getCtime()) != fromWire(time.getCtime())) {
      evictAttributes(ino);
      continue;
    }
    capnp::MallocMessageBuilder message(64);
    message.setRoot(known);
    auto attr = message.getRoot<schema::Attr>();
    attr.setAtime(time.getAtime());
    inodes_.at(ino.value).attributes = capnp::clone(attr.asReader());
    KJ_IF_MAYBE(leases, leases_) leases->invalidateAttributes(ino);
  }
}

void MetadataCache::reset() {
  invalidateAll();
  untilMs_ = heard_ = dropped_ = 0;
}

void MetadataCache::renewed(uint64_t sentMs, uint64_t drop) {
  if (drop != dropped_) return;  // one is on its way
  auto off = kMemoryMs * kDriftPerMille / 1000 + kLeaseMarginMs;
  untilMs_ = kj::max(untilMs_, sentMs + kMemoryMs - off);
  kernel_.renewed(untilMs_);
}

}  // namespace dfs
