#include "fuse-client/history/past_tree.h"

#include "common/base/checksum.h"
#include "common/posix/file_time.h"
#include "common/posix/touched.h"
#include "common/posix/xattr.h"
#include "common/text/time_text.h"
#include "fuse-client/history/snapshot_client.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

constexpr int64_t kFutureSec = 60;  // "now" by a clock that is a little ahead
constexpr uint64_t kSnapshotTimeoutMs = 1'000;

uint64_t stableNumber(schema::Kind kind, uint64_t origin, uint64_t snapshot) {
  // Not that of the file today, or cp(1) would refuse to copy one over the other.
  constexpr uint64_t kSnapshotNumbers = 32'749;  // a prime that fits below the sign bit
  if (kind == schema::Kind::DIRECTORY || origin == 0) return 0;
  return origin | (snapshot == 0 ? 1 : 2 + snapshot % kSnapshotNumbers) << kInodeBits;
}

}  // namespace

uint64_t PastTree::shownNumber(schema::Kind kind, uint64_t origin, uint64_t snapshot) const {
  return showsOrigins_ ? origin : stableNumber(kind, origin, snapshot);
}

Attr PastTree::shownAs(InodeId ino, schema::Attr::Reader told, uint64_t snapshot) const {
  auto attr = fromWire(told);
  attr.ino = ino;
  if (snapshot == 0) attr.nlink = 1;  // of a directory: not known
  attr.shownIno = shownNumber(attr.kind, told.getIno(), snapshot);
  return attr;
}

void PastTree::setRoot(InodeId root) {
  if (!isInSnapshot(root)) return;
  showsOrigins_ = true;
  auto& node = nodes_.at(root);
  node.attr.shownIno = node.origin.value;
  record(node);
}

std::optional<PastTree::Node> PastTree::nodeOf(InodeId ino) const {
  auto found = nodes_.find(ino);
  return found == nodes_.end() ? std::nullopt : std::optional(found->second);
}

std::pair<uint64_t, InodeId> PastTree::snapshotOf(InodeId ino) const {
  auto place = nodeOf(ino).value_or(Node()).place;
  return {place.snapshot, place.directory};
}

InodeId PastTree::origin(InodeId ino) const {
  auto node = nodeOf(ino);
  return node ? node->origin : ino;
}

uint64_t PastTree::timeoutMs(InodeId ino) const {
  return isGuarded(ino) ? 0 : nameTimeoutMs(ino);
}

uint64_t PastTree::nameTimeoutMs(InodeId directory) const {
  return nodeOf(directory).value_or(Node()).place.snapshot == 0 ? 0 : kSnapshotTimeoutMs;
}

bool PastTree::isGuarded(InodeId ino) const {
  // A snapshot has the old modes of all directories below the one where it is entered.
  auto node = has(ino) ? nodeOf(ino) : std::nullopt;
  if (!node || node->attr.kind != schema::Kind::DIRECTORY || node->place.at == kNoTime)
    return false;
  return node->place.snapshot == 0 || node->place.name.empty();
}

bool PastTree::isSubstitute(InodeId ino) const {
  return isPlaceholder(ino) && nodes_.at(ino).place.label.empty();
}

bool PastTree::isPlaceholder(InodeId ino) const {
  return has(ino) && nodeOf(ino).value_or(Node()).place.at == kNoTime;
}

InodeId PastTree::numberOf(const Place& place) const {
  auto text = std::to_string(place.parent.value) + "/" + std::to_string(place.at + place.snapshot) +
              "/" + place.label;
  for (auto hash = checksum(dataOf(text));; ++hash) {
    InodeId ino(firstAfter(kLeapsMax + 1, kInodeBits) + hash % firstAfter(1, kInodeBits));
    auto taken = nodes_.find(ino);
    if (taken == nodes_.end() || taken->second.place == place) return ino;
  }
}

Attr PastTree::count(const Place& place, schema::Attr::Reader told) {
  auto ino = numberOf(place);
  auto& node = nodes_[ino];
  node = {place, InodeId(told.getIno()), shownAs(ino, told, place.snapshot), node.lookups + 1};
  record(node);
  return node.attr;
}

void PastTree::forget(InodeId ino, uint64_t lookups) {
  auto found = nodes_.find(ino);
  if (found == nodes_.end()) return;
  found->second.lookups -= std::min(lookups, found->second.lookups);
  if (found->second.lookups > 0) return record(found->second);
  nodes_.erase(found);
  recorder_.erase(RecordKind::HISTORY_NODE, ino.value);
}

std::optional<Attr> PastTree::cachedAttr(InodeId ino) const {
  if (isCached(ino)) return nodes_.at(ino).attr;
  if (!isPlaceholder(ino)) return std::nullopt;
  KJ_IF_MAYBE(attr, known_.snapAttributes(origin(ino))) return shownAs(ino, *attr, 0);
  return std::nullopt;
}

bool PastTree::lacksXattrs(InodeId ino) const {
  auto attr = cachedAttr(ino);
  return attr && !attr->xattrs;
}

Task<PastTree::Answer> PastTree::ask(Place place, Wanted wanted) {
  auto askedIn = known_.generation();
  auto directory = place.directory;
  auto answer = co_await send(kj::mv(place), wanted);
  if (answer.ok() && answer->getSnapshot() != 0 && answer->getIsKept())
    known_.add(askedIn, answer->getSnapshot(), directory);
  co_return kj::mv(answer);
}

Task<PastTree::Answer> PastTree::send(Place place, Wanted wanted) {
  return askChecked<schema::Session::LookupAtResults>(
      metadata_, [place = kj::mv(place), wanted](schema::Session::Client& session) {
        auto request = session.lookupAtRequest();
        request.setDirectory(place.directory.value);
        request.setName(dataOf(place.name));
        request.setAt(place.at);
        request.setFirstRow(wanted.firstRow);
        request.setRowCount(wanted.rowCount);
        request.setXattrs(wanted.xattrs);
        request.setRoot(place.root.value);
        request.setSnapshot(place.snapshot);
        if (place.snapshot == kByLabel) request.setSnapshotName(dataOf(place.label));
        if (wanted.opener != nullptr) toWire(*wanted.opener, request.initOpener());
        return request;
      });
}

Task<PastTree::Answer> PastTree::askOf(InodeId ino, Wanted wanted) {
  auto node = nodeOf(ino);
  if (!node) co_return Errno::STALE;
  auto answer = co_await ask(node->place, wanted);
  if (answer.err() == Errno::NO_ENT) co_return Errno::STALE;
  co_return kj::mv(answer);
}

Task<Outcome<Attr>> PastTree::enter(Place place) {
  if (place.at == kNoTime && place.name.empty()) {
    KJ_IF_MAYBE(attr, known_.snapAttributes(place.directory)) co_return count(place, *attr);
  } else if (auto ino = numberOf(place); isCached(ino)) {
    countAgain(ino);
    co_return nodes_.at(ino).attr;
  }
  auto answer = co_await ask(place, {});
  if (!answer.ok()) co_return answer.err();
  place.snapshot = answer->getSnapshot();
  co_return count(place, answer->getAttr());
}

Task<Outcome<Attr>> PastTree::snapOf(InodeId directory) {
  return enter({directory, kSnapName, directory, "", kNoTime, directory});
}

Task<Outcome<Attr>> PastTree::substituteSnapOf(InodeId directory) {
  return enter({directory, "", directory, "", kNoTime, directory});
}

Task<Outcome<Attr>> PastTree::reach(const PastEntry& entry) {
  auto name = entry.path.substr(entry.path.rfind('/') + 1);
  auto last = entry.until == Time() ? nanosOf(entry.at) : nanosOf(entry.until) - 1;
  return enter({entry.directory, name, entry.directory, name, last, entry.root});
}

Task<Outcome<Attr>> PastTree::directoryAt(InodeId directory, std::string time, InodeId shownIn) {
  auto at = parseTime(time);
  if (has(directory) || (at && at->sec > metadata_.clock().wallTime().sec + kFutureSec))
    co_return Errno::NO_ENT;
  Place place{shownIn, kj::mv(time), directory, "", at ? nanosOf(*at) : 0, directory};
  if (!at) place.snapshot = kByLabel;
  co_return co_await enter(kj::mv(place));
}

Task<Outcome<Attr>> PastTree::topOf(const SnapshotInfo& snapshot) {
  auto top = snapshot.directory;
  return enter({top, snapshot.name, top, "", 0, top, snapshot.id});
}

Task<Outcome<Attr>> PastTree::lookupIn(uint64_t snapshot, InodeId directory, std::string name) {
  return enter({directory, name, directory, kj::mv(name), 0, directory, snapshot});
}

Task<Errno> PastTree::mayOpen(InodeId ino, Caller caller) {
  Wanted wanted{0, 0, false, &caller};
  auto answer = co_await askOf(ino, wanted);
  co_return answer.err();
}

Task<Errno> PastTree::mayAccess(InodeId directory, Access access, Caller caller) {
  if (caller.isFullRoot() || !isGuarded(directory)) co_return Errno::OK;
  auto place = placeIn(directory, nodes_.at(directory), access == Access::LIST ? "." : "");
  Wanted wanted{0, 0, false, &caller};
  auto answer = co_await ask(kj::mv(place), wanted);
  co_return answer.err() == Errno::NO_ENT ? Errno::OK : answer.err();
}

PastTree::Place PastTree::placeIn(InodeId parent, const Node& node, const std::string& name) const {
  return {parent, name, node.origin, name, node.place.at, node.place.root, node.place.snapshot};
}

Task<Outcome<Attr>> PastTree::lookup(InodeId parent, std::string name) {
  auto node = nodeOf(parent);
  if (!node || name == "..") co_return Errno::STALE;  // a file handle outlives no node
  if (name.empty()) co_return Errno::NO_ENT;
  auto place = name == "." ? node->place : placeIn(parent, *node, name);
  if (name != "." && place.at == kNoTime)
    co_return co_await directoryAt(node->origin, name, parent);
  co_return co_await enter(kj::mv(place));
}

Task<Outcome<Attr>> PastTree::getattr(InodeId ino) {
  if (auto attr = cachedAttr(ino)) co_return *attr;
  auto answer = co_await askOf(ino, {});
  if (!answer.ok()) co_return answer.err();
  co_return shownAs(ino, answer->getAttr(), answer->getSnapshot());
}

Task<Outcome<std::string>> PastTree::readlink(InodeId ino) {
  auto answer = co_await askOf(ino, {});
  if (!answer.ok()) co_return answer.err();
  if (answer->getAttr().getKind() != schema::Kind::SYMLINK) co_return Errno::INVAL;
  co_return textOf(answer->getTarget());
}

Task<Outcome<kj::Array<kj::byte>>> PastTree::getxattr(InodeId ino, std::string name) {
  // A placeholder has the rights of its directory, and nothing else of it.
  if ((isPlaceholder(ino) && name != kAccessAclName) || lacksXattrs(ino)) co_return Errno::NO_DATA;
  auto answer = co_await askOf(ino, {0, 0, true});
  if (!answer.ok()) co_return answer.err();
  for (auto one : answer->getXattrs()) {
    if (textOf(one.getName()) == name) co_return kj::heapArray<kj::byte>(one.getValue());
  }
  co_return Errno::NO_DATA;
}

Task<Outcome<std::vector<std::string>>> PastTree::listxattr(InodeId ino, bool trusted) {
  if (isPlaceholder(ino) || lacksXattrs(ino)) co_return std::vector<std::string>();
  auto answer = co_await askOf(ino, {0, 0, true});
  if (!answer.ok()) co_return answer.err();
  std::vector<std::string> all;
  for (auto one : answer->getXattrs()) {
    auto space = xattrSpace(textOf(one.getName()));
    if (space.ok() && (trusted || *space != XattrSpace::TRUSTED))
      all.push_back(textOf(one.getName()));
  }
  co_return kj::mv(all);
}

Task<Outcome<std::vector<Listing>>> PastTree::readdir(InodeId ino, uint64_t cookie,
                                                      uint32_t entriesMax, bool attrs) {
  auto node = nodeOf(ino);
  if (!node) co_return Errno::STALE;
  std::vector<Listing> list;
  for (; cookie < MetadataCache::kFirstCookie && list.size() < entriesMax; ++cookie) {
    auto named = cookie == 0 ? ino : node->place.parent;
    list.push_back({cookie == 0 ? "." : "..", named, schema::Kind::DIRECTORY, cookie + 1, nullptr,
                    nodeOf(named).value_or(Node()).attr.shownIno});
  }
  if (node->place.at == kNoTime) {
    auto err = co_await listSnapshots(ino, *node, cookie, entriesMax, list);
    if (err != Errno::OK) co_return err;
    co_return kj::mv(list);
  }
  auto dots = list.size();
  while (cookie != 0 && list.size() == dots && dots < entriesMax) {
    auto answer = co_await askChecked<schema::Session::ReaddirAtResults>(
        metadata_, [&](schema::Session::Client& session) {
          auto request = session.readdirAtRequest();
          request.setDirectory(node->origin.value);
          request.setAt(node->place.at);
          request.setRoot(node->place.root.value);
          request.setSnapshot(node->place.snapshot);
          request.setCookie(cookie);
          request.setEntriesMax(entriesMax - dots);
          return request;
        });
    // To readdir(3), NO_ENT is the end of a complete listing.
    if (!answer.ok()) co_return answer.err() == Errno::NO_ENT ? Errno::STALE : answer.err();
    for (auto entry : answer->getEntries()) {
      auto place = placeIn(ino, *node, textOf(entry.getName()));
      list.push_back({place.name, numberOf(place), entry.getKind(), entry.getCookie(), nullptr,
                      shownNumber(entry.getKind(), entry.getIno(), place.snapshot)});
      if (attrs && entry.hasAttr()) list.back().attr = count(place, entry.getAttr());
    }
    cookie = answer->getNext();
  }
  co_return kj::mv(list);
}

Listing PastTree::listingOf(const SnapshotInfo& snapshot, InodeId snap, InodeId directory) const {
  Place place{snap, snapshot.name, directory, "", 0, directory, snapshot.id};
  return {snapshot.name, numberOf(place), schema::Kind::DIRECTORY,
          MetadataCache::kFirstCookie + snapshot.id, nullptr};
}

Task<Errno> PastTree::listSnapshots(InodeId snap, Node node, uint64_t cookie, uint32_t entriesMax,
                                    std::vector<Listing>& list) {
  auto all = co_await askSnapshots(metadata_, node.origin, std::nullopt);
  if (!all.ok()) co_return all.err();
  for (auto& snapshot : *all) {
    auto entry = listingOf(snapshot, snap, node.origin);
    if (entry.cookie > cookie && list.size() < entriesMax) list.push_back(kj::mv(entry));
  }
  co_return Errno::OK;
}

Task<Outcome<PastTree::Rows>> PastTree::rows(InodeId ino, uint64_t offset, uint64_t bytes) {
  uint64_t blockBytes = nodeOf(ino).value_or(Node()).attr.blockBytes;
  if (blockBytes == 0) co_return Errno::INVAL;
  auto first = offset / blockBytes;
  auto wanted = static_cast<uint32_t>(std::min<uint64_t>(bytes / blockBytes + 2, UINT32_MAX));
  auto answer = co_await askOf(ino, {first, wanted, false});
  if (!answer.ok()) co_return answer.err();
  Rows found;
  found.map.reset(answer->getAttr().getSize(), blockBytes, true);
  auto told = answer->getRows();
  for (auto row : told)
    found.map.put(row.getIndex(),
                  {BlockId(row.getBlock()), row.getEnd(), true, HoleMap::decode(row.getHoles())});
  auto end =
      told.size() < kRowsPerAnswerMax ? first + wanted : told[told.size() - 1].getIndex() + 1;
  found.end = std::min(end * blockBytes, found.map.size());
  found.view = answer->getView();
  found.snapshot = answer->getSnapshot();
  if (answer->getIsKept() || found.snapshot != 0) found.kept = InodeId(answer->getAttr().getIno());
  co_return kj::mv(found);
}

Task<Outcome<kj::Maybe<uint64_t>>> PastTree::seek(Seeker& seeker, InodeId ino, uint64_t offset,
                                                  bool data) {
  for (;;) {
    auto found = co_await rows(ino, offset, kFileBytesMax);
    if (!found.ok()) co_return found.err();
    auto& map = found->map;
    if (offset >= map.size()) co_return kj::Maybe<uint64_t>();
    auto next = co_await seeker.seekUnits(map, offset, data, found->view);
    if (!next.ok() || next->orDefault(found->end) < found->end || found->end == map.size())
      co_return kj::mv(next);
    offset = found->end;
  }
}

void PastTree::save(const Node& node, schema::ClientState::HistoryNode::Builder to) {
  toWire(node.attr, to.initAttr());
  to.setShownIno(node.attr.shownIno);
  to.setOrigin(node.origin.value);
  to.setLookups(node.lookups);
  to.setParent(node.place.parent.value);
  to.setLabel(dataOf(node.place.label));
  to.setDirectory(node.place.directory.value);
  to.setName(dataOf(node.place.name));
  to.setAt(node.place.at);
  to.setRoot(node.place.root.value);
  to.setSnapshot(node.place.snapshot);
}

void PastTree::record(const Node& node) {
  recorder_.put<schema::ClientState::HistoryNode>(RecordKind::HISTORY_NODE, node.attr.ino.value,
                                                  [&](auto to) { save(node, to); });
}

void PastTree::save(schema::ClientState::Builder to) const {
  fillList(to.initHistoryNodes(nodes_.size()), nodes_,
           [](auto saved, auto& entry) { save(entry.second, saved); });
}

void PastTree::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getHistoryNodes()) {
    auto attr = fromWire(saved.getAttr());
    attr.shownIno = saved.getShownIno();
    showsOrigins_ |= attr.shownIno != 0 && attr.shownIno == saved.getOrigin();
    Place place{.parent = InodeId(saved.getParent()),
                .label = textOf(saved.getLabel()),
                .directory = InodeId(saved.getDirectory()),
                .name = textOf(saved.getName()),
                .at = saved.getAt(),
                .root = InodeId(saved.getRoot()),
                .snapshot = saved.getSnapshot()};
    nodes_[attr.ino] = {kj::mv(place), InodeId(saved.getOrigin()), attr, saved.getLookups()};
    record(nodes_[attr.ino]);
  }
}

}  // namespace dfs
