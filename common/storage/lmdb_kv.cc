#include "common/storage/lmdb_kv.h"

#include "common/async/worker_pool.h"
#include "common/storage/disk_shares.h"
#include "common/storage/fault_guard.h"
#include "common/storage/forwarding_kv.h"
#include "common/storage/lmdb_commits.h"

#include <errno.h>
#include <fcntl.h>
#include <kj/debug.h>
#include <kj/io.h>
#include <lmdb.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <cstring>
#include <filesystem>

namespace dfs {
namespace {

constexpr uint64_t kRoomShare = 16;  // at most so much of what is free is held
constexpr uint64_t kNoRoomBytes = 1u << 20;
// Further ones are made by the first write to them or to a later one, so that an older release can read the file until then.
constexpr uint8_t kTablesAtFirst = 32;

bool noRoom(int error) {
  return error == ENOSPC || error == EDQUOT;
}

void check(int rc, const char* what, kj::StringPtr directory) {
  if (rc == 0) return;
  if (noRoom(rc)) KJ_FAIL_REQUIRE("the disk is full: free some space", what, directory);
  KJ_FAIL_REQUIRE("a store on disk has failed", what, mdb_strerror(rc), directory);
}

MDB_val valueOf(const std::string& text) {
  return {text.size(), const_cast<char*>(text.data())};
}

kj::String nameOf(kj::StringPtr path) {
  // For sentences: a path through an open descriptor tells a person nothing.
  std::error_code ec;
  auto found = std::filesystem::weakly_canonical(path.cStr(), ec);
  return kj::str(ec ? path.cStr() : found.c_str());
}

struct Environment {
  MDB_env* env = nullptr;
  MDB_dbi tables[kKvTablesMax];
  uint8_t openTables = 0;  // the first ones

  Environment() = default;
  ~Environment() { mdb_env_close(env); }
  KJ_DISALLOW_COPY(Environment);
};

kj::String madeDirectory(kj::StringPtr path) {
  KJ_REQUIRE(mkdir(path.cStr(), 0700) == 0 || errno == EEXIST, "a store's directory cannot be made",
             nameOf(path), strerror(errno));
  return kj::str(path);
}

void syncNames(kj::StringPtr directory) {
  int fd;
  KJ_SYSCALL(fd = open(directory.cStr(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), directory);
  kj::AutoCloseFd own(fd);
  KJ_SYSCALL(fsync(own), directory);
}

class LmdbBacking final : public KvBacking {
  // LMDB only writes. Its lock file would be one more mapping, and written to: on a full disk that ends the process. Without it a
  // transaction uses the pages again that were free two commits before, whoever reads. So the snapshot that is read is the last one or
  // that before it when a commit begins: OverlayKv renews it in between (checked in commit()).
 public:
  LmdbBacking(kj::StringPtr path, bool readOnly)
      : path_(readOnly ? kj::str(path) : madeDirectory(path)),
        directory_(nameOf(path)),
        pages_(path, directory_, readOnly),
        writer_(1, "dfs-store") {
    if (!readOnly) prepareWriting();
    reader_ = lmdb::openNewest(pages_);
    committed_ = reader_->meta();
  }
  KJ_DISALLOW_COPY(LmdbBacking);

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override {
    lmdb::Cursor cursor(*reader_, table);
    if (!cursor.find(key)) return nullptr;
    return cursor.value();
  }

  kj::Own<KvCursor> from(uint8_t table, Bytes key) override {
    auto cursor = kj::heap<lmdb::Cursor>(*reader_, table);
    cursor->seek(key);
    return kj::mv(cursor);
  }

  kj::Promise<Errno> commit(const KvDelta& delta) override {
    KJ_ASSERT(reader_->meta().txn() + 1 >= committed_.txn(), "an old snapshot is still being read");
    // The writer is the only thread that begins and ends write transactions. No snapshot: NO_SPACE.
    using Made = std::optional<kj::Own<lmdb::Snapshot>>;
    return writer_
        .run([this, &delta, meta = committed_]() {
          lmdb::Snapshot newest(pages_, meta);
          lmdb::verifyBeforeCommit(newest, delta);
          if (!write(delta)) return Made();
          holdRoom();
          return Made(lmdb::openNewest(pages_));
        })
        .then([this](Made made) {
          if (!made) return Errno::NO_SPACE;
          next_ = kj::mv(*made);
          committed_ = next_->meta();
          return Errno::OK;
        });
  }

  void renew() override {
    if (next_.get() != nullptr) reader_ = kj::mv(next_);
  }

 private:
  MDB_env* env() { return environment_->env; }

  void prepareWriting() {
    if (pages_.fileBytes() == 0) {
      pages_.sums().forget();
    } else {
      auto found = lmdb::openNewest(pages_);
      if (found->tables() < kTablesAtFirst) lmdb::verifyBeforeCommit(*found, {});
    }
    openEnvironment();
    // LMDB syncs its file, but not the names that lead to it.
    syncNames(path_);
    syncNames(kj::str(path_, "/.."));
    holdRoom();
  }

  void openEnvironment() {
    environment_ = kj::heap<Environment>();
    check(mdb_env_create(&environment_->env), "opening", directory_);
    check(mdb_env_set_maxdbs(env(), kKvTablesMax), "opening", directory_);
    check(mdb_env_set_mapsize(env(), pages_.mapBytes()), "opening", directory_);
    mdb_env_set_assert(env(), [](MDB_env*, const char*) { abandonGuarded(); });
    check(mdb_env_open(env(), path_.cStr(), MDB_NOTLS | MDB_NORDAHEAD | MDB_NOLOCK, 0600),
          "opening", directory_);
    makeTables();
  }

  int openTablesBelow(MDB_txn* txn, uint8_t end) {
    // They stay open only if the transaction commits.
    int rc = 0;
    for (uint8_t t = environment_->openTables; t < end && rc == 0; ++t) {
      char name[8];
      std::snprintf(name, sizeof name, "t%02u", t);
      rc = mdb_dbi_open(txn, name, MDB_CREATE, &environment_->tables[t]);
    }
    return rc;
  }

  void makeTables() {
    MDB_txn* txn;
    check(mdb_txn_begin(env(), nullptr, 0, &txn), "opening", directory_);
    check(apply(txn, {}), "opening", directory_);
  }

  int apply(MDB_txn* txn, const KvDelta& delta) {
    auto end = std::max(environment_->openTables, kTablesAtFirst);
    for (auto t = end; t < kKvTablesMax; ++t) {
      if (!delta.tables[t].empty()) end = t + 1;
    }
    errno = 0;
    int rc = openTablesBelow(txn, end);
    for (uint8_t t = 0; t < end && rc == 0; ++t) {
      for (auto& [key, value] : delta.tables[t]) {
        auto k = valueOf(key);
        if (value) {
          auto v = valueOf(*value);
          rc = mdb_put(txn, environment_->tables[t], &k, &v, 0);
        } else {
          rc = mdb_del(txn, environment_->tables[t], &k, nullptr);
          if (rc == MDB_NOTFOUND) rc = 0;  // made and erased since the last commit
        }
        if (rc != 0) break;
      }
    }
    if (rc != 0) {
      mdb_txn_abort(txn);
      return rc;
    }
    rc = mdb_txn_commit(txn);
    if (rc == 0) environment_->openTables = end;
    return rc;
  }

  bool write(const KvDelta& delta) {
    // False: there is no room.
    MDB_txn* txn;
    int rc = mdb_txn_begin(env(), nullptr, 0, &txn);
    if (rc == MDB_PANIC && refused_) {
      // It could not write its meta page for want of room, and LMDB does not use it again.
      openEnvironment();
      rc = mdb_txn_begin(env(), nullptr, 0, &txn);
    }
    check(rc, "committing", directory_);
    // Evening out pages may lead LMDB to one that was not verified.
    if (!runGuarded([&]() { rc = apply(txn, delta); }) || rc == MDB_CORRUPTED ||
        rc == MDB_PAGE_NOTFOUND) {
      pages_.damaged("a commit has met a page that is malformed or cannot be read");
    }
    // Nothing that the last commit refers to was touched, and the next try writes all pages again. LMDB makes EIO of a write that
    // ended early, as most do that meet a full disk. That leaves errno alone; the disk may have room again by now.
    refused_ = noRoom(rc) || (rc == EIO && (errno != EIO || full()));
    if (!refused_) check(rc, "committing", directory_);
    return !refused_;
  }

  void holdRoom() {
    // Behind the last page in use, so that removals can be committed on a disk that others have filled (R5): pages are written
    // beside those they replace, which are free two commits later.
    uint64_t used = usedBytes();
    // What that leaves undone is the length of a file whose last pages nobody reads.
    if (pages_.fileBytes() < used) (void)ftruncate(file(), static_cast<off_t>(used));
    auto disk = space();
    uint64_t wanted = heldOf(disk.f_blocks * disk.f_frsize);
    if (used + wanted / 2 <= heldTo_) return;
    uint64_t room = kj::min(wanted, disk.f_bavail * disk.f_frsize / kRoomShare);
    // A file system that cannot do it, or has no room now, leaves commits to wait for room.
    if (room > 0 && hold(used, room)) heldTo_ = used + room;
  }

  bool hold(uint64_t from, uint64_t bytes) {
    return fallocate(file(), FALLOC_FL_KEEP_SIZE, static_cast<off_t>(from),
                     static_cast<off_t>(bytes)) == 0;
  }

  bool full() {
    // A quota shows only to who asks for space.
    auto disk = space();
    if (disk.f_bavail * disk.f_frsize < kNoRoomBytes) return true;
    return !hold(kj::max(heldTo_, usedBytes()), kNoRoomBytes) && noRoom(errno);
  }

  uint64_t usedBytes() {
    // Not by readMetas(), which refuses a file that a commit has left short and holdRoom() is about to lengthen.
    MDB_envinfo info{};
    MDB_stat stat{};
    bool readable = runGuarded([&]() {
      mdb_env_info(env(), &info);
      mdb_env_stat(env(), &stat);
    });
    if (!readable) pages_.damaged("its header cannot be read");
    return (info.me_last_pgno + 1) * stat.ms_psize;
  }

  int file() {
    int fd;
    check(mdb_env_get_fd(env(), &fd), "reading", directory_);
    return fd;
  }

  struct statvfs space() {
    struct statvfs space;
    KJ_SYSCALL(fstatvfs(file(), &space), directory_);
    return space;
  }

  const kj::String path_;
  const kj::String directory_;  // as people know it
  lmdb::File pages_;
  uint64_t heldTo_ = 0;   // the end of what is allocated of the file; the writer's once it runs
  bool refused_ = false;  // the last commit, for want of room; the writer's
  kj::Own<Environment> environment_;  // the writer's once it runs; null if read-only
  kj::Own<lmdb::Snapshot> reader_;
  kj::Own<lmdb::Snapshot> next_;  // for renew()
  lmdb::Meta committed_{};        // of the last transaction
  WorkerPool writer_;       // goes first: it may be at work in the environment
};

class NeverCommitted final : public ForwardingKv {
 public:
  using ForwardingKv::ForwardingKv;
  kj::Promise<Errno> commit() override { return Errno::OK; }
};

}  // namespace

kj::Own<Kv> readLmdbKv(kj::StringPtr directory) {
  return kj::heap<NeverCommitted>(newOverlayKv(kj::heap<LmdbBacking>(directory, true)));
}

kj::Promise<kj::Own<Kv>> openLmdbKv(kj::StringPtr directory) {
  // Blocks for some milliseconds, once, before anybody is served.
  return kj::evalNow([&]() { return newOverlayKv(kj::heap<LmdbBacking>(directory, false)); });
}

}  // namespace dfs
