#pragma once
// Files of this machine, read and written in order by threads, so that the loop goes on meanwhile.
//
// Thread: the loop's; the calls that block run on the pool's. Owner: one transfer; goes before the pool.

#include "common/async/task.h"
#include "common/async/waiting.h"
#include "common/async/worker_pool.h"
#include "common/posix/acl.h"
#include "tools/transfer/resolved_path.h"

#include <kj/array.h>
#include <kj/io.h>
#include <sys/stat.h>

#include <string>
#include <vector>

namespace dfs {

struct Chunk {
  uint64_t offset = 0;
  kj::Array<kj::byte> bytes;  // empty: the end, at `offset`
};

class LocalSource {
 public:
  LocalSource(WorkerPool& pool, const std::string& path);
  // "-": standard input. Throws not found, denied, ...: a command's failure.
  KJ_DISALLOW_COPY(LocalSource);

  Task<Chunk> next(const bool& stop);
  // In order; at most kWriteBytesMax, and none goes past a multiple of that. What a file has as holes is
  // left out. May be called again before it resolves. `stop`: set when no more is wanted, for a stream
  // may have nothing for long; then it is the end.
  void seek(uint64_t offset);  // REQUIRES: a file; a multiple of kWriteBytesMax
  Task<uint64_t> startOfLastData(uint64_t end, uint64_t bytes);
  // Of a file: where the last `bytes` before `end` begin if holes do not count. 0 if there are fewer.

  bool isFile() const { return S_ISREG(st_.st_mode); }
  const struct stat& info() const { return st_; }
  int fd() const { return file_; }
  bool changed() const;  // since it was opened: a file's contents may have
  bool hasGrown() const;
  const std::string& path() const { return path_; }

 private:
  WorkerPool& pool_;
  const std::string path_;
  kj::AutoCloseFd file_;  // of standard input a copy
  struct stat st_ {};
  uint64_t at_ = 0;
  bool atEnd_ = false;
  FifoLock turn_;
};

class LocalTarget {
  // Becomes `path` when it is whole. Until then it has another name in the same directory.
  // A file that it replaces keeps its rights (local_rights.h); where only writing in place can keep
  // them, it is copied into that file at the end.
 public:
  LocalTarget(WorkerPool& pool, const std::string& path, const std::string& temporary, bool resume,
              mode_t mode);
  // An empty temporary: a stream, which takes what comes; "-" is standard output. resume: goes on with what is there of that name. What is not finished stays.
  KJ_DISALLOW_COPY(LocalTarget);

  uint64_t size() const { return size_; }  // what was there already
  Task<void> write(uint64_t offset, kj::Array<kj::byte> bytes);
  // REQUIRES: in order. Blocks of zeros become holes in a file.
  Task<void> finish(uint64_t size, struct stat like, bool mode, bool times);
  // On the disk, then under its name; that one is so for good after saveNames(). mode, times: they become those of `like`.

 private:
  [[noreturn]] void fail(int reason) const;
  int giveName(const struct stat& like, bool mode, bool times) const;  // blocks; 0 or the errno

  WorkerPool& pool_;
  const std::string path_;
  std::optional<ResolvedPath> directory_;
  std::string final_, temporary_;  // in that directory; empty: a stream
  kj::AutoCloseFd file_;
  uint64_t size_ = 0;
};

Task<void> saveNames(WorkerPool& pool, std::string directory);
// What was made and renamed in it is there after a power cut too.

Acl accessListOf(const std::string& path);  // empty: it has none

uint32_t groupFor(const std::string& directory);
// To which group belongs what this user makes in it.

std::string directoryOf(const std::string& path);  // with its last "/"; may be empty

std::string baseName(const std::string& path);
// The last part of a path; "" of "/" and "..".

}  // namespace dfs
