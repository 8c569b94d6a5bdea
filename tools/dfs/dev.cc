#include "common/program/command_failure.h"
#include "common/program/replica_setting.h"
#include "tools/dev/dev_cluster.h"
#include "tools/dfs/verb.h"

#include <kj/debug.h>

#include <iostream>
#include <memory>

namespace dfs {
namespace {

constexpr uint32_t kDevNameServersMax = 7;

struct DevArguments {
  std::string root;
  std::string id;
  bool anew = false;
  DevShape shape;
};

DevCluster openExisting(const std::string& root) {
  DevCluster cluster(root);
  if (!cluster.exists()) {
    failCommand(
        kExitNotFound,
        "there is no cluster in this directory; `dfs dev up --root DIR` makes one: " + root);
  }
  return cluster;
}

using Action = void (*)(DevCluster& cluster, const DevArguments& arguments);

CLI::App* addClusterVerb(Tool& tool, CLI::App* verb, const std::shared_ptr<DevArguments>& arguments,
                         Action action) {
  verb->add_option("--root", arguments->root, "The cluster's directory")
      ->required()
      ->type_name("DIR");
  tool.setAction(verb, [arguments, action]() {
    auto cluster = openExisting(arguments->root);
    action(cluster, *arguments);
    return kExitOk;
  });
  return verb;
}

}  // namespace

void addDev(Tool& tool) {
  auto arguments = std::make_shared<DevArguments>();
  auto dev = tool.addFamily("dev", "Run a local cluster for development and testing");
  dev->footer(
      "Example:\n  dfs dev up --root /tmp/c --nameservers 3 --stores 3 --mounts 2 --replicas 2\n"
      "  echo hello > /tmp/c/mount1/f; cat /tmp/c/mount2/f\n"
      "  dfs dev kill --root /tmp/c store2; dfs status --root /tmp/c; dfs dev start --root /tmp/c "
      "store2\n"
      "  dfs dev down --root /tmp/c");

  auto up = dev->add_subcommand("up", "Create a cluster, or restart its stopped processes");
  up->add_option("--root", arguments->root,
                 "Directory for all of the cluster's data, logs and mounts")
      ->required()
      ->type_name("DIR");
  up->add_option("--nameservers", arguments->shape.nameservers,
                 "Number of name servers (1); an existing cluster grows to that many")
      ->check(CLI::Range(1U, kDevNameServersMax));
  auto stores = up->add_option("--stores", arguments->shape.stores, "Number of storage daemons")
                    ->capture_default_str();
  auto mounts =
      up->add_option("--mounts", arguments->shape.mounts, "Number of mounts, at DIR/mount1 ...")
          ->capture_default_str();
  auto copies = up->add_option("--replicas", arguments->shape.replicas,
                               "Replicas of each block (default 2, or 1 with one store)");
  up->add_option("--classes", arguments->shape.classes,
                 "Class of each store in turn, repeated as needed, like ssd,hdd (detected)")
      ->delimiter(',')
      ->type_name("LIST")
      ->check(CLI::IsMember({"ssd", "hdd"}).description(""));
  up->add_option("--hosts", arguments->shape.hosts,
                 "Pretended host of each store in turn, like a,a,b,b (this machine)")
      ->delimiter(',')
      ->type_name("LIST");
  up->add_flag("--closed", arguments->shape.closed,
               "Create a secure cluster, with its keys in $DFS_KEYS or DIR/keys");
  tool.setAction(up, [arguments, stores, mounts, copies]() {
    bool given = stores->count() + mounts->count() > 0;
    bool copiesGiven = copies->count() > 0;
    if (!copiesGiven) arguments->shape.replicas = std::min(2u, arguments->shape.stores);
    DevCluster cluster(arguments->root);
    cluster.up(arguments->shape, given);
    auto warning = ignoredReplicasWarning(arguments->shape.replicas, cluster.replicas());
    if (copiesGiven && !warning.empty()) std::cerr << "dfs: warning: " << warning << "\n";
    std::cout << cluster.table();
    return kExitOk;
  });

  addClusterVerb(tool,
                 dev->add_subcommand("down", "Unmount and stop the cluster; its data is kept"),
                 arguments, [](DevCluster& cluster, const DevArguments&) { cluster.down(); });
  addClusterVerb(tool, dev->add_subcommand("status", "Show which processes are running"), arguments,
                 [](DevCluster& cluster, const DevArguments&) { std::cout << cluster.table(); });

  auto addSignal = [&](const char* name, const char* help, Action action) {
    auto verb = addClusterVerb(tool, dev->add_subcommand(name, help), arguments, action);
    verb->add_option("id", arguments->id, "name1, store2, mount1 ...")->required();
    return verb;
  };
  addSignal("kill", "Kill one process (SIGKILL)",
            [](DevCluster& cluster, const DevArguments& a) { cluster.kill(a.id); });
  addSignal("stop", "Suspend one process (SIGSTOP), so that it stops responding",
            [](DevCluster& cluster, const DevArguments& a) { cluster.stop(a.id); });
  addSignal("cont", "Resume a suspended process (SIGCONT)",
            [](DevCluster& cluster, const DevArguments& a) { cluster.resume(a.id); });
  addSignal("start", "Restart a process that has exited",
            [](DevCluster& cluster, const DevArguments& a) { cluster.start(a.id, a.anew); })
      ->add_flag("--new", arguments->anew, "Create a new store in place of one whose data is lost");
}

}  // namespace dfs
