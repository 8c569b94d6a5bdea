// How a verb is told its cluster, and a store of it.

#include "common/program/command_failure.h"
#include "tools/dfs/verb.h"

namespace dfs {

NodeInfo storeCalled(const View& view, const std::string& word) {
  std::vector<NodeInfo> meant;
  std::string list;
  for (auto& [id, node] : view.nodes) {
    std::string uuid = toString(node.uuid).cStr();
    if (word != node.name && word != uuid && word != std::to_string(id.value)) continue;
    meant.push_back(node);
    list += (list.empty() ? "" : ", ") + uuid + " (on " + node.host +
            (node.online ? ")" : ", offline)");
  }
  if (meant.empty())
    failCommand(kExitNotFound, "there is no store \"" + word + "\"; `dfs node ls` lists them");
  if (meant.size() > 1)
    failCommand(kExitUsage,
                "several stores are called \"" + word + "\"; name one by its uuid: " + list);
  return meant[0];
}

CLI::App* addClusterOptions(Tool& tool, CLI::App* verb, bool withPath) {
  verb->add_option("--root", tool.where.root, "Directory of a cluster created by `dfs dev up`")
      ->type_name("DIR");
  verb->add_option("--nameserver", tool.where.nameservers,
                   "Name server addresses, separated by commas")
      ->delimiter(',')
      ->allow_extra_args(false)  // what comes next may be the path
      ->type_name("HOST:PORT");
  if (withPath)
    verb->add_option("path", tool.where.path, "A path inside a mount of the cluster")
        ->type_name("PATH");
  return verb;
}

}  // namespace dfs
