#pragma once
// Stores the disk cache's files on this machine, in DIR/dfs-cache-UID, which only that user may
// enter.
//
// Thread: the loop's. Each call is a job on this object's own threads, and opens and checks the
// directory anew. So nothing is kept open, and a disk that hangs blocks only those threads.
// Owner: Mount.

#include "fuse-client/vfs/cache_disk.h"

#include <memory>
#include <string>

namespace dfs {

class CacheDirectory final : public CacheDisk {
 public:
  using Trimmer = void (*)(const std::string& directory);
  explicit CacheDirectory(std::string parent, Trimmer startTrimmer = nullptr);
  // `parent` must be absolute. `startTrimmer` is called on a worker thread after each listing that
  // finds a segment.
  ~CacheDirectory() noexcept(false) override;  // Abandons the threads that hang.
  KJ_DISALLOW_COPY(CacheDirectory);

  kj::Promise<Listing> list() override;
  kj::Promise<void> create(std::string file) override;
  kj::Promise<void> remove(std::string file) override;
  kj::Promise<Errno> rename(std::string from, std::string to) override;
  kj::Promise<Errno> write(std::string file, std::vector<Write> writes) override;
  kj::Promise<std::vector<Contents>> read(std::vector<Read> reads) override;

  bool hangs() const;  // Returns whether some job has been unfinished for a second.

 private:
  struct Threads;
  template <typename Job> auto run(Job job);

  const std::string parent_;
  const Trimmer startTrimmer_;
  std::unique_ptr<Threads> threads_;
};

}  // namespace dfs
