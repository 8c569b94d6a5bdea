#include "nameserver/session/calls/listing_replies.h"

#include "common/base/limits.h"
#include "nameserver/session/calls/inline_contents.h"

#include <algorithm>
#include <set>

namespace dfs {
namespace {

constexpr ptrdiff_t kFilesPerDirectoryWatchMin = 4;

uint32_t pageSize(schema::Session::ReaddirParams::Reader params, uint32_t preferredMax) {
  auto max = std::min(params.getEntriesMax(), kDirEntriesPerAnswerMax);
  if (max == 0) max = kDirEntriesPerAnswerMax;
  return params.getAttrs() && !params.getAttrsOnlyAtEnd() ? std::min(max, preferredMax) : max;
}

}  // namespace

Errno ListingReplies::putPage(SessionId id, Rpc::ReaddirParams::Reader params,
                              Rpc::ReaddirResults::Builder to, uint32_t preferredMax) {
  InodeId ino(params.getIno());
  auto max = pageSize(params, preferredMax);
  auto directory = queries_.getattr(ino);
  auto entries = queries_.readdir(ino, params.getCookie(), max);
  if (!entries.ok() || !directory.ok()) return entries.err();
  to.setAtEnd(entries->size() < max);
  to.setParent(directory->parent.value);
  caches_.allowNames(id, ino, to.initKeep());
  bool attrs = params.getAttrs() && (to.getAtEnd() || !params.getAttrsOnlyAtEnd());
  Walks walks;
  putEntries(id, ino, *entries, attrs, params.getOwn(), walks, to);
  return Errno::OK;
}

Errno ListingReplies::putTrees(SessionId id, Rpc::ListTreesParams::Reader params,
                               Rpc::ListTreesResults::Builder to, uint32_t preferredMax) {
  if (params.getTrees().size() > std::min(params.getEntriesMax(), kDirEntriesPerAnswerMax))
    return Errno::INVAL;
  Walks walks;
  auto chosen = chooseTrees(id, params, preferredMax, walks);
  to.setNext(chosen.next.value);
  to.setNextEntries(chosen.nextEntries);
  auto listings = to.initListings(chosen.directories.size());
  for (unsigned i = 0; i < listings.size(); ++i)
    putWhole(id, chosen.directories[i], chosen.own, walks, listings[i]);
  return Errno::OK;
}

ListingReplies::Chosen ListingReplies::chooseTrees(SessionId id,
                                                   Rpc::ListTreesParams::Reader params,
                                                   uint32_t preferredMax, Walks& walks) {
  size_t room = std::min(params.getEntriesMax(), kDirEntriesPerAnswerMax);
  auto trees = params.getTrees();
  std::vector<Unlisted> stack;
  for (auto i = std::min<size_t>(trees.size(), room); i-- > 0;)
    stack.push_back({InodeId(trees[i].getIno()), trees[i].getLevels(), false});

  auto confinement = grants_.confinementOf(id);
  Chosen chosen{.own = params.getOwn() && (!confinement || confinement->mayWriteBehind())};
  std::set<InodeId> seen;
  auto unusedRoom = room - std::min<size_t>(room, preferredMax);
  while (!stack.empty() && room > unusedRoom && afford(walks, stack.back().ino)) {
    auto next = stack.back();
    stack.pop_back();
    if (!seen.insert(next.ino).second) continue;
    auto directory = readExpected(id, next.ino, kDirEntriesPerAnswerMax, confinement);
    if (directory.entries.size() >= room) {
      chosen.next = next.ino;
      chosen.nextEntries = directory.entries.size();
      break;
    }
    room -= directory.entries.size() + 1;
    directory.offers = next.mayBeOffered || (chosen.own && leases_.holder(next.ino) == id);
    if (next.levels > 0) pushSubdirectories(id, directory, next.levels - 1, stack);
    chosen.directories.push_back(kj::mv(directory));
  }
  return chosen;
}

std::vector<Touched> ListingReplies::toPreempt(SessionId id, Rpc::ReaddirParams::Reader params,
                                               uint32_t preferredMax) {
  InodeId ino(params.getIno());
  std::vector<Touched> cached;
  if (!params.getOwn() || !params.getAttrs() || leases_.holder(ino) != id) return cached;
  auto entries = queries_.readdir(ino, params.getCookie(), pageSize(params, preferredMax));
  if (entries.ok()) addCachedByOthers(id, *entries, cached);
  return cached;
}

std::vector<Touched> ListingReplies::toPreempt(SessionId id, Rpc::ListTreesParams::Reader params,
                                               uint32_t preferredMax) {
  std::vector<Touched> cached;
  Walks walks;
  for (auto& directory : chooseTrees(id, params, preferredMax, walks).directories) {
    if (directory.offers) addCachedByOthers(id, directory.entries, cached);
  }
  return cached;
}

void ListingReplies::addCachedByOthers(SessionId id, const std::vector<DirEntry>& entries,
                                       std::vector<Touched>& to) {
  for (const auto& entry : entries) {
    if (leases_.contention().mayPreempt(entry.ino, id) &&
        caches_.watches().watchedByOther(id, entry.ino))
      to.push_back({entry.ino, "", false});
  }
}

void ListingReplies::addParentIfSmall(SessionId id, Rpc::LookupParams::Reader params,
                                      Rpc::LookupResults::Builder to) {
  auto below = std::min(params.getListBelow(), kDirEntriesPerAnswerMax);
  if (below == 0) return;
  auto confinement = grants_.confinementOf(id);
  auto directory = readExpected(id, InodeId(params.getParent()), below, confinement);
  Walks walks;
  if (directory.parent && directory.entries.size() < below)
    putWhole(id, directory, false, walks, to.initListing());
}

bool ListingReplies::afford(Walks& walks, InodeId directory) {
  if (walks.budget.isSpent()) return false;
  auto store = queries_.store();
  walks.budget.spend(store, directory);
  return true;
}

ListingReplies::Directory ListingReplies::readExpected(SessionId id, InodeId ino,
                                                       uint32_t entriesMax,
                                                       std::optional<Confinement>& confinement) {
  bool isBusy = leases_.holder(ino) != id &&
                (leases_.heldByOther(ino, id) || leases_.contention().isContended(ino, id));
  if (isBusy || (confinement && confinement->list(ino) != Errno::OK)) return {ino};
  auto attr = queries_.getattr(ino);
  if (!attr.ok() || queries_.isClosedTo(ino, id)) return {ino};
  auto entries = queries_.readdir(ino, 0, entriesMax);
  if (!entries.ok()) return {ino};
  Directory directory{ino, attr->parent, kj::mv(*entries)};
  // One that has filled entriesMax keeps its count, which shows that it may have more.
  if (confinement && directory.entries.size() < entriesMax) {
    auto& tree = confinement->tree();
    if (ino == tree.top()) directory.parent = ino;
    std::erase_if(directory.entries, [&tree, ino](const DirEntry& entry) {
      return tree.hides(ino, meta::bytesOf(entry.name));
    });
  }
  return directory;
}

void ListingReplies::pushSubdirectories(SessionId id, const Directory& directory, uint32_t levels,
                                        std::vector<Unlisted>& stack) {
  bool offers = directory.offers;
  for (auto i = directory.entries.size(); i-- > 0;) {
    const auto& entry = directory.entries[i];
    if (entry.kind != schema::Kind::DIRECTORY) continue;
    // The client may have the listing of one that it knows already, and otherwise asks for it.
    bool isNew =
        !caches_.watches().watchedBy(id, entry.ino) || (offers && leases_.holder(entry.ino) != id);
    if (isNew) stack.push_back({entry.ino, levels, offers});
  }
}

void ListingReplies::putWhole(SessionId id, const Directory& directory, bool own, Walks& walks,
                              Rpc::ReaddirResults::Builder to) {
  to.setIno(directory.ino.value);
  if (!directory.parent) return;
  caches_.allowNames(id, directory.ino, to.initKeep());
  if (!to.getKeep().getName()) return;
  to.setAtEnd(true);
  to.setParent(directory.parent.value);
  putEntries(id, directory.ino, directory.entries, true, own, walks, to);
}

void ListingReplies::putEntries(SessionId id, InodeId directory,
                                const std::vector<DirEntry>& entries, bool attrs, bool offers,
                                Walks& walks, Rpc::ReaddirResults::Builder to) {
  offers = offers && leases_.holder(directory) == id;
  to.setView(queries_.viewVersion());
  auto isFile = [](const DirEntry& entry) { return entry.kind != schema::Kind::DIRECTORY; };
  if (attrs && std::ranges::count_if(entries, isFile) >= kFilesPerDirectoryWatchMin)
    caches_.watches().watchFilesOf(id, directory);
  auto list = to.initEntries(entries.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    const auto& entry = entries[i];
    auto reply = list[i];
    reply.setName(meta::bytesOf(entry.name));
    reply.setIno(entry.ino.value);
    reply.setKind(entry.kind);
    reply.setCookie(entry.cookie);
    if (!attrs || leases_.heldByOther(entry.ino, id)) continue;  // G10
    auto attr = queries_.getattr(entry.ino);
    if (!attr.ok()) continue;
    grants_.describeEntry(*attr, reply.initAttr(), walks.quotas, walks.policies);
    reply.setKeepAttr(caches_.allowAttributes(id, *attr, directory));
    if (reply.getKeepAttr()) addBlockMapIfSmall(queries_, *attr, reply);
    addTargetIfShort(queries_, *attr, reply);
    if (offers && afford(walks, directory))
      reply.setGrant(grants_.offer(id, *attr, reply.getAttr()));
  }
}

}  // namespace dfs
