#include "nameserver/meta/snapshots/snapshot_diff.h"

#include "nameserver/meta/snapshots/changed_records.h"
#include "nameserver/meta/snapshots/snapshot_names.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr uint32_t kRecordsPerDiffPage = 4096;
constexpr size_t kEntriesPerDiffPage = 256;
constexpr size_t kBytesPerDiffPage = 256U << 10;  // of paths, names and link targets
constexpr size_t kXattrBytesPerRecord = 1024;     // what counts as much as one record

using DiffKind = schema::DiffPage::Entry::Kind;
using PagePart = schema::DiffQuery::Part;

struct PageCursor {
  uint64_t major = 0, minor = 0;
};

struct DescribedName {
  PlacedName name;
  PathTail path;
  Inode inode;
  bool hasXattrs = false;
};

struct Difference {
  DiffKind kind;
  std::optional<DescribedName> from = {}, to = {};
  bool renamed = false, first = false, contents = false, attributes = false;
  bool walkFrom = false, walkTo = false;
};

void writePath(const PathTail& path, schema::DiffPage::Path::Builder to) {
  to.setTail(bytesOf(path.tail));
  to.setAbove(path.above.value);
}

class DiffPageBuilder {
 public:
  DiffPageBuilder(Store& store, SnapshotNames& from, SnapshotNames& to,
                  schema::DiffQuery::Reader query)
      : store_(store), from_(from), to_(to), query_(query) {}

  void addChanges(PageCursor at);
  void addEntries(SnapshotNames& side, InodeId directory, uint64_t cookie);
  void addNames(InodeId ino, NamePlace from);
  void addBlocks(InodeId ino, uint64_t index);
  void write(schema::DiffPage::Builder page);

 private:
  class RowCandidates;

  bool endsBefore(PageCursor next);  // counts one record
  SnapshotNames& opposite(SnapshotNames& side) { return &side == &from_ ? to_ : from_; }
  DescribedName describe(SnapshotNames& side, InodeId ino, const PlacedName& name);
  void writeSide(const DescribedName& side, schema::DiffPage::Name::Builder to);

  uint64_t compareInode(ChangedRecords& changed, InodeId ino);
  bool attributesDiffer(const DescribedName& from, const DescribedName& to);
  bool contentsDiffer(ChangedRecords& changed, const Inode& from, const Inode& to);
  bool rowDiffers(const std::optional<Inode>& from, const Inode& to, uint64_t index);
  uint64_t firstChangedEntry(ChangedRecords& changed, InodeId directory);
  std::optional<Dirent> entryOnlyIn(SnapshotNames& side, NamePlace place);

  void addName(SnapshotNames& side, NamePlace place, const Dirent& entry);
  const std::vector<PlacedName>& namesOnlyIn(SnapshotNames& side, InodeId ino);
  std::optional<PlacedName> renamedWith(SnapshotNames& side, InodeId ino, NamePlace place);

  Store& store_;
  SnapshotNames &from_, &to_;
  const schema::DiffQuery::Reader query_;
  std::map<std::pair<bool, InodeId>, std::vector<PlacedName>> namesOnlyIn_;

  std::vector<Difference> entries_;
  std::vector<uint64_t> blocks_;
  std::optional<PageCursor> next_;
  size_t records_ = 0, bytes_ = 0;
};

class DiffPageBuilder::RowCandidates {
  // The indexes at which the rows of a file may differ, ascending.
 public:
  RowCandidates(DiffPageBuilder& page, ChangedRecords& changed, const std::optional<Inode>& from,
                const Inode& to)
      : store_(page.store_), changed_(changed), ino_(to.ino), allFrom_(from ? UINT64_MAX : 0) {
    if (!from || from->cuts == to.cuts) return;
    // A long truncation kills rows without touching them.
    for (auto* side : {&page.from_, &page.to_}) {
      for (auto& cut : side->tree().trim(ino_).cuts) allFrom_ = std::min(allFrom_, cut.from);
    }
  }

  uint64_t next(uint64_t index) {  // from there on; UINT64_MAX: none
    auto record = changed_.next({ino_, Table::ROW, index});
    bool isOwn = record && record->ino == ino_ && record->table == Table::ROW;
    auto preserved = isOwn ? record->second : UINT64_MAX;
    if (preserved <= allFrom_) return preserved;
    auto any = nextRecord(store_, {ino_, Table::ROW, std::max(index, allFrom_)});
    return any.value_or(UINT64_MAX);
  }

 private:
  Store& store_;
  ChangedRecords& changed_;
  const InodeId ino_;
  uint64_t allFrom_;
};

bool DiffPageBuilder::endsBefore(PageCursor next) {
  if (++records_ > kRecordsPerDiffPage || entries_.size() >= kEntriesPerDiffPage ||
      bytes_ >= kBytesPerDiffPage)
    next_ = next;
  return next_.has_value();
}

DescribedName DiffPageBuilder::describe(SnapshotNames& side, InodeId ino, const PlacedName& name) {
  DescribedName described{name, {}, side.tree().inode(ino).value(), side.tree().hasXattrs(ino)};
  if (name.place.directory) described.path = side.pathOf(name.place.directory);
  bytes_ += described.path.tail.size() + name.name.size() + described.inode.target.size();
  return described;
}

// --- inodes that both sides have ---

void DiffPageBuilder::addChanges(PageCursor at) {
  // The cursor is an inode, and 0 or the cookie from which its entries remain to be compared.
  if (query_.getFrom() == 0) {
    auto top = describe(to_, InodeId(query_.getDirectory()), {});
    return entries_.push_back({.kind = DiffKind::CHANGED, .to = kj::mv(top), .walkTo = true});
  }
  auto position = [&at]() {
    return RecordId{InodeId(at.major), at.minor == 0 ? Table::INODE : Table::DIRENT, at.minor};
  };
  ChangedRecords changed(store_, query_.getFrom(), query_.getTo(), position());
  while (auto record = changed.next(position())) {
    if (record->ino.value != at.major) at = {record->ino.value, 0};
    if (endsBefore(at)) return;
    if (at.minor == 0) {
      at.minor = compareInode(changed, record->ino);
    } else if (record->table == Table::DIRENT) {
      NamePlace place{record->ino, record->second};
      for (auto* side : {&from_, &to_}) {
        if (auto entry = entryOnlyIn(*side, place)) addName(*side, place, *entry);
      }
      at.minor = place.cookie + 1;
    } else {
      at.minor = 0;
    }
    if (at.minor == 0) at.major += 1;
  }
}

uint64_t DiffPageBuilder::compareInode(ChangedRecords& changed, InodeId ino) {
  // Returns the first cookie at which a directory's entries differ; 0: they do not.
  auto fromName = from_.firstName(ino);
  auto toName = fromName ? to_.firstName(ino) : std::nullopt;
  if (!toName) return 0;
  auto bytesBefore = bytes_;
  auto from = describe(from_, ino, *fromName), to = describe(to_, ino, *toName);
  Difference change{.kind = DiffKind::CHANGED, .attributes = attributesDiffer(from, to)};
  uint64_t cookie = 0;
  if (to.inode.kind == Kind::FILE) {
    change.contents = contentsDiffer(changed, from.inode, to.inode);
  } else if (from_.mayList(ino) && to_.mayList(ino)) {
    cookie = firstChangedEntry(changed, ino);
  } else if (from_.has(toName->place.directory, toName->name, ino)) {
    // Otherwise the walk follows the entry of its name.
    change.walkFrom = from_.mayList(ino);
    change.walkTo = to_.mayList(ino);
  }
  if (!change.attributes && !change.contents && cookie == 0) {
    bytes_ = bytesBefore;
    return 0;
  }
  change.from = kj::mv(from);
  change.to = kj::mv(to);
  entries_.push_back(kj::mv(change));
  return cookie;
}

bool DiffPageBuilder::attributesDiffer(const DescribedName& from, const DescribedName& to) {
  auto compared = [](const DescribedName& side) {
    return std::tie(side.inode.mode, side.inode.uid, side.inode.gid, side.inode.mtime,
                    side.hasXattrs);
  };
  if (compared(from) != compared(to)) return true;
  if (!to.hasXattrs) return false;
  auto xattrsIn = [this, ino = to.inode.ino](SnapshotNames& side) {
    std::map<std::string, std::string> values;
    for (auto& xattr : side.tree().xattrs(ino)) {
      records_ += 1 + xattr.value.size() / kXattrBytesPerRecord;
      values.emplace(kj::mv(xattr.name), kj::mv(xattr.value));
    }
    return values;
  };
  return xattrsIn(from_) != xattrsIn(to_);
}

bool DiffPageBuilder::contentsDiffer(ChangedRecords& changed, const Inode& from, const Inode& to) {
  // After so many equal rows it assumes a difference, to stay bounded.
  if (from.size != to.size) return true;
  RowCandidates candidates(*this, changed, from, to);
  uint32_t examined = 0;
  for (auto index = candidates.next(0); index < to.blockCount();
       index = candidates.next(index + 1)) {
    ++records_;
    if (++examined > kRecordsPerDiffPage || rowDiffers(from, to, index)) return true;
  }
  return false;
}

bool DiffPageBuilder::rowDiffers(const std::optional<Inode>& from, const Inode& to,
                                 uint64_t index) {
  auto dataOf = [index](SnapshotNames& side, const Inode& file) {
    auto rows = side.tree().rows(file, index, 1, 1);
    return rows.empty() ? std::pair(BlockId(), 0U) : std::pair(rows[0].row.block, rows[0].row.end);
  };
  return dataOf(from_, from.value_or(Inode())) != dataOf(to_, to);
}

uint64_t DiffPageBuilder::firstChangedEntry(ChangedRecords& changed, InodeId directory) {
  // Bounded as contentsDiffer().
  uint32_t examined = 0;
  for (auto record = changed.next({directory, Table::DIRENT});
       record && record->ino == directory && record->table == Table::DIRENT;
       record = changed.next({directory, Table::DIRENT, record->second + 1})) {
    NamePlace place{directory, record->second};
    ++records_;
    if (++examined > kRecordsPerDiffPage || entryOnlyIn(from_, place) || entryOnlyIn(to_, place))
      return place.cookie;
  }
  return 0;
}

// --- names that one side has ---

std::optional<Dirent> DiffPageBuilder::entryOnlyIn(SnapshotNames& side, NamePlace place) {
  auto entry = side.entry(place);
  if (entry && opposite(side).has(place.directory, entry->name, entry->ino)) entry.reset();
  return entry;
}

void DiffPageBuilder::addEntries(SnapshotNames& side, InodeId directory, uint64_t cookie) {
  while (auto next = nextRecord(store_, {directory, Table::DIRENT, cookie})) {
    if (endsBefore({*next})) return;
    if (auto entry = side.entry({directory, *next})) addName(side, {directory, *next}, *entry);
    cookie = *next + 1;
  }
}

void DiffPageBuilder::addName(SnapshotNames& side, NamePlace place, const Dirent& entry) {
  bool isAdded = &side == &to_;
  auto& other = opposite(side);
  auto own = describe(side, entry.ino, {place, entry.name});
  Difference change{.kind = isAdded ? DiffKind::ADDED : DiffKind::REMOVED};
  change.first = own.inode.directory() || own.inode.nlink == 1 ||
                 side.firstName(entry.ino).value().place == place;
  (isAdded ? change.walkTo : change.walkFrom) =
      own.inode.directory() && side.mayList(entry.ino) && !other.mayList(entry.ino);
  (isAdded ? change.to : change.from) = kj::mv(own);
  if (auto counterpart = other.firstName(entry.ino)) {
    auto pair = renamedWith(side, entry.ino, place);
    change.renamed = pair.has_value();
    (isAdded ? change.from : change.to) = describe(other, entry.ino, pair.value_or(*counterpart));
  }
  entries_.push_back(kj::mv(change));
}

const std::vector<PlacedName>& DiffPageBuilder::namesOnlyIn(SnapshotNames& side, InodeId ino) {
  // None of an inode with very many names.
  auto [known, isNew] = namesOnlyIn_.try_emplace({&side == &to_, ino});
  if (!isNew) return known->second;
  auto inode = side.tree().inode(ino).value();
  if (!inode.directory() && inode.nlink > kNamesFollowedMax) return known->second;
  for (auto name = side.firstName(ino); name;
       name = side.nextName(ino, {name->place.directory, name->place.cookie + 1})) {
    ++records_;
    if (!opposite(side).has(name->place.directory, name->name, ino)) known->second.push_back(*name);
  }
  return known->second;
}

std::optional<PlacedName> DiffPageBuilder::renamedWith(SnapshotNames& side, InodeId ino,
                                                       NamePlace place) {
  // The names that an inode has lost are paired in order with those that it has gained.
  auto& own = namesOnlyIn(side, ino);
  auto& others = namesOnlyIn(opposite(side), ino);
  for (size_t i = 0; i < std::min(own.size(), others.size()); ++i) {
    if (own[i].place == place) return others[i];
  }
  return std::nullopt;
}

// --- the details of a changed inode ---

void DiffPageBuilder::addNames(InodeId ino, NamePlace from) {
  if (!from_.firstName(ino)) return;
  while (auto name = to_.nextName(ino, from)) {
    auto place = name->place;
    if (endsBefore({place.directory.value, place.cookie})) return;
    if (from_.has(place.directory, name->name, ino) || renamedWith(to_, ino, place))
      entries_.push_back({.kind = DiffKind::CHANGED, .to = describe(to_, ino, *name)});
    from = {place.directory, place.cookie + 1};
  }
}

void DiffPageBuilder::addBlocks(InodeId ino, uint64_t index) {
  if (!to_.firstName(ino)) return;
  auto to = to_.tree().inode(ino).value();
  auto from = from_.firstName(ino) ? from_.tree().inode(ino) : std::nullopt;
  ChangedRecords changed(store_, from ? query_.getFrom() : query_.getTo(), query_.getTo(),
                         {ino, Table::ROW, index});
  RowCandidates candidates(*this, changed, from, to);
  for (index = candidates.next(index); index < to.blockCount();
       index = candidates.next(index + 1)) {
    if (endsBefore({index})) return;
    if (rowDiffers(from, to, index)) blocks_.push_back(index);
  }
}

// --- the answer ---

void DiffPageBuilder::writeSide(const DescribedName& side, schema::DiffPage::Name::Builder to) {
  auto attr = attrOf(store_, side.inode);
  attr.xattrs = side.hasXattrs;
  toWire(attr, to.initAttr());
  to.setDirectory(side.name.place.directory.value);
  writePath(side.path, to.initPath());
  to.setName(bytesOf(side.name.name));
  to.setTarget(bytesOf(side.inode.target));
}

void DiffPageBuilder::write(schema::DiffPage::Builder page) {
  auto list = page.initEntries(entries_.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& change = entries_[i];
    auto to = list[i];
    to.setKind(change.kind);
    if (change.from) writeSide(*change.from, to.initFrom());
    if (change.to) writeSide(*change.to, to.initTo());
    to.setRenamed(change.renamed);
    to.setFirst(change.first);
    to.setContents(change.contents);
    to.setAttributes(change.attributes);
    to.setWalkFrom(change.walkFrom);
    to.setWalkTo(change.walkTo);
  }
  page.setBlocks(kj::arrayPtr(blocks_.data(), blocks_.size()));
  if (!next_) return;
  page.initNext().setMajor(next_->major);
  page.getNext().setMinor(next_->minor);
}

Errno checkDiffSide(SnapshotQueries& snapshots, SnapshotNames& side, uint64_t id,
                    schema::DiffQuery::Reader query) {
  if (id == 0) return Errno::OK;
  InodeId top(query.getDirectory());
  if (auto found = snapshots.lookup(id, top, {}); !found.ok()) return found.err();
  bool mayEnter = snapshots.mayOpen(id, top, {}, rightsOf(query.getCredentials()), top);
  return mayEnter && side.mayList(top) ? Errno::OK : Errno::ACCESS;
}

}  // namespace

Errno diffSnapshots(Kv& kv, const std::optional<Restrictions>& restrictions,
                    schema::DiffQuery::Reader query, schema::DiffPage::Builder page) {
  if (query.getTo() == 0) return Errno::INVAL;
  Store store(kv);
  SnapshotQueries snapshots(kv, restrictions);
  InodeId top(query.getDirectory()), ino(query.getIno());
  auto user = rightsOf(query.getCredentials());
  auto* restricted = restrictions ? &snapshots : nullptr;
  SnapshotNames from(store, query.getFrom(), top, user, restricted);
  SnapshotNames to(store, query.getTo(), top, user, restricted);
  auto err = checkDiffSide(snapshots, from, query.getFrom(), query);
  if (err == Errno::OK) err = checkDiffSide(snapshots, to, query.getTo(), query);
  if (err != Errno::OK) return err;

  DiffPageBuilder builder(store, from, to, query);
  PageCursor cursor{query.getCursor().getMajor(), query.getCursor().getMinor()};
  auto part = query.getPart();
  auto& side = part == PagePart::ENTRIES_FROM || part == PagePart::PATH_FROM ? from : to;
  switch (part) {
    case PagePart::CHANGES:
      builder.addChanges(cursor);
      break;
    case PagePart::ENTRIES_FROM:
    case PagePart::ENTRIES_TO:
      if (!side.mayList(ino)) return Errno::ACCESS;
      builder.addEntries(side, ino, cursor.major);
      break;
    case PagePart::NAMES:
      builder.addNames(ino, {InodeId(cursor.major), cursor.minor});
      break;
    case PagePart::BLOCKS:
      if (restrictions || !user.has(Capability::DAC_READ_SEARCH)) return Errno::ACCESS;
      builder.addBlocks(ino, cursor.major);
      break;
    case PagePart::PATH_FROM:
    case PagePart::PATH_TO:
      if (!side.mayList(ino)) return Errno::ACCESS;
      writePath(side.pathOf(ino), page.initPath());
      break;
    default:
      return Errno::NOT_SUP;
  }
  builder.write(page);
  return Errno::OK;
}

}  // namespace dfs::meta
