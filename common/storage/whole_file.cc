#include "common/storage/whole_file.h"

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

}  // namespace dfs
