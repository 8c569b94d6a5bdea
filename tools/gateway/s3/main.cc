// dfs-s3: serves the files of a cluster over S3.

#include "tools/gateway/program.h"
#include "tools/gateway/s3/s3_protocol.h"

int main(int argc, char** argv) {
  return dfs::gateway::runGateway(
      {.protocol = "s3",
       .summary = "Serves the files of a DFS cluster over S3.",
       .examples = "  dfs serve s3 /mnt/dfs &\n"
                   "  dfs token create alice /mnt/dfs/home/alice --s3 >> ~/.aws/config\n"
                   "  aws --profile dfs --endpoint-url http://127.0.0.1:7471 s3 ls\n",
       .listen = "127.0.0.1:7471",
       .hasVisitors = false,
       .newProtocol = dfs::gateway::s3::newS3Protocol},
      argc, argv);
}
