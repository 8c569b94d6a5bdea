#pragma once
// The load that programs put on a client, as it reports it to the name server (docs/design/load.md).
//
// Thread: any; values only.

#include "common/base/ids.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <vector>

namespace dfs {

inline constexpr size_t kLoadRowsMax = 32;  // of one report
inline constexpr size_t kProgramNameBytesMax = 32;
inline constexpr uint64_t kLoadWindowMsMin = 500;         // shorter ones give unsteady rates
inline constexpr uint64_t kBytesPerOperation = 64 << 10;  // that cost about as much as one

struct LoadCounts {
  uint64_t operations = 0;  // all but reads and writes
  uint64_t bytesRead = 0, bytesWritten = 0;

  uint64_t weight() const { return operations + (bytesRead + bytesWritten) / kBytesPerOperation; }
  bool operator==(const LoadCounts&) const = default;
  void operator+=(const LoadCounts& other) {
    operations += other.operations;
    bytesRead += other.bytesRead;
    bytesWritten += other.bytesWritten;
  }
};

struct ProgramLoad {
  uint32_t uid = kUnknownUid;
  std::string name;  // empty: unknown, or several
  LoadCounts counts;
};

struct LoadReport {
  uint64_t ms = 0;  // in which it was counted
  std::vector<ProgramLoad> programs;
};

LoadReport fromWire(schema::LoadReport::Reader report);  // cuts what exceeds the limits above
void toWire(const LoadReport& report, schema::LoadReport::Builder to);

}  // namespace dfs
