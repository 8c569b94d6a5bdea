// dfs warm: fills a mount's disk cache with files.

#include "common/host/mounts.h"
#include "common/host/stopwatch.h"
#include "common/program/command_failure.h"
#include "common/status/mount.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "tools/dfs/mount_statistics.h"
#include "tools/dfs/verb.h"
#include "tools/transfer/cache_warmer.h"
#include "tools/transfer/progress.h"

#include <cstring>
#include <filesystem>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr uint32_t kDrawMs = 200;
constexpr uint32_t kWrittenMs = 30'000;
constexpr int kPassesMax = 5;

std::string size(uint64_t bytes) {
  return sizeText(static_cast<double>(bytes));
}

std::string mountOfAll(const std::vector<std::string>& paths) {
  std::string point;
  for (const auto& path : paths) {
    std::error_code error;
    auto target = std::filesystem::canonical(path, error);
    if (error) failOnPath(path, error.value());
    auto mount = dfsMountHolding(placeOf(target));
    if (!point.empty() && point != KJ_ASSERT_NONNULL(mount).point)
      failCommand(kExitUsage, "these paths are in different mounts; warm each by itself");
    point = KJ_ASSERT_NONNULL(mount).point;
  }
  return point;
}

status::ClientCache cacheOf(const std::string& point) {
  auto cache = status::parse<status::Mount>(statisticsOf(point)).client.cache;
  if (!cache) failCommand(kExitFailed, point + " has no disk cache; mount it with -o cache=DIR");
  return *cache;
}

void readWithProgress(CacheWarmer& warmer, bool isShown) {
  Stopwatch elapsed;
  warmer.start();
  for (bool isDone = false; !isDone;) {
    isDone = pollUntil(kDrawMs, [&warmer]() { return warmer.isDone(); });
    if (!isShown || warmer.bytes() == 0) continue;
    auto done = std::min(warmer.bytesDone(), warmer.bytes());
    auto line =
        progressLine(progressBar(done, warmer.bytes()), done, warmer.bytes(), done, elapsed.ms());
    std::cerr << '\r' << lastColumns(line, terminalColumns() - 1) << "\033[K"
              << (isDone ? "\n" : "") << std::flush;
  }
}

std::string shortfall(const status::ClientCache& before, const status::ClientCache& after) {
  // Of one pass. Whatever it has evicted may be a part of these files.
  if (!after.trouble.empty()) return after.trouble;
  if (after.skippedBytes > before.skippedBytes || after.queuedBytes > 0)
    return "its disk does not keep up";
  if (after.evictedBytes > before.evictedBytes && after.missBytes > before.missBytes)
    return "it holds only " + size(after.bytes) +
           ", with other data; empty the cache by removing its directory, raise cache_size (or "
           "mem, for many small files), or free space on its disk";
  return "";
}

int run(const std::vector<std::string>& paths, bool isQuiet) {
  auto point = mountOfAll(paths);
  const auto first = cacheOf(point);
  auto after = first;
  for (int pass = 1;; ++pass) {
    auto before = after;
    CacheWarmer warmer(paths);
    if (warmer.bytes() > before.bytesMax) {
      failCommand(kExitFailed, size(warmer.bytes()) + " do not fit into a cache of " +
                                   size(before.bytesMax) + "; raise cache_size, or name a part");
    }
    readWithProgress(warmer, !isQuiet && terminalColumns() > 0);
    pollUntil(kWrittenMs, [&]() { return (after = cacheOf(point)).queuedBytes == 0; });
    auto why = shortfall(before, after);
    // Another pass fetches only what is missing.
    if (!why.empty() && after.trouble.empty() && pass < kPassesMax) continue;
    for (const auto& [path, reason] : warmer.failures())
      std::cerr << "dfs: " << shown(path) << ": " << strerror(reason) << "\n";
    if (!why.empty()) std::cerr << "dfs: the cache lacks some of it: " << shown(why) << "\n";
    if (!why.empty() || !warmer.failures().empty()) return kExitPartial;
    if (!isQuiet) {
      std::cout << "cached " << size(warmer.bytes()) << " of " << warmer.files()
                << (warmer.files() == 1 ? " file" : " files") << "; fetched "
                << size(after.missBytes - first.missBytes) << "\n";
    }
    return kExitOk;
  }
}

}  // namespace

void addWarm(Tool& tool) {
  auto paths = std::make_shared<std::vector<std::string>>();
  auto isQuiet = std::make_shared<bool>(false);
  auto* verb = tool.app.add_subcommand("warm", "Fill a mount's disk cache with files or trees");
  verb->add_option("path", *paths, "Files or directories inside the mount")->required();
  verb->add_flag("-q,--quiet", *isQuiet, "Print only errors");
  verb->footer(
      "The mount needs -o cache=DIR. What is cached and unchanged is not fetched again.\n"
      "Example:\n"
      "  dfs warm /mnt/dfs/models/large");
  tool.setAction(verb, [paths, isQuiet]() { return run(*paths, *isQuiet); });
}

}  // namespace dfs
