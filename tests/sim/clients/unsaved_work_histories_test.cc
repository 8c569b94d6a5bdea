// What becomes of unsaved work that the cluster refuses (S8), and of a replay that no mount may send (D5).

#include "fuse-client/vfs/local_copies.h"
#include "fuse-client/vfs/offsite.h"
#include "tests/sim/restricted_history.h"

namespace dfs {
namespace {

struct CopiesOnSimDisk final : LocalCopies {
  explicit CopiesOnSimDisk(SimMachine& of) : machine(of), process(of.process("/recovered")) {}
  ~CopiesOnSimDisk() noexcept(false) override = default;
  KJ_DISALLOW_COPY(CopiesOnSimDisk);

  kj::Promise<Outcome<Made>> create(std::string name, uint32_t /*uid*/) override {
    paths.push_back("/recovered/" + name);
    return process->env.disk.open(name.c_str(), OpenMode::CREATE_NEW)
        .then([path = paths.back()](Outcome<kj::Own<DiskFile>>&& file) {
          return Outcome<Made>(Made{kj::mv(*file), path});
        });
  }
  std::vector<std::string> texts() {
    std::vector<std::string> all;
    all.reserve(paths.size());
    for (auto& path : paths) all.push_back(textOf(machine.disk.contents(path)));
    return all;
  }

  SimMachine& machine;
  kj::Own<SimProcess> process;
  std::vector<std::string> paths;
};

struct WithLocalCopies : Restricted {
  // Client 1 is restricted to /in, and has an unsynced append to the file f there.
  WithLocalCopies() {
    configureClient = [this](uint32_t i, VfsOptions& to) {
      if (i == 1) to.localCopies = &local;
    };
    auto file = put(in, "f", "old", 0666);
    restrict({.path = "/in"});
    pass(3'000);
    EXPECT_TRUE(get(vfs(1).lookup(in, "f")).ok());
    auto text = kj::heapArray<kj::byte>(asBytes(std::string(" new")));
    EXPECT_TRUE(get(vfs(1).write(handle(1, file, O_RDWR), 3, kj::mv(text), {}, nullptr)).ok());
  }
  ~WithLocalCopies() noexcept(false) { killClient(1); }
  KJ_DISALLOW_COPY(WithLocalCopies);

  CopiesOnSimDisk local{machineOf(clientName(1))};
};

TEST(UnsavedWork, S8WritesThatADemotedTreeRefusesAreKeptOnTheClientsDisk) {
  WithLocalCopies c;
  c.isolate(c.clientName(1));
  MirrorInfo mirror;
  mirror.directory = c.in;
  mirror.id = 1;
  mirror.everySec = 60;
  mirror.keep = 1;
  mirror.demoted = true;
  auto evicted = c.get(c.vfs(0).offsite().addMirror(mirror, {}));
  ASSERT_EQ(evicted.err(), Errno::OK);
  EXPECT_EQ(*evicted, std::vector{c.clientName(1) + ": /mnt"});
  c.unisolate(c.clientName(1));
  c.pass(20'000);
  EXPECT_EQ(c.local.texts(), std::vector<std::string>{"old new"});
}

TEST(UnsavedWork, S8ARevokedMachineKeepsItsWritesWhenItUnmounts) {
  WithLocalCopies c;
  ASSERT_EQ(c.revoke(c.clientName(1)).getErr(), Errno::OK);
  c.pass(20'000);
  EXPECT_ANY_THROW(c.done(60'000, c.vfs(1).detach()));
  EXPECT_EQ(c.local.texts(), std::vector{std::string(3, '\0') + " new"});
}

TEST(UnsavedWork, S8ASquashedMountGivesTheWriterACopyThatTheOwnerCannotGet) {
  for (uint32_t mode : {0666U, 0662U}) {
    Restricted c;
    auto closed = c.mkdir(kRootInode, "closed", 0755);
    auto file = c.put(closed, "f", "old", mode);
    auto own = c.mkdir(kRootInode, "recovered-1501", 0700);
    for (auto [ino, uid] : {std::pair(file, 1502U), std::pair(own, 1501U)}) {
      SetAttr set;
      set.uid = true;
      set.to.uid = uid;
      ASSERT_TRUE(c.get(c.vfs(0).setattr(ino, set, nullptr, {})).ok());
    }
    c.restrict({.rootSquash = true});
    ASSERT_TRUE(c.get(c.vfs(1).lookup(closed, "f")).ok());
    auto text = kj::heapArray<kj::byte>(asBytes(std::string(" new")));
    Caller writer{.uid = 1501, .gid = 1501};
    ASSERT_TRUE(
        c.get(c.vfs(1).write(c.handle(1, file, O_WRONLY), 3, kj::mv(text), {}, writer)).ok());
    c.isolate(c.clientName(1));
    ASSERT_EQ(c.write(0, c.handle(0, file, O_RDWR), "o"), Errno::OK);
    c.unisolate(c.clientName(1));
    c.pass(20'000);
    auto entries = *c.get(c.vfs(0).readdir(own, *c.get(c.vfs(0).opendir(own)), 0, 10, false));
    ASSERT_EQ(entries.size(), 3U);
    // She may not read what the file had before in the second round.
    auto older = mode == 0666 ? std::string("old") : std::string(3, '\0');
    EXPECT_EQ(c.contents(0, own, entries[2].name), older + " new");
    EXPECT_EQ(c.get(c.vfs(0).lookup(own, entries[2].name))->uid, 1501U);
  }
}

TEST(UnsavedWork, S8StoresIntoAMappingOutlastTheSession) {
  for (bool isChanged : {false, true}) {
    History c;
    c.save(0, "other");
    c.save(1, "mapped");
    auto handle = c.open(0, "mapped"), held = c.open(0, "other");
    auto ino = c.get(c.vfs(0).lookup(kRootInode, "mapped"))->ino;
    ASSERT_TRUE(
        c.get<Outcome<std::string>>(c.client(0).kernel->read(c.vfs(0), ino, handle, 0, 6)).ok());
    ASSERT_EQ(c.write(0, held, "o"), Errno::OK);
    c.isolate(c.clientName(0));
    auto page = kj::heapArray<kj::byte>(asBytes(std::string("MAPped")));
    auto writeBack = c.vfs(0).write(handle, 0, kj::mv(page), {.fromWriteback = true}, nullptr);
    EXPECT_EQ(c.read(1, c.open(1, "other")), "other");  // This ends the session.
    if (isChanged) ASSERT_EQ(c.write(1, c.open(1, "mapped"), "theirs"), Errno::OK);
    c.unisolate(c.clientName(0));
    EXPECT_TRUE(c.get(kj::mv(writeBack)).ok());
    EXPECT_EQ(c.get(c.vfs(0).fsync(ino, false, handle)), isChanged ? Errno::IO : Errno::OK);
    EXPECT_EQ(c.read(1, c.open(1, "mapped")), isChanged ? "theirs" : "MAPped");
    auto listing = *c.get(c.vfs(1).opendir(kRootInode));
    auto entries = *c.get(c.vfs(1).readdir(kRootInode, listing, 0, 10, false));
    std::erase_if(entries, [](auto& one) { return !one.name.starts_with("mapped.recovered-"); });
    ASSERT_EQ(entries.size(), isChanged ? 1U : 0U);
    if (isChanged) EXPECT_EQ(c.read(1, c.open(1, entries[0].name.c_str())), "MAPped");
  }
}

Errno takeName(Restricted& c, bool renames, bool isReplayed) {
  auto faulty = c.raw(1);
  auto request = faulty->applying([&](What what) {
    if (!renames) {
      what.initUnlink().setParent(c.in.value);
      return what.getUnlink().setName(asBytes("f"));
    }
    auto rename = what.initRename();
    rename.setFromParent(c.in.value);
    rename.setFromName(asBytes("f"));
    rename.setToParent(c.in.value);
    rename.setToName(asBytes("g"));
  });
  request.getCommand().getCredentials().setAcknowledged(isReplayed);
  auto answer = faulty->ask(request);
  return answer.getErr() != Errno::OK ? answer.getErr() : answer.getOutcome().getErr();
}

TEST(UnsavedWork, D5TheNameServerRefusesTheReplayOfARemovalOrRename) {
  for (bool isRestricted : {false, true}) {
    for (bool renames : {false, true}) {
      Restricted c;
      c.put(c.in, "f", "text", 0666);
      if (isRestricted) c.restrict({.path = "/in"});
      EXPECT_EQ(takeName(c, renames, true), Errno::CHANGED);
      EXPECT_EQ(c.contents(0, c.in, "f"), "text");
      EXPECT_EQ(takeName(c, renames, false), Errno::OK);
    }
  }
}

}  // namespace
}  // namespace dfs
