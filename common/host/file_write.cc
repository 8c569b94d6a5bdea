#include "common/host/file_write.h"

#include "common/base/limits.h"

#include <errno.h>
#include <unistd.h>

#include <cstring>

namespace dfs {

bool allZero(kj::ArrayPtr<const kj::byte> bytes) {
  return bytes.size() == 0 ||
         (bytes[0] == 0 && memcmp(bytes.begin(), bytes.begin() + 1, bytes.size() - 1) == 0);
}

int writeAll(int fd, kj::ArrayPtr<const kj::byte> bytes, kj::Maybe<uint64_t> offset) {
  size_t done = 0;
  while (done < bytes.size()) {
    ssize_t n;
    KJ_IF_MAYBE(at, offset) {
      n = pwrite(fd, bytes.begin() + done, bytes.size() - done, static_cast<off_t>(*at + done));
    } else {
      n = ::write(fd, bytes.begin() + done, bytes.size() - done);
    }
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) return errno;
    done += static_cast<size_t>(n);
  }
  return 0;
}

int writeSparse(int fd, kj::ArrayPtr<const kj::byte> bytes, uint64_t offset) {
  size_t from = 0;
  for (size_t at = 0; at < bytes.size(); at += kUnitBytes) {
    auto end = kj::min(at + kUnitBytes, bytes.size());
    if (!allZero(bytes.slice(at, end))) continue;
    if (int reason = writeAll(fd, bytes.slice(from, at), offset + from)) return reason;
    from = end;
  }
  return writeAll(fd, bytes.slice(from, bytes.size()), offset + from);
}

}  // namespace dfs
