// dfs-http and dfs-s3: serve the files of a cluster over HTTP and WebDAV, or over S3. They are one executable, because they share
// most of their code. dfs-s3 is a symbolic link, and the name by which it is called selects the protocol.

#include "tools/gateway/program.h"
#include "tools/gateway/s3/s3_protocol.h"
#include "tools/gateway/web_protocol.h"

#include <filesystem>

namespace dfs::gateway {
namespace {

GatewayProgram httpProgram() {
  return {.protocol = "http",
          .summary = "Serves the files of a DFS cluster over HTTP and WebDAV.",
          .examples = "  dfs serve http /mnt/dfs &\n"
                      "  token=$(dfs token create alice /mnt/dfs/home/alice)\n"
                      "  curl -u :$token -T report.pdf http://127.0.0.1:7470/\n",
          .listen = "127.0.0.1:7470",
          .hasVisitors = true,
          .newProtocol = newWebProtocol};
}

GatewayProgram s3Program() {
  return {.protocol = "s3",
          .summary = "Serves the files of a DFS cluster over S3.",
          .examples = "  dfs serve s3 /mnt/dfs &\n"
                      "  dfs token create alice /mnt/dfs/home/alice --s3 >> ~/.aws/config\n"
                      "  aws --profile dfs --endpoint-url http://127.0.0.1:7471 s3 ls\n",
          .listen = "127.0.0.1:7471",
          .hasVisitors = false,
          .newProtocol = s3::newS3Protocol};
}

GatewayProgram programCalled(const std::filesystem::path& path) {
  auto s3 = s3Program();
  return path.filename().string().starts_with(s3.name()) ? s3 : httpProgram();
}

}  // namespace
}  // namespace dfs::gateway

int main(int argc, char** argv) {
  return dfs::gateway::runGateway(dfs::gateway::programCalled(argc > 0 ? argv[0] : ""), argc, argv);
}
