// ?archive: a directory, or some of its entries, as one download.

#include "fuse-client/paths/snapshot_use.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/page/pager.h"
#include "tools/gateway/routes/archive_output.h"
#include "tools/gateway/routes/routes.h"
#include "tools/gateway/routes/usage.h"

#include <set>

namespace dfs::gateway {
namespace {

constexpr size_t kSelectionBytesMax = 1U << 20;
constexpr uint64_t kDefaultZipEntriesMax = 100'000;

std::set<std::string> namesInForm(std::string_view form) {
  auto names = formValues(form, "name");
  for (auto& digits : formValues(form, "hex")) names.push_back(hexDecoded(digits));
  if (names.size() > page::kEntriesPerPage) refuse(413, "select 1000 entries at most");
  return {names.begin(), names.end()};
}

Task<std::set<std::string>> selectedNames(Call& call) {
  if (call.request.method != "POST") co_return namesInForm(queryOf(call.request.url));
  auto form = co_await call.readBody(kSelectionBytesMax);
  auto names = namesInForm(form);
  if (names.empty()) refuse(400, "select at least one entry");
  co_return names;
}

Task<std::vector<TreeEntry>> findSelection(Call& call, HeldInode directory) {
  auto names = co_await selectedNames(call);
  std::vector<TreeEntry> entries;
  for (auto& name : names) {
    checkName(name);
    auto spot = co_await must(call.tree.spotIn(directory, name));
    if (!spot.inode || call.isInternal(*directory, name))
      refuse(404, "there is no such file or directory: " + name);
    entries.push_back({name, *spot.inode});
  }
  co_return entries;
}

Task<ArchiveFormat> chooseFormat(Call& call, std::vector<TreeEntry> trees) {
  auto& asked = call.target.query.at("archive");
  if (asked == "zip") co_return ArchiveFormat::ZIP;
  if (asked == "tar") co_return ArchiveFormat::TAR;
  if (!asked.empty()) refuse(400, "use ?archive=zip or ?archive=tar");
  uint64_t entries = 0;
  for (auto& tree : trees) {
    if (!tree.inode.isDirectory()) continue;
    // For an earlier state, the present one is the estimate.
    auto usage = co_await usageOf(call, call.told(*tree.inode).ino);
    if (usage) entries += usage->inodes.used;
  }
  co_return entries > kDefaultZipEntriesMax ? ArchiveFormat::TAR : ArchiveFormat::ZIP;
}

}  // namespace

Task<Response> getArchive(Call& call) {
  call.checkLoad();
  auto directory = co_await call.readableDirectory();
  TreeEntry top{call.target.names.empty() ? "files" : call.target.names.back(), directory};
  auto selection = co_await findSelection(call, directory);
  auto trees = selection.empty() ? std::vector{top} : selection;
  auto format = co_await chooseFormat(call, kj::mv(trees));
  bool isZip = format == ArchiveFormat::ZIP;
  auto use = kj::heap<SnapshotUse>(call.tree);
  co_await must(use->begin(directory));
  Response response(200, isZip ? "application/zip" : "application/x-tar");
  response.add("Content-Disposition", "attachment; filename*=UTF-8''" + page::escapeUrl(top.name) +
                                          (isZip ? ".zip" : ".tar"));
  response.stream =
      kj::heap<ArchiveOutput>(call, format, top, kj::mv(selection)).attach(kj::mv(use));
  co_return response;
}

}  // namespace dfs::gateway
