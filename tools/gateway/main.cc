// dfs-http: serves the files of a cluster over HTTP and WebDAV.

#include "tools/gateway/program.h"
#include "tools/gateway/web_protocol.h"

int main(int argc, char** argv) {
  return dfs::gateway::runGateway(
      {.protocol = "http",
       .summary = "Serves the files of a DFS cluster over HTTP and WebDAV.",
       .examples = "  dfs serve http /mnt/dfs &\n"
                   "  token=$(dfs token create alice /mnt/dfs/home/alice)\n"
                   "  curl -u :$token -T report.pdf http://127.0.0.1:7470/\n",
       .listen = "127.0.0.1:7470",
       .hasVisitors = true,
       .newProtocol = dfs::gateway::newWebProtocol},
      argc, argv);
}
