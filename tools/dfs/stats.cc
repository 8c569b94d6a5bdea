// dfs stats: what a mount is at, a line for each second.

#include "common/host/mounts.h"
#include "common/status/mount.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "tools/dfs/mount_statistics.h"
#include "tools/dfs/verb.h"

#include <unistd.h>

#include <iomanip>
#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr uint32_t kHeadEvery = 20;  // lines

struct Sums {
  double requests = 0, memory = 0, names = 0, stores = 0, read = 0, written = 0;
  std::optional<status::ClientCache> cache;

  explicit Sums(const status::Mount& all) {
    auto& client = all.client;
    if (all.requests.contains(status::kAllRequests))
      requests = all.requests.at(status::kAllRequests);
    memory = client.metadata.fromMemory;
    names = client.metadata.calls;
    stores = client.stores.calls;
    read = client.stores.bytesRead;
    written = client.stores.bytesWritten;
    cache = client.cache;
  }
};

void print(const Sums& now, const Sums& before, const std::string& waits) {
  std::cout << std::fixed << std::setprecision(0);
  for (auto count : {now.requests - before.requests, now.memory - before.memory,
                     now.names - before.names, now.stores - before.stores}) {
    std::cout << ' ' << std::setw(8) << count;
  }
  for (auto bytes : {now.read - before.read, now.written - before.written}) {
    std::cout << ' ' << std::setw(10) << sizeText(bytes);
  }
  if (now.cache && before.cache) {
    for (auto bytes : {now.cache->hitBytes - before.cache->hitBytes, now.cache->bytes})
      std::cout << ' ' << std::setw(10) << sizeText(static_cast<double>(bytes));
  }
  std::cout << (waits.empty() ? "" : "  ") << waits;
  if (now.cache && !now.cache->trouble.empty())
    std::cout << "  (disk cache: " << shown(now.cache->trouble) << ")";
  std::cout << std::endl;
}

int run(const std::string& path, uint64_t count, bool json) {
  // Endlessly, but for a reader who has gone.
  auto mount = dfsMountHolding(placeOf(path));
  auto point = KJ_ASSERT_NONNULL(mount).point;
  if (json) {
    for (uint64_t i = 0; std::cout && (count == 0 || i < count); ++i) {
      if (i > 0) sleep(1);
      std::cout << statisticsOf(point) << std::endl;
    }
    return kExitOk;
  }
  Sums before(status::parse<status::Mount>(statisticsOf(point)));
  for (uint64_t i = 0; std::cout && (count == 0 || i < count); ++i) {
    if (i % kHeadEvery == 0) {
      std::cout << " requests   cached metadata   stores       read    written"
                << (before.cache ? "  disk hits disk cache" : "") << "  waits for" << std::endl;
    }
    sleep(1);
    auto all = status::parse<status::Mount>(statisticsOf(point));
    Sums now(all);
    print(now, before,
          all.client.metadata.attached ? shown(all.client.waitsFor) : "the name server");
    before = now;
  }
  return kExitOk;
}

}  // namespace

void addStats(Tool& tool) {
  struct Wanted {
    std::string path;
    uint64_t count = 0;
    bool json = false;
  };
  auto wanted = std::make_shared<Wanted>();
  auto verb = tool.app.add_subcommand("stats", "Show a mount's I/O statistics every second");
  verb->add_option("path", wanted->path, "A path inside the mount")->required();
  verb->add_option("-n,--count", wanted->count, "Exit after this many lines")->type_name("N");
  verb->add_flag("--json", wanted->json,
                 "Print one JSON object per line, with totals since the mount started");
  verb->footer(
      "Columns: kernel requests, cache hits, calls to the name server and to stores, bytes read "
      "and written.\nWith -o cache=DIR also the bytes read from that cache, and its size.\n"
      "Example:\n"
      "  dfs stats /mnt/dfs");
  tool.setAction(verb, [wanted]() { return run(wanted->path, wanted->count, wanted->json); });
}

}  // namespace dfs
