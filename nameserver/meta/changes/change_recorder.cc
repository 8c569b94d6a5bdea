#include "nameserver/meta/changes/change_recorder.h"

#include "nameserver/meta/history/past.h"

namespace dfs::meta {
namespace {

constexpr uint64_t kUsPerMs = 1000;

Change::Subject subjectOf(const Inode& inode) {
  return {inode.ino, inode.kind, inode.nlink == 0};
}

template <typename Add> void forEachName(Store& store, Change change, const Inode& inode, Add add) {
  change.subject = subjectOf(inode);
  if (inode.ino == kRootInode) return add(change);
  auto link = store.from(Table::LINK, key(inode.ino.value, 0, 0));
  for (size_t count = 0; link->valid() && keyNumber(link->key(), 0) == inode.ino.value;
       link->next()) {
    if (++count > kNamesPerChangeMax)
      return add({.kind = Change::Kind::RESCAN, .subject = change.subject});
    InodeId directory(keyNumber(link->key(), 1));
    auto entry = store.read<Dirent>(Table::DIRENT, key(directory.value, keyNumber(link->key(), 2)));
    change.place = {directory, kj::mv(entry.name)};
    add(change);
    if (inode.nlink == 1 || inode.directory()) return;
  }
}

std::optional<Change> changeOf(schema::FileNote::Reader note) {
  Change change{.kind = Change::Kind::CLOSED, .ageUs = note.getAgeMs() * kUsPerMs};
  switch (note.getKind()) {
    case schema::FileNote::Kind::WRITTEN:
      change.kind = Change::Kind::WRITTEN;
      return change;
    case schema::FileNote::Kind::CLOSED:
      return change;
    case schema::FileNote::Kind::CLOSED_UNCHANGED:
      change.detail = Change::Detail::UNCHANGED;
      return change;
  }
  return std::nullopt;
}

}  // namespace

std::optional<DirectoryState> directoryStateOf(Store& store, InodeId directory) {
  auto inode = store.inode(directory).orDefault({});
  if (!inode.directory() || inode.nlink == 0) return std::nullopt;
  DirectoryState state{{}, {}, {inode.mode, inode.uid, inode.gid}, store.accessAcl(directory)};
  if (directory == kRootInode) return state;
  state.parent = inode.parent;
  if (auto place = placeOf(store, directory)) state.name = kj::mv(place->name);
  return state;
}

void ChangeRecorder::prepare(schema::Command::Reader command) {
  if (log_ == nullptr) return;
  for (auto note : command.getNotes()) {
    auto change = changeOf(note);
    auto file = store_->inode(InodeId(note.getIno())).orDefault({});
    if (change && file.kind == Kind::FILE)
      forEachName(*store_, *change, file, [this](const Change& one) { noted_.push_back(one); });
  }
}

void ChangeRecorder::addNotes() {
  for (auto& change : std::exchange(noted_, {})) log_->add(change, sender_);
}

void ChangeRecorder::succeeded() {
  if (!noted_.empty()) addNotes();
}

void ChangeRecorder::add(const Change& change) {
  if (log_ == nullptr) return;
  addNotes();
  log_->add(change, sender_);
}

void ChangeRecorder::addForNames(Change change, const Inode& inode) {
  if (log_ != nullptr)
    forEachName(*store_, kj::mv(change), inode, [this](const Change& one) { add(one); });
}

void ChangeRecorder::willChange(const Inode& inode) {
  if (log_ == nullptr || !inode.directory()) return;
  addNotes();  // they belong to the old state
  if (auto state = directoryStateOf(*store_, inode.ino))
    log_->keepFormer(inode.ino, kj::mv(*state));
}

void ChangeRecorder::created(const Inode& inode, InodeId directory, Bytes name, bool isLink) {
  add({.kind = Change::Kind::CREATED,
       .detail = isLink ? Change::Detail::EXISTING : Change::Detail::NONE,
       .subject = subjectOf(inode),
       .place = {directory, textOf(name)}});
}

void ChangeRecorder::removed(const Inode& inode, InodeId directory, Bytes name) {
  add({.kind = Change::Kind::REMOVED,
       .subject = subjectOf(inode),
       .place = {directory, textOf(name)}});
}

void ChangeRecorder::moved(schema::Rename::Reader rename, const Inode& inode, const Inode* other) {
  add({.kind = rename.getExchange() ? Change::Kind::EXCHANGED : Change::Kind::MOVED,
       .subject = subjectOf(inode),
       .other = other == nullptr ? Change::Subject() : subjectOf(*other),
       .place = {InodeId(rename.getToParent()), textOf(rename.getToName())},
       .from = {InodeId(rename.getFromParent()), textOf(rename.getFromName())}});
}

void ChangeRecorder::changed(const Inode& inode, Change::Detail detail) {
  addForNames({.kind = Change::Kind::CHANGED, .detail = detail}, inode);
}

void ChangeRecorder::written(const Inode& file) {
  addForNames({.kind = Change::Kind::WRITTEN}, file);
}

void ChangeRecorder::published(const Inode& file, schema::Publish::Reader publish) {
  if (log_ == nullptr || (publish.getIsNoted() && !publish.getClosed())) return;
  forEachName(*store_, {.kind = Change::Kind::WRITTEN, .ageUs = publish.getAgeMs() * kUsPerMs},
              file, [&](Change change) {
                bool isNamed = change.kind == Change::Kind::WRITTEN;
                if (!isNamed || !publish.getIsNoted()) add(change);
                change.kind = Change::Kind::CLOSED;
                if (isNamed && publish.getClosed()) add(change);
              });
}

}  // namespace dfs::meta
