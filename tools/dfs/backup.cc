// dfs dump, load and rescue: a backup of the names, and the ways back.

#include "common/program/command_failure.h"
#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "fuse-client/paths/new_file.h"
#include "tools/admin/confirmation.h"
#include "tools/dfs/verb.h"
#include "tools/rescue/rescue.h"
#include "tools/transfer/local.h"

#include <unistd.h>

#include <filesystem>
#include <iostream>

namespace dfs {
namespace {

namespace fs = std::filesystem;

constexpr uint64_t kSettleMs = 15'000;

struct BackupRequest {
  std::string file, directory;
  std::vector<std::string> sources;
  bool toStores = false, yes = false, newKey = false;
};

void settle(ClusterClient& cluster) {
  // What mounts have written comes in too. A cluster in trouble needs its backup most, so not at any price.
  auto late = cluster.env().clock.sleep(kSettleMs).then([]() {
    std::cerr << "dfs: a mount cannot flush its writes; the backup will not include them\n";
  });
  cluster.admin()
      .settleRequest()
      .send()
      .ignoreResult()
      .exclusiveJoin(kj::mv(late))
      .wait(cluster.scope());
}

int dumpToStores(ClusterClient& cluster) {
  settle(cluster);
  // It takes as long as there are names, so it is waited for as long as the name server answers.
  auto made = cluster.admin().backUpRequest().send();
  while (!made.poll(cluster.scope())) {
    cluster.pause(kBeatMs);
    cluster.ask(cluster.admin().resolveRequest().send());
  }
  auto answer = made.wait(cluster.scope());
  if (answer.getErr() != Errno::OK) failCommand(kExitFailed, answer.getText());
  std::cout << shown(answer.getText().cStr()) << "\n";
  return kExitOk;
}

int dumpToFile(ClusterClient& cluster, const std::string& given) {
  bool stream = given == "-" || (fs::exists(given) && !fs::is_regular_file(given));
  auto path = stream ? fs::path(given) : fs::absolute(behindLinks(given));
  auto part = stream ? fs::path()
                     : path.parent_path() / partName(path.filename(), cluster.env().random.next());
  WorkerPool pool(1, "dfs-dump");
  LocalTarget target(pool, path, part, false, 0600);
  KJ_DEFER(unlink(part.c_str()));
  settle(cluster);
  auto dump = cluster.ask(cluster.admin().dumpRequest().send()).getDump();
  uint64_t bytes = 0;
  for (;;) {
    auto answer = cluster.ask(dump.nextRequest().send());
    auto piece = answer.getData();
    if (piece.size() == 0) break;
    target.write(bytes, kj::heapArray<kj::byte>(piece)).wait(cluster.scope());
    bytes += piece.size();
  }
  if (stream) return kExitOk;
  target.finish(bytes, {}, false, false).wait(cluster.scope());
  saveNames(pool, path.parent_path()).wait(cluster.scope());
  std::cout << "metadata written to " << shown(given) << " ("
            << sizeText(static_cast<double>(bytes)) << ")\n";
  return kExitOk;
}

int dump(const Where& where, const BackupRequest& asked) {
  if (asked.toStores != asked.file.empty())
    failCommand(kExitUsage, "give either a backup file or --to-stores");
  if (asked.file == "-" && isatty(STDOUT_FILENO) != 0)
    failCommand(kExitUsage, "refusing to write a backup to a terminal: name a file, or use a pipe");
  ClusterClient cluster(where);
  return asked.toStores ? dumpToStores(cluster) : dumpToFile(cluster, asked.file);
}

int load(const BackupRequest& asked) {
  auto above = fs::absolute(asked.directory + "/..").lexically_normal();
  if (fs::exists(above / "cluster.json")) {
    // The keys of a dev cluster are not this machine's.
    (void)kj::runCatchingExceptions([&]() { findNameservers({above, {}, ""}); });
  }
  auto code = loadBackup(asked.sources, asked.directory, {!asked.yes, asked.file, asked.newKey});
  if (!asked.yes) sayPlanOnly();
  return code;
}

}  // namespace

void addBackup(Tool& tool) {
  auto asked = std::make_shared<BackupRequest>();
  auto verb = tool.app.add_subcommand("dump", "Back up metadata while the cluster is online");
  verb->add_option("file", asked->file, "Output file; - is standard output")->type_name("FILE");
  addClusterOptions(tool, verb, true);
  verb->add_flag("--to-stores", asked->toStores,
                 "Run the scheduled backup now, to the stores and the name server's --backup-dir");
  verb->footer(
      "The backup holds the namespace, attributes and block lists; file data stays on the stores.\n"
      "Example:\n"
      "  dfs dump metadata.dump /mnt/dfs");
  auto sortWords = [&where = tool.where, asked]() {
    if (asked->toStores && where.path.empty() && where.root.empty() && where.nameservers.empty())
      std::swap(where.path, asked->file);
  };
  tool.setAction(
      verb, [&tool, asked]() { return dump(tool.where, *asked); }, sortWords);

  verb = tool.app.add_subcommand("load",
                                 "Restore a name server's data directory from a metadata backup");
  verb->add_option("backup", asked->sources,
                   "Backup file, or store or backup directories to take the newest from")
      ->required();
  verb->add_option("--data", asked->directory,
                   "Data directory for the name server; must be empty or not exist")
      ->required()
      ->type_name("DIR");
  verb->add_flag("-y,--yes", asked->yes, "Restore the backup; without this it is only verified");
  verb->add_option("--phrase-file", asked->file,
                   "Read a secure cluster's recovery phrase from here, not from standard input")
      ->type_name("FILE");
  verb->add_flag("--new-key", asked->newKey,
                 "The phrase is lost: keep all data, and let the machines join again")
      ->excludes("--phrase-file");
  verb->footer("Example:\n  dfs load /srv/dfs/store --data /var/lib/dfs/name --yes");
  tool.setAction(verb, [asked]() { return load(*asked); });

  verb = tool.app.add_subcommand("rescue", "Extract all files from the disks of a stopped cluster");
  verb->add_option("--data", asked->sources,
                   "Data directories of the stores and the name server; they are only read")
      ->required()
      ->type_name("DIR");
  verb->add_option("--backup", asked->file, "Read the metadata from this backup")
      ->type_name("FILE");
  verb->add_option("--to", asked->directory, "Output directory; must be empty or not exist")
      ->required()
      ->type_name("DIR");
  verb->footer(
      "Without a name server's directory or --backup, the newest backup on the stores is used. "
      "Exit code 3: some files are incomplete.\n"
      "Example:\n"
      "  dfs rescue --data /var/lib/dfs/name /disk1/store /disk2/store --to /big/rescued");
  tool.setAction(verb,
                 [asked]() { return rescueFiles(asked->sources, asked->file, asked->directory); });
}

}  // namespace dfs
