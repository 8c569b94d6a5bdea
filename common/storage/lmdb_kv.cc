#include "common/storage/lmdb_kv.h"

#include "common/async/worker_pool.h"
#include "common/storage/disk_shares.h"
#include "common/storage/forwarding_kv.h"
#include "common/storage/overlay_kv.h"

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
#include <memory>

namespace dfs {
namespace {

constexpr size_t kMapBytes = size_t(1)
                             << 40;  // address space, not disk: far more than a disk holds
constexpr size_t kMapBytesLeast = size_t(1) << 32;
constexpr uint64_t kRoomShare = 16;  // at most so much of what is free is held
constexpr uint64_t kNoRoomBytes = 1u << 20;
constexpr uint64_t kUnwrittenPagesMax = 16;
// At the end of a file: those that a commit has taken and given back are never written. Since commits lengthen the file to its
// last page there are none.

bool noRoom(int error) {
  return error == ENOSPC || error == EDQUOT;
}

void check(int rc, const char* what, kj::StringPtr directory) {
  if (rc == 0) return;
  if (noRoom(rc)) KJ_FAIL_REQUIRE("the disk is full: free some space", what, directory);
  KJ_FAIL_REQUIRE("a store on disk has failed", what, mdb_strerror(rc), directory);
}

MDB_val valueOf(Bytes bytes) {
  return {bytes.size(), const_cast<kj::byte*>(bytes.begin())};
}
MDB_val valueOf(const std::string& text) {
  return {text.size(), const_cast<char*>(text.data())};
}
Bytes bytesOf(const MDB_val& value) {
  return Bytes(static_cast<const kj::byte*>(value.mv_data), value.mv_size);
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

  Environment() = default;
  ~Environment() { mdb_env_close(env); }
  KJ_DISALLOW_COPY(Environment);
};

struct EndSnapshot {
  std::shared_ptr<Environment> of;
  void operator()(MDB_txn* txn) const { mdb_txn_abort(txn); }
};
using Snapshot = std::unique_ptr<MDB_txn, EndSnapshot>;

void syncNames(kj::StringPtr directory) {
  int fd;
  KJ_SYSCALL(fd = open(directory.cStr(), O_RDONLY | O_DIRECTORY | O_CLOEXEC), directory);
  kj::AutoCloseFd own(fd);
  KJ_SYSCALL(fsync(own), directory);
}

class LmdbBacking final : public KvBacking {
  // LMDB's lock file would be one more mapping, and written to: on a full disk that ends the process. Without it a transaction uses
  // the pages again that were free two commits before, whoever reads. So the snapshot that is read is the last one or that before
  // it when a commit begins: OverlayKv renews it in between (checked in commit()). Each snapshot is made by the writer, who alone
  // changes what it is made of, and keeps its environment. There is a second one for a while when the first could not write its
  // meta page for want of room: LMDB does not use it again.
 public:
  LmdbBacking(kj::StringPtr path, bool readOnly)
      : path_(kj::str(path)),
        directory_(nameOf(path)),
        access_(readOnly ? MDB_RDONLY : 0),
        writer_(1, "dfs-store") {
    KJ_REQUIRE(readOnly || mkdir(path.cStr(), 0700) == 0 || errno == EEXIST,
               "a store's directory cannot be made", directory_, strerror(errno));
    openEnvironment();
    reader_ = snapshot();
    committed_ = mdb_txn_id(reader_.get());
    if (readOnly) return;
    // LMDB syncs its file, but not the names that lead to it.
    syncNames(path);
    syncNames(kj::str(path, "/.."));
    holdRoom();
  }
  KJ_DISALLOW_COPY(LmdbBacking);

  kj::Maybe<Bytes> get(uint8_t table, Bytes key) override {
    auto k = valueOf(key);
    MDB_val value;
    int rc = mdb_get(reader_.get(), tableOf(reader_, table), &k, &value);
    if (rc == MDB_NOTFOUND) return nullptr;
    checkRead(rc);
    return bytesOf(value);
  }

  kj::Own<KvCursor> from(uint8_t table, Bytes key) override {
    return kj::heap<Cursor>(*this, table, key);
  }

  kj::Promise<Errno> commit(const KvDelta& delta) override {
    KJ_ASSERT(mdb_txn_id(reader_.get()) + 1 >= committed_, "an old snapshot is still being read");
    // The writer is the only thread that begins and ends write transactions. No snapshot: NO_SPACE.
    return writer_
        .run([this, &delta]() {
          if (!write(delta)) return Snapshot();
          holdRoom();
          return snapshot();
        })
        .then([this](Snapshot made) {
          if (made == nullptr) return Errno::NO_SPACE;
          next_ = kj::mv(made);
          committed_ = mdb_txn_id(next_.get());
          return Errno::OK;
        });
  }

  void renew() override {
    if (next_ != nullptr) reader_ = kj::mv(next_);
  }

 private:
  class Cursor final : public KvCursor {
   public:
    Cursor(LmdbBacking& store, uint8_t table, Bytes key) : store_(store) {
      check(mdb_cursor_open(store.reader_.get(), tableOf(store.reader_, table), &cursor_),
            "reading", store.directory_);
      key_ = valueOf(key);
      take(mdb_cursor_get(cursor_, &key_, &value_, key.size() == 0 ? MDB_FIRST : MDB_SET_RANGE));
    }
    ~Cursor() noexcept(false) { mdb_cursor_close(cursor_); }
    bool valid() override { return valid_; }
    Bytes key() override { return bytesOf(key_); }
    Bytes value() override { return bytesOf(value_); }
    void next() override { take(mdb_cursor_get(cursor_, &key_, &value_, MDB_NEXT)); }

   private:
    void take(int rc) {
      valid_ = rc == 0;
      if (rc != MDB_NOTFOUND) store_.checkRead(rc);
    }
    LmdbBacking& store_;
    MDB_cursor* cursor_;
    MDB_val key_{};
    MDB_val value_{};
    bool valid_ = false;
  };

  static MDB_dbi tableOf(const Snapshot& snapshot, uint8_t table) {
    return snapshot.get_deleter().of->tables[table];
  }
  MDB_env* env() { return environment_->env; }

  void checkRead(int rc) {
    if (rc != 0 && access_ == MDB_RDONLY) {
      // After one bad page LMDB refuses all others of that transaction. Nobody writes here, so the next one has the same pages.
      mdb_txn_reset(reader_.get());
      check(mdb_txn_renew(reader_.get()), "reading", directory_);
    }
    check(rc, "reading", directory_);
  }

  void openEnvironment() {
    // Less address space is left under some limits and sanitizers.
    for (size_t bytes = kMapBytes;; bytes /= 4) {
      environment_ = std::make_shared<Environment>();
      check(mdb_env_create(&environment_->env), "opening", directory_);
      check(mdb_env_set_maxdbs(env(), kKvTablesMax), "opening", directory_);
      check(mdb_env_set_mapsize(env(), bytes), "opening", directory_);
      int rc =
          mdb_env_open(env(), path_.cStr(), MDB_NOTLS | MDB_NORDAHEAD | MDB_NOLOCK | access_, 0600);
      if (rc == 0) break;
      if (rc != ENOMEM || bytes / 4 < kMapBytesLeast) check(rc, "opening", directory_);
    }
    // Before any page of it is touched: one that is not there would end the process.
    uint64_t has = fileBytes(), needs = usedBytes();
    KJ_REQUIRE(has + kUnwrittenPagesMax * pageBytes() >= needs,
               "a store's file is shorter than it was: it was cut, or copied in part, or its file "
               "system is damaged. Nothing was changed",
               kj::str(directory_, "/data.mdb"), has, needs);
    makeTables();
  }

  Snapshot snapshot() {
    MDB_txn* txn;
    check(mdb_txn_begin(env(), nullptr, MDB_RDONLY, &txn), "reading", directory_);
    return Snapshot(txn, EndSnapshot{environment_});
  }

  void makeTables() {
    MDB_txn* txn;
    check(mdb_txn_begin(env(), nullptr, access_, &txn), "opening", directory_);
    int rc = 0;
    for (uint8_t t = 0; t < kKvTablesMax && rc == 0; ++t) {
      char name[8];
      std::snprintf(name, sizeof name, "t%02u", t);
      rc = mdb_dbi_open(txn, name, MDB_CREATE, &environment_->tables[t]);
    }
    if (rc != 0) {
      mdb_txn_abort(txn);
      if (rc == EACCES) rc = MDB_CORRUPTED;  // a table is missing where none may be made
      check(rc, "opening", directory_);
    }
    check(mdb_txn_commit(txn), "opening", directory_);
  }

  bool write(const KvDelta& delta) {
    // False: there is no room.
    MDB_txn* txn;
    int rc = mdb_txn_begin(env(), nullptr, 0, &txn);
    if (rc == MDB_PANIC && refused_) {
      openEnvironment();
      rc = mdb_txn_begin(env(), nullptr, 0, &txn);
    }
    check(rc, "committing", directory_);
    errno = 0;
    for (uint8_t t = 0; t < kKvTablesMax && rc == 0; ++t) {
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
    if (rc == 0) {
      rc = mdb_txn_commit(txn);
    } else {
      mdb_txn_abort(txn);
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
    if (fileBytes() < used) (void)ftruncate(file(), static_cast<off_t>(used));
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

  uint64_t pageBytes() {
    MDB_stat stat;
    check(mdb_env_stat(env(), &stat), "reading", directory_);
    return stat.ms_psize;
  }

  uint64_t usedBytes() {
    MDB_envinfo info;
    check(mdb_env_info(env(), &info), "reading", directory_);
    return (uint64_t(info.me_last_pgno) + 1) * pageBytes();
  }

  uint64_t fileBytes() {
    struct stat status;
    KJ_SYSCALL(fstat(file(), &status), directory_);
    return static_cast<uint64_t>(status.st_size);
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
  const unsigned access_;
  uint64_t heldTo_ = 0;   // the end of what is allocated of the file; the writer's once it runs
  bool refused_ = false;  // the last commit, for want of room; the writer's
  std::shared_ptr<Environment> environment_;  // the writer's once it runs
  Snapshot reader_;
  Snapshot next_;           // for renew()
  uint64_t committed_ = 0;  // the number of the last transaction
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
