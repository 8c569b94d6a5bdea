#pragma once
// What dfs-http and dfs-s3 share: flags, signals, and the loop.
//
// Thread: main's.

#include "tools/gateway/protocol.h"

namespace dfs::gateway {

struct GatewayProgram {
  std::string protocol;  // as in `dfs serve`, and in the name of its configuration
  std::string summary;
  std::string examples;
  std::string listen;  // by default
  bool hasVisitors;    // it has the --anonymous flags
  NewProtocol newProtocol;

  std::string name() const { return "dfs-" + protocol; }
};

int runGateway(const GatewayProgram& program, int argc, char** argv);  // returns the exit code

}  // namespace dfs::gateway
