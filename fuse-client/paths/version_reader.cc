#include "fuse-client/paths/version_reader.h"

#include "common/base/limits.h"

#include <algorithm>

namespace dfs {
namespace {

bool wasOnlyAppendedTo(const Attr& before, const Attr& now) {
  return now.size > before.size && now.lastRewrite != 0 && now.lastRewrite == before.lastRewrite &&
         now.dataVersion.term == before.dataVersion.term;
}

}  // namespace

bool haveSameContents(const Attr& a, const Attr& b) {
  if (a.size != b.size || a.mtime != b.mtime) return false;
  if (!a.mtimeSet && !b.mtimeSet) return true;
  // The mtime may have been set back after a write, which moves both of these. Each also moves
  // without one: the ctime with a rename, the data version with a restart of the name server.
  return a.ctime == b.ctime || (a.dataVersion != DataVersion() && a.dataVersion == b.dataVersion);
}

Task<bool> haveSameBytes(OpenFile& a, OpenFile& b, uint64_t offset, uint64_t bytes) {
  for (auto end = offset + bytes; offset < end; offset += kReadBytesMax) {
    auto one = co_await a.read(offset, kReadBytesMax);
    auto other = co_await b.read(offset, kReadBytesMax);
    if (!one.ok() || !other.ok() || !std::ranges::equal(*one, *other)) co_return false;
    if (one->size() < kReadBytesMax) break;
  }
  co_return true;
}

std::string versionTag(const Attr& attr) {
  auto nanos = [](Time t) { return static_cast<uint64_t>(t.sec) * 1'000'000'000 + t.nsec; };
  auto tag =
      kj::str(kj::hex(attr.ino.value), '-', kj::hex(attr.size), '-', kj::hex(nanos(attr.mtime)));
  if (attr.mtimeSet) tag = kj::str(tag, '-', kj::hex(nanos(attr.ctime)));
  return tag.cStr();
}

Task<Errno> VersionReader::verify() {
  // Answered from the cache, which is invalidated before anybody may write (M1).
  auto now = co_await vfs_.getattr(verified_.ino);
  if (!now.ok()) co_return now.err();
  if (wasOnlyAppendedTo(verified_, *now)) co_return Errno::OK;
  if (!haveSameContents(verified_, *now)) co_return kFileChanged;
  verified_ = *now;
  co_return Errno::OK;
}

Task<Outcome<kj::Array<kj::byte>>> VersionReader::read(uint64_t offset, uint32_t bytes) {
  auto data = co_await file_.read(offset, bytes);
  if (!data.ok()) co_return data.err();
  if (data->size() < bytes) co_return kFileChanged;
  auto err = co_await verify();
  if (err != Errno::OK) co_return err;
  co_return kj::mv(data);
}

Task<Outcome<uint64_t>> VersionReader::copyTo(OpenFile& target, uint64_t offset) {
  auto bytes = co_await vfs_.copyRange(file_.handle(), offset, target.handle(), offset,
                                       size() - offset, nullptr);
  if (!bytes.ok()) co_return bytes.err();
  if (*bytes == 0) co_return kFileChanged;
  auto err = co_await verify();
  if (err != Errno::OK) co_return err;
  co_return *bytes;
}

Task<Errno> VersionReader::copyRange(uint64_t offset, uint64_t bytes, OpenFile& target,
                                     uint64_t targetOffset) {
  auto err = co_await copyBytes(vfs_, file_, offset, bytes, target, targetOffset);
  if (err == Errno::OK) err = co_await verify();
  co_return err;
}

Task<Errno> copyBytes(Vfs& vfs, OpenFile& source, uint64_t offset, uint64_t bytes, OpenFile& target,
                      uint64_t targetOffset) {
  for (uint64_t done = 0; done < bytes;) {
    auto copied = co_await vfs.copyRange(source.handle(), offset + done, target.handle(),
                                         targetOffset + done, bytes - done, nullptr);
    if (!copied.ok()) co_return copied.err();
    if (*copied == 0) co_return kFileChanged;
    done += *copied;
  }
  co_return Errno::OK;
}

}  // namespace dfs
