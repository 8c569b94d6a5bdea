// spindle IMAGE FILE: shows IMAGE at FILE as a model of a hard disk, to be put under a loop device.
//
// One head, 180 MB/s. A seek takes 8 ms for a read and 4 ms for a write: writes wait in a cache of
// 16 MiB and leave it sorted. A shorter jump forward takes the time to pass over the gap. A flush
// empties the cache and takes 4 ms more. Reads are not reordered.
#define FUSE_USE_VERSION 31
#include <fcntl.h>
#include <fuse.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { kBytesPerUs = 180, kCacheBytes = 16 << 20, kCacheWrites = 128, kSleepUsMin = 2000 };
enum { kReadSeekUs = 8000, kWriteSeekUs = 4000, kFlushUs = 4000 };

static struct Extent {
  long at, bytes;
} cache[kCacheWrites];
static long cached, cachedBytes, head, owedUs;
static int image;

static void pay(void) {
  if (owedUs < kSleepUsMin) return;
  usleep(owedUs);
  owedUs = 0;
}

static void transfer(struct Extent e, long seekUs) {
  long gapUs = (e.at - head) / kBytesPerUs;
  owedUs += (e.at < head || gapUs > seekUs ? seekUs : gapUs) + e.bytes / kBytesPerUs;
  head = e.at + e.bytes;
}

static int byPlace(const void* a, const void* b) {
  long first = ((const struct Extent*)a)->at, second = ((const struct Extent*)b)->at;
  return (first > second) - (first < second);
}

static void emptyCache(void) {
  qsort(cache, cached, sizeof *cache, byPlace);
  for (int i = 0; i < cached; ++i) transfer(cache[i], kWriteSeekUs);
  cached = cachedBytes = 0;
}

static int onGetattr(const char* path, struct stat* status, struct fuse_file_info* file) {
  return fstat(image, status);
}

static int onOpen(const char* path, struct fuse_file_info* file) {
  file->direct_io = 1;
  return 0;
}

static int onRead(const char* path, char* into, size_t bytes, off_t at,
                  struct fuse_file_info* file) {
  transfer((struct Extent){at, bytes}, kReadSeekUs);
  pay();
  return pread(image, into, bytes, at);
}

static int onWrite(const char* path, const char* from, size_t bytes, off_t at,
                   struct fuse_file_info* file) {
  cache[cached++] = (struct Extent){at, bytes};
  cachedBytes += bytes;
  if (cachedBytes >= kCacheBytes || cached == kCacheWrites) emptyCache();
  pay();
  return pwrite(image, from, bytes, at);
}

static int onFsync(const char* path, int dataOnly, struct fuse_file_info* file) {
  if (cached != 0) owedUs += kFlushUs;
  emptyCache();
  pay();
  return 0;
}

int main(int argc, char** argv) {
  if (argc != 3 || (image = open(argv[1], O_RDWR)) < 0) {
    fputs("usage: spindle IMAGE FILE; both must exist\n", stderr);
    return 2;
  }
  struct fuse_operations operations = {
      .getattr = onGetattr, .open = onOpen, .read = onRead, .write = onWrite, .fsync = onFsync};
  char* arguments[] = {argv[0], "-f", "-s", argv[2]};
  return fuse_main(4, arguments, &operations, NULL);
}
