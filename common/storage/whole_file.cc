#include "common/storage/whole_file.h"

#include "common/base/limits.h"

#include <vector>

namespace dfs {

Task<Errno> replaceFile(Disk& disk, std::string name, std::string draft, std::string contents) {
  auto file = co_await disk.open(draft.c_str(), OpenMode::CREATE);
  if (!file.ok()) co_return file.err();
  auto err = co_await (*file)->truncate(0);
  auto bytes = kj::arrayPtr(contents.data(), contents.size()).asBytes();
  if (err == Errno::OK) err = co_await (*file)->writeAndSync(0, bytes);
  if (err == Errno::OK) err = co_await disk.rename(draft.c_str(), name.c_str());
  auto slash = name.rfind('/');
  auto directory = name.substr(0, slash == std::string::npos ? 0 : slash);
  if (err == Errno::OK) err = co_await disk.syncDirectory(directory.c_str());
  co_return err;
}

Task<Errno> overwriteRecord(Disk& disk, std::string name, kj::ArrayPtr<const kj::byte> record) {
  std::vector<kj::byte> page(record.begin(), record.end());
  page.resize(kUnitBytes);
  auto file = co_await disk.open(name.c_str(), OpenMode::CREATE);
  if (!file.ok()) co_return file.err();
  co_return co_await (*file)->writeAndSync(0, kj::arrayPtr(page.data(), page.size()));
}

}  // namespace dfs
