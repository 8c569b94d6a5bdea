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

CLI::App* addSignal(Tool& tool, CLI::App* dev, std::shared_ptr<DevArguments> arguments,
                    const char* name, const char* help, Action action) {
  auto verb = dev->add_subcommand(name, help);
  verb->add_option("--root", arguments->root, "The cluster's directory")
      ->required()
      ->type_name("DIR");
  verb->add_option("id", arguments->id, "name1, store2, mount1 ...")->required();
  verb->callback([&tool, arguments, action]() {
    tool.action = [arguments, action]() {
      auto cluster = openExisting(arguments->root);
      action(cluster, *arguments);
      return kExitOk;
    };
  });
  return verb;
}

}  // namespace

void addDev(Tool& tool) {
  auto arguments = std::make_shared<DevArguments>();
  auto dev = tool.app.add_subcommand("dev", "Run a local cluster for development and testing");
  dev->require_subcommand(1);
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
  up->add_flag("--closed", arguments->shape.closed,
               "Create a secure cluster, with its keys in $DFS_KEYS or DIR/keys");
  up->callback([&tool, arguments, stores, mounts, copies]() {
    bool given = stores->count() + mounts->count() > 0;
    bool copiesGiven = copies->count() > 0;
    tool.action = [arguments, given, copiesGiven]() {
      if (!copiesGiven) arguments->shape.replicas = std::min(2u, arguments->shape.stores);
      DevCluster cluster(arguments->root);
      cluster.up(arguments->shape, given);
      auto warning = ignoredReplicasWarning(arguments->shape.replicas, cluster.replicas());
      if (copiesGiven && !warning.empty()) std::cerr << "dfs: warning: " << warning << "\n";
      std::cout << cluster.table();
      return kExitOk;
    };
  });

  auto down = dev->add_subcommand("down", "Unmount and stop the cluster; its data is kept");
  down->add_option("--root", arguments->root, "The cluster's directory")
      ->required()
      ->type_name("DIR");
  down->callback([&tool, arguments]() {
    tool.action = [arguments]() {
      openExisting(arguments->root).down();
      return kExitOk;
    };
  });

  auto status = dev->add_subcommand("status", "Show which processes are running");
  status->add_option("--root", arguments->root, "The cluster's directory")
      ->required()
      ->type_name("DIR");
  status->callback([&tool, arguments]() {
    tool.action = [arguments]() {
      std::cout << openExisting(arguments->root).table();
      return kExitOk;
    };
  });

  addSignal(tool, dev, arguments, "kill", "Kill one process (SIGKILL)",
            [](DevCluster& cluster, const DevArguments& a) { cluster.kill(a.id); });
  addSignal(tool, dev, arguments, "stop",
            "Suspend one process (SIGSTOP), so that it stops responding",
            [](DevCluster& cluster, const DevArguments& a) { cluster.stop(a.id); });
  addSignal(tool, dev, arguments, "cont", "Resume a suspended process (SIGCONT)",
            [](DevCluster& cluster, const DevArguments& a) { cluster.resume(a.id); });
  addSignal(tool, dev, arguments, "start", "Restart a process that has exited",
            [](DevCluster& cluster, const DevArguments& a) { cluster.start(a.id, a.anew); })
      ->add_flag("--new", arguments->anew, "Create a new store in place of one whose data is lost");
}

}  // namespace dfs
