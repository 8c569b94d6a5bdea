#include "nameserver/meta/snapshots/offsite_table.h"

#include "nameserver/meta/ancestors.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/snapshots/preimages.h"

#include <algorithm>
#include <set>

namespace dfs::meta {
namespace {

RecordBytes encodeMirror(const MirrorInfo& m) {
  Writer w;
  w.u64(m.id).text(m.source).u32(m.everySec).u32(m.keep).u64(m.bytesPerSec).time(m.since);
  w.u8(m.demoted).u8(m.updating).u64(m.snapshot).time(m.dataTime).time(m.triedAt);
  return w.text(m.error).text(m.checkpoint).u64(m.receiver.value).done();
}

MirrorInfo decodeMirror(InodeId directory, Bytes value) {
  Reader r(value);
  return r.endWith(MirrorInfo{.directory = directory,
                              .id = r.u64(),
                              .source = r.text(),
                              .everySec = r.u32(),
                              .keep = r.u32(),
                              .bytesPerSec = r.u64(),
                              .since = r.time(),
                              .demoted = r.u8() != 0,
                              .updating = r.u8() != 0,
                              .snapshot = r.u64(),
                              .dataTime = r.time(),
                              .triedAt = r.time(),
                              .error = r.text(),
                              .checkpoint = r.text(),
                              .receiver = SessionId(r.u64())});
}

Key<3> backupJobKey(const BackupJob& job) {
  return key(SnapshotKey::BACKUP_JOB, job.directory.value, checksum(bytesOf(job.name)));
}

std::optional<MirrorInfo> mirrorAbove(Store& store, InodeId directory, std::set<InodeId>& seen) {
  for (auto at : Ancestors(store, directory, Ancestors::Removed::STOP)) {
    if (!seen.insert(at).second) break;
    if (auto mirror = mirrorOn(store, at)) return mirror;
  }
  return std::nullopt;
}

}  // namespace

bool hasMirrors(Store& store) {
  return store.hasAny(Table::SNAPSHOT, key(SnapshotKey::MIRROR));
}

std::vector<MirrorInfo> allMirrors(Store& store) {
  std::vector<MirrorInfo> mirrors;
  auto prefix = key(SnapshotKey::MIRROR);
  for (auto at = store.from(Table::SNAPSHOT, prefix); hasPrefix(*at, prefix); at->next())
    mirrors.push_back(decodeMirror(InodeId(keyNumber(at->key(), 1)), at->value()));
  return mirrors;
}

std::optional<MirrorInfo> mirrorOn(Store& store, InodeId directory) {
  KJ_IF_MAYBE(value, store.get(Table::SNAPSHOT, key(SnapshotKey::MIRROR, directory.value))) {
    return decodeMirror(directory, *value);
  }
  return std::nullopt;
}

std::optional<MirrorInfo> mirrorOver(Store& store, InodeId ino) {
  if (!hasMirrors(store)) return std::nullopt;
  auto mirror = mirrorOn(store, ino);
  std::set<InodeId> seen;
  auto prefix = key(ino.value);
  auto link = store.from(Table::LINK, prefix);
  for (size_t i = 0; !mirror && i < kNamesFollowedMax && hasPrefix(*link, prefix); ++i) {
    mirror = mirrorAbove(store, InodeId(keyNumber(link->key(), 1)), seen);
    link->next();
  }
  return mirror;
}

void putMirror(Store& store, const MirrorInfo& mirror) {
  store.put(Table::SNAPSHOT, key(SnapshotKey::MIRROR, mirror.directory.value),
            encodeMirror(mirror));
}

void eraseMirror(Store& store, InodeId directory) {
  store.eraseIfThere(Table::SNAPSHOT, key(SnapshotKey::MIRROR, directory.value));
}

void forgetReceiver(Store& store, SessionId ended) {
  for (auto& mirror : allMirrors(store)) {
    if (mirror.receiver != ended) continue;
    mirror.receiver = {};
    putMirror(store, mirror);
  }
}

bool isSealedFor(Store& store, InodeId ino, SessionId session) {
  auto mirror = mirrorOver(store, ino);
  return mirror && (!session || mirror->receiver != session);
}

bool isClosedTo(Store& store, InodeId ino, SessionId session) {
  auto mirror = mirrorOver(store, ino);
  return mirror && mirror->updating && (!session || mirror->receiver != session);
}

bool isLastCopy(Store& store, uint64_t snapshot) {
  return std::ranges::any_of(allMirrors(store),
                             [snapshot](auto& mirror) { return mirror.snapshot == snapshot; });
}

std::vector<BackupJob> backupJobsOn(Store& store, InodeId directory) {
  std::vector<BackupJob> jobs;
  for (auto at = store.from(Table::SNAPSHOT, key(SnapshotKey::BACKUP_JOB, directory.value));
       hasPrefix(*at, key(SnapshotKey::BACKUP_JOB)); at->next()) {
    InodeId own(keyNumber(at->key(), 1));
    if (directory && own != directory) break;
    Reader r(at->value());
    jobs.push_back({own, r.text(), r.u32(), r.time(), r.time(), r.u32()});
    r.end();
  }
  return jobs;
}

bool hasBackupJob(Store& store, const BackupJob& job) {
  return store.has(Table::SNAPSHOT, backupJobKey(job));
}

void putBackupJob(Store& store, const BackupJob& job) {
  Writer w;
  w.text(job.name).u32(job.overdueSec).time(job.since).time(job.succeededAt).u32(job.exitCode);
  store.put(Table::SNAPSHOT, backupJobKey(job), w.done());
}

void eraseBackupJob(Store& store, const BackupJob& job) {
  store.eraseIfThere(Table::SNAPSHOT, backupJobKey(job));
}

}  // namespace dfs::meta
