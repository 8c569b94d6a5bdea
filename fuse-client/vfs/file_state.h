#pragma once
// What this mount knows of one file: the lease, what is written and not yet published, and who is at work on it.
//
// Thread: the loop's. Owner: Client::files_; coroutines keep references of their own.
// Invariants:
//   1. While the lease is held, `contents` is the truth about the file, unless it is `recovering`.
//   2. Nothing is dirty without the lease.
//   3. A recall is answered when no LeaseUse is left and nothing is dirty.

#include "common/base/outcome.h"
#include "fuse-client/remote/storage_client.h"
#include "fuse-client/vfs/contents.h"
#include "fuse-client/vfs/file_lease.h"
#include "fuse-client/vfs/inode_map.h"
#include "fuse-client/vfs/kernel_pages.h"
#include "fuse-client/vfs/kernel_size.h"
#include "fuse-client/vfs/known_xattrs.h"
#include "fuse-client/vfs/write_errors.h"

#include <kj/refcount.h>

#include <set>

namespace dfs {

struct File;

struct RowsAnswer : public kj::Refcounted {
  // Of one call; serves the reads that arrived before it was sent (C9).
  Errno err = Errno::OK;
  BlockMap map;
  DataVersion version;
  uint64_t view = 0;
};

struct RowsBatch : public kj::Refcounted {
  uint64_t first = 0;
  uint64_t end = 0;
  std::vector<kj::Own<kj::PromiseFulfiller<kj::Own<RowsAnswer>>>> waiters;
};

struct Growth : public kj::Refcounted {
  // What one call has made of a file; it can be undone if nobody else has changed the file since.
  uint64_t before = 0;    // the size
  uint64_t sequence = 0;  // of the lease; 0: it has not begun
  uint64_t changes = 0;   // File::changes with its own
  bool alone = true;

  void goesOn(File& file);
  // REQUIRES: a hold of file.ops, and the lease.
  bool mayBeUndone(const File& file) const;
};

struct DirectCall : public kj::Refcounted {
  // A program's write past the kernel's pages. Its WRITEs come beside each other.
  FileHandle handle = 0;
  int32_t tid = 0;
  uint32_t underWay = 0;
  bool failed = false;  // as the kernel was told of one of them
  kj::Own<Growth> growth = kj::refcounted<Growth>();
};

struct Together : public kj::Refcounted {
  // Small writes, each of which goes on where the one before it ends: one for the storage daemons.
  explicit Together(uint64_t from) : offset(from) {}
  const uint64_t offset;
  kj::Vector<kj::byte> data;
  kj::ForkedPromise<Outcome<uint32_t>> written = nullptr;  // how many bytes
};

struct File : public kj::Refcounted {
  File(InodeId id, KernelSide& kernel) : ino(id), pages(kj::refcounted<KernelPages>(kernel, id)) {}
  const InodeId ino;

  kj::Own<FileLease> lease = kj::refcounted<FileLease>();
  bool held() const { return lease->held(); }

  uint32_t blockBytes = 0;  // never changes; 0: not known yet

  // --- the contents, under the lease
  Contents contents;
  uint32_t mode = 0, uid = 0, gid = 0;
  void takeRights(schema::Attr::Reader from) {
    mode = from.getMode();
    uid = from.getUid();
    gid = from.getGid();
  }
  Attr attr;  // as it was told last; while the lease is held nobody else changes more of it than the time of access
  uint64_t attrSequence = 0;  // of the lease under which that was; 0: this mount has changed it since
  bool synced = false;  // by a program, at some time: it counts on what it does with the file's name next
  bool dirty() const { return contents.dirty(); }

  KnownXattrs xattrs;
  bool lacksXattrs() const { return held() && xattrs.none(); }
  bool lacksCapability() const { return held() && xattrs.noCapability(); }

  // --- work
  FifoLock ops;            // writes share it; truncation and appends are alone
  uint64_t changes = 0;    // of its contents by this mount: calls begun, each once
  void beginChange() {     // that is no write
    ++changes;
    pages->changed();
  }
  uint64_t publishes = 0;  // commands sent
  FifoLock publishing;     // one publish, or command that needs it published, at a time
  std::map<uint64_t, kj::Own<FifoLock>> blocks;
  kj::Own<Together> together;  // that has not gone yet
  kj::Own<DirectCall> direct;  // the last one
  kj::Own<RowsBatch> nextRows;
  uint64_t lastUsedMs = 0;
  uint64_t appends = 0;       // that have come
  uint32_t restsAwaited = 0;  // appends whose rest may be on its way (awaitRest)
  Signal appended;

  // --- open files
  std::set<uint64_t> handles;  // the descriptors that are open
  WriteErrors errors;
  uint32_t losses = 0;       // of data that was not yet synced

  // --- recovery of an ended session's writes (S8)
  bool recovering = false;   // calls on the file wait meanwhile
  uint64_t recoveryEra = 0;  // in which the last one began
  Signal recoveryEnded;
  kj::Promise<void> recovered() {
    if (!recovering) return kj::READY_NOW;
    return recoveryEnded.next().then(
        [self = kj::addRef(*this)]() mutable { return self->recovered(); });
  }
  bool nameless = false;    // as this mount knew: its writes are not worth a copy
  InodeMap::Name lastName;  // of a dirty file that the kernel has forgotten

  // --- what the kernel has of it
  kj::Own<KernelPages> pages;
  KernelSize told;
};

}  // namespace dfs
