#include "fuse-client/ops/kernel_calls.h"

namespace dfs {

Task<Outcome<uint32_t>> KernelCalls::write(FileHandle handle, uint64_t offset, uint64_t bytes,
                                           WriteHow how, Work<uint32_t> work) {
  auto* open = files_.findHandle(handle);
  if (open == nullptr || !files_.hasKernel() || how.fromWriteback) co_return co_await work();
  auto file = kj::addRef(*open->file);
  KernelFile::Write write{offset, bytes, how.append, !open->direct && !how.direct, open->direct};
  KernelFile::Call call(file->kernel(), file->answeredSize(), how.tid, write);
  if (write.leavesOldPages && file->mayBeMapped()) co_await call.writeBackOldPages();
  auto written = co_await work();
  if (!written.ok() || *written == 0) co_return kj::mv(written);
  auto pinned = call.pinnedRange();
  if (pinned.first < pinned.second) {
    auto data = co_await reader_.read(kj::addRef(*file), pinned.first,
                                      static_cast<uint32_t>(pinned.second - pinned.first));
    if (data.ok()) co_await call.repair(pinned.first, kj::mv(*data));
  }
  co_await call.wrote(*written);
  co_return kj::mv(written);
}

Task<Outcome<uint64_t>> KernelCalls::extend(FileHandle handle, uint64_t offset,
                                            Work<uint64_t> work) {
  auto* open = files_.findHandle(handle);
  if (open == nullptr || !files_.hasKernel()) co_return co_await work();
  auto file = kj::addRef(*open->file);
  KernelFile::Call call(file->kernel(), file->answeredSize(), 0);
  auto bytes = co_await work();
  if (bytes.ok() && *bytes > 0) co_await call.extendedTo(offset + *bytes);
  co_return kj::mv(bytes);
}

Task<Outcome<Attr>> KernelCalls::setAttributes(InodeId ino, int32_t tid, Work<Attr> work) {
  if (!files_.hasKernel() || inodes_.kind(ino) != schema::Kind::FILE) co_return co_await work();
  inodes_.callBegins(ino);
  auto file = files_.get(ino);
  KernelFile::Call call(file->kernel(), file->answeredSize(), tid);
  auto attr = co_await work();
  if (attr.ok()) co_await call.set(*attr);
  co_return kj::mv(attr);
}

}  // namespace dfs
