// dfs serve http|s3: becomes dfs-http or dfs-s3, which reads the options itself.

#include "common/host/launch.h"
#include "common/program/command_failure.h"
#include "tools/dfs/verb.h"

#include <unistd.h>

#include <cstring>

namespace dfs {
namespace {

int become(const char* name, std::vector<std::string> arguments) {
  auto program = programBeside(name);
  arguments.insert(arguments.begin(), program);
  execv(program.c_str(), argvOf(arguments).data());
  failCommand(kExitFailed, program + " cannot be started: " + strerror(errno));
}

}  // namespace

void addServe(Tool& tool) {
  auto verb = tool.addFamily("serve", "Serve a cluster's files over another protocol");
  auto http =
      verb->add_subcommand("http", "Serve HTTP and WebDAV, for curl, browsers and file managers");
  http->prefix_command()->set_help_flag();
  tool.setAction(http, [http]() { return become("dfs-http", http->remaining()); });
  auto* s3 = verb->add_subcommand("s3", "Serve S3, for data tools and backup programs");
  s3->prefix_command()->set_help_flag();
  tool.setAction(s3, [s3]() { return become("dfs-s3", s3->remaining()); });
}

}  // namespace dfs
