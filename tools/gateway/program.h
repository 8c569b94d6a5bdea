#pragma once
// What dfs-http and dfs-s3 share: flags, signals, and the loop.
//
// Thread: main's.

#include "tools/gateway/protocol.h"

namespace dfs::gateway {

struct GatewayProgram {
  std::string protocol;  // As written in `dfs serve`, and in the name of the configuration file.
  std::string summary;
  std::string examples;
  std::string listen;  // The default address.
  bool hasVisitors;    // The program has the --anonymous flags.
  NewProtocol newProtocol;

  std::string name() const { return "dfs-" + protocol; }
};

int runGateway(const GatewayProgram& program, int argc, char** argv);  // Returns the exit code.

}  // namespace dfs::gateway
