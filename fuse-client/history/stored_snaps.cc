#include "fuse-client/history/stored_snaps.h"

#include <sys/stat.h>

namespace dfs {

InodeId StoredSnaps::resolve(InodeId ino) const {
  if (!tree_.isPlaceholder(ino) || tree_.isSubstitute(ino)) return ino;
  auto alias = aliases_.find(tree_.origin(ino));
  return alias == aliases_.end() ? ino : alias->second.stored;
}

void StoredSnaps::remember(InodeId stored, InodeId parent) {
  constexpr size_t kParentsMax = 16'384;
  if (parents_.size() >= kParentsMax) parents_.erase(parents_.begin());
  parents_[stored] = parent;
}

void StoredSnaps::Alias::save(InodeId parent, schema::ClientState::StoredSnap::Builder to) const {
  to.setParent(parent.value);
  to.setPlaceholder(placeholder.value);
  to.setStored(stored.value);
}

bool StoredSnaps::addAlias(InodeId parent, Alias alias) {
  if (!aliases_.emplace(parent, alias).second) return false;
  recorder_.put<schema::ClientState::StoredSnap>(RecordKind::SNAP_ALIAS, parent.value,
                                                 [&](auto to) { alias.save(parent, to); });
  return true;
}

void StoredSnaps::release(InodeId placeholder) {
  auto alias = std::find_if(aliases_.begin(), aliases_.end(),
                            [&](auto& one) { return one.second.placeholder == placeholder; });
  if (alias == aliases_.end()) return;
  recorder_.erase(RecordKind::SNAP_ALIAS, alias->first.value);
  refs_.forget(alias->second.stored, 1);
  aliases_.erase(alias);
}

Task<Outcome<Attr>> StoredSnaps::lookup(InodeId parent, bool saved) {
  auto found = co_await lookups_.lookup(parent, name_, saved);
  if (found.err() == Errno::BUSY) co_return co_await tree_.snapOf(parent);  // a mirror's (E5)
  if (!found.ok() && found.err() != Errno::NO_ENT) co_return found.err();
  if (found.ok() && found->kind == schema::Kind::DIRECTORY) remember(found->ino, parent);
  if (auto alias = aliases_.find(parent); alias != aliases_.end()) {
    auto [placeholder, stored] = alias->second;
    if (found.ok() && found->ino == stored) {
      refs_.forget(stored, 1);
      tree_.countAgain(placeholder);
      found->ino = placeholder;
    } else {
      release(placeholder);
    }
  }
  if (found.ok()) co_return kj::mv(found);
  co_return co_await tree_.snapOf(parent);
}

Task<void> StoredSnaps::renamedTo(InodeId parent) {
  auto found = co_await lookups_.lookup(parent, name_, true);
  if (!found.ok()) co_return;
  if (found->kind == schema::Kind::DIRECTORY) remember(found->ino, parent);
  refs_.forget(found->ino, 1);
}

Task<Outcome<Attr>> StoredSnaps::lookupIn(InodeId stored, std::string name, bool saved) {
  auto parent = parents_.at(stored);
  auto found = co_await lookups_.lookup(stored, name, saved);
  if (!found.ok() && found.err() != Errno::NO_ENT && found.err() != Errno::BUSY)
    co_return kj::mv(found);
  if (found.ok()) {
    auto directory = co_await attributes_.stat(parent, 0);
    if (found->uid == 0 || !directory.ok() || found->uid == directory->uid) co_return kj::mv(found);
  }
  auto past = co_await historyAt(stored, name);
  if (!found.ok()) co_return kj::mv(past);
  if (!past.ok()) co_return kj::mv(found);
  refs_.forget(found->ino, 1);
  co_return kj::mv(past);
}

Task<Outcome<Attr>> StoredSnaps::historyAt(InodeId stored, std::string time) {
  auto parent = co_await parentOf(stored);
  if (!parent.ok()) co_return parent.err();
  co_return co_await tree_.directoryAt(*parent, time, stored);
}

Task<Errno> StoredSnaps::store(InodeId placeholder, Caller caller, Cause cause) {
  // With the mode and the owner that were shown: a program that found them right does not set them.
  if (tree_.isSubstitute(placeholder)) co_return Errno::ACCESS;
  auto parent = tree_.origin(placeholder);
  auto shown = co_await tree_.getattr(placeholder);
  if (!shown.ok()) co_return shown.err();
  // But a program that fills it may have asked for a private one, by a mkdir that never came here.
  bool isPrivate = cause == Cause::NEW_ENTRY && (shown->mode & (S_IWGRP | S_IWOTH)) == 0;
  auto mode = isPrivate ? shown->mode & ~(S_IRWXG | S_IRWXO) : shown->mode;
  auto made = co_await namespace_.mkdir(parent, name_, mode, caller);
  bool isNew = made.ok();
  if (made.err() == Errno::EXIST) made = co_await lookups_.lookup(parent, name_, false);
  if (!made.ok()) co_return made.err();
  bool usable = made->kind == schema::Kind::DIRECTORY && tree_.isPlaceholder(placeholder);
  if (!usable || !addAlias(parent, {placeholder, made->ino})) refs_.forget(made->ino, 1);
  if (!usable) co_return Errno::STALE;
  remember(made->ino, parent);
  if (!isNew || caller.uid != 0) co_return Errno::OK;
  SetAttr set;
  set.uid = set.gid = true;
  set.to = *shown;
  auto given = co_await setter_.setattr(made->ino, set, nullptr, caller);
  co_return given.err();
}

Task<Outcome<InodeId>> StoredSnaps::parentOf(InodeId stored) {
  if (!isStored(stored)) co_return Errno::NO_ENT;
  auto parent = parents_.at(stored);
  auto named = co_await lookups_.lookup(parent, name_, true);
  if (!named.ok()) co_return named.err() == Errno::STALE ? Errno::NO_ENT : named.err();
  refs_.forget(named->ino, 1);
  if (named->ino != stored) co_return Errno::NO_ENT;  // it was renamed
  co_return parent;
}

bool StoredSnaps::affectsListing(InodeId directory) const {
  return aliases_.contains(directory) || resolve(directory) != directory;
}

Task<Outcome<std::vector<Listing>>> StoredSnaps::readdir(InodeId directory, uint64_t cookie,
                                                         uint32_t entriesMax, bool attrs) {
  directory = resolve(directory);
  auto list = co_await directories_.read(directory, cookie, entriesMax, attrs);
  auto alias = aliases_.find(directory);
  if (!list.ok() || alias == aliases_.end()) co_return kj::mv(list);
  for (auto& entry : *list) {
    // Told of another inode under that name, the kernel would take the placeholder for deleted.
    if (entry.ino != alias->second.stored || entry.name != name_) continue;
    if (entry.attr != nullptr) refs_.forget(entry.ino, 1);
    entry.attr = nullptr;
    entry.ino = alias->second.placeholder;
  }
  co_return kj::mv(list);
}

void StoredSnaps::save(schema::ClientState::Builder to) const {
  fillList(to.initSnapAliases(aliases_.size()), aliases_,
           [](auto saved, auto& entry) { entry.second.save(entry.first, saved); });
  fillList(to.initStoredSnaps(parents_.size()), parents_, [](auto saved, auto& entry) {
    saved.setStored(entry.first.value);
    saved.setParent(entry.second.value);
  });
}

void StoredSnaps::restore(schema::ClientState::Reader from) {
  for (auto saved : from.getSnapAliases()) {
    addAlias(InodeId(saved.getParent()),
             {InodeId(saved.getPlaceholder()), InodeId(saved.getStored())});
  }
  for (auto saved : from.getStoredSnaps())
    parents_[InodeId(saved.getStored())] = InodeId(saved.getParent());
}

}  // namespace dfs
