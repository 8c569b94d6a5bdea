// Many files in a cluster, made by a client without a mount: for what only shows at that size.
//
//   ninja -C build/release loader
//   build/release/tests/loader NAMESERVER DIRECTORY FILES FILES_PER_DIRECTORY [BYTES_EACH]
//
// DIRECTORY is made at the cluster's root; each file has BYTES_EACH bytes (0). Prints the rate once a second.

#include "common/async/waiting.h"
#include "tools/transfer/remote.h"

#include <fcntl.h>
#include <kj/debug.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <iostream>

namespace dfs {
namespace {

constexpr uint32_t kLanes = 64;

struct Load {
  Remote& remote;
  InodeId top;
  uint64_t files, each;
  uint32_t bytes;
  uint64_t next = 0, done = 0;
  InodeId directory;
  uint64_t made = 0;  // directories
  FifoLock making;
};

void check(Errno err, const char* what) {
  KJ_REQUIRE(err == Errno::OK, "the cluster refuses", what, nameOf(err));
}

template <typename T> T good(Outcome<T>&& outcome, const char* what) {
  check(outcome.err(), what);
  return kj::mv(*outcome);
}

Task<InodeId> directoryOf(Load& load, uint64_t file) {
  // Files go into them in order, so the last one is the right one but for a few.
  auto turn = co_await load.making.alone();
  if (file / load.each >= load.made) {
    auto name = "d" + std::to_string(load.made++);
    auto made = co_await load.remote.vfs().mkdir(load.top, name, 0755, load.remote.caller());
    auto last = load.directory;
    load.directory = good(kj::mv(made), "a directory").ino;
    if (last) load.remote.vfs().forget(last, 1);
  }
  co_return load.directory;
}

Task<void> lane(Load& load) {
  auto& vfs = load.remote.vfs();
  while (load.next < load.files) {
    auto number = load.next++;
    auto directory = co_await directoryOf(load, number);
    auto name = "f" + std::to_string(number);
    if (load.bytes == 0) {
      auto made = co_await vfs.mknod(directory, name, schema::Kind::FILE, 0644, 0, load.remote.caller());
      vfs.forget(good(kj::mv(made), "a file").ino, 1);
    } else {
      auto created = co_await vfs.create(directory, name, 0644, O_WRONLY | O_CREAT | O_EXCL, load.remote.caller());
      auto file = good(kj::mv(created), "a file");
      auto data = kj::heapArray<kj::byte>(load.bytes);
      for (size_t i = 0; i < data.size(); ++i) data[i] = static_cast<kj::byte>(number * 31 + i);
      good(co_await vfs.write(file.opened.handle, 0, kj::mv(data), {}, nullptr), "a write");
      check(co_await vfs.release(file.opened.handle), "a close");
      vfs.forget(file.attr.ino, 1);
    }
    ++load.done;
  }
}

Task<void> tell(Load& load) {
  for (uint64_t last = 0;; last = load.done) {
    co_await load.remote.env().clock.timer().afterDelay(1 * kj::SECONDS);
    std::printf("%llu files, %llu a second\n", static_cast<unsigned long long>(load.done),
                static_cast<unsigned long long>(load.done - last));
    std::fflush(stdout);
  }
}

Task<void> all(Load& load, std::string name) {
  auto root = good(co_await load.remote.vfs().getattr(kRootInode), "the root");
  load.top = good(co_await load.remote.vfs().mkdir(root.ino, name, 0755, load.remote.caller()), "the directory").ino;
  auto lanes = kj::heapArrayBuilder<kj::Promise<void>>(kLanes);
  for (uint32_t i = 0; i < kLanes; ++i) lanes.add(lane(load));
  kj::Promise<void> telling = tell(load);
  co_await kj::joinPromises(lanes.finish()).exclusiveJoin(kj::mv(telling));
}

}  // namespace
}  // namespace dfs

int main(int argc, char** argv) {
  if (argc < 5) {
    std::cerr << "usage: loader NAMESERVER DIRECTORY FILES FILES_PER_DIRECTORY [BYTES_EACH]\n";
    return 2;
  }
  dfs::Remote remote({argv[1]}, {}, "loader");
  dfs::Load load{remote, {}, strtoull(argv[3], nullptr, 10), strtoull(argv[4], nullptr, 10),
                 argc > 5 ? static_cast<uint32_t>(strtoul(argv[5], nullptr, 10)) : 0, 0, 0, {}, 0, {}};
  remote.run(dfs::all(load, argv[2]));
  return 0;
}
