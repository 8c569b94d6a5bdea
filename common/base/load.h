#pragma once
// The load that programs put on a client, as the client reports it to the name server
// (docs/design/load.md).
//
// Thread: any; values only.

#include "common/base/ids.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <vector>

namespace dfs {

inline constexpr size_t kLoadRowsMax = 32;  // The most programs in one report.
inline constexpr size_t kProgramNameBytesMax = 32;
inline constexpr uint64_t kLoadWindowMsMin = 500;  // Shorter windows give unsteady rates.
inline constexpr uint64_t kBytesPerOperation = 64 << 10;
// So many bytes cost as much as an operation.

struct LoadCounts {
  uint64_t operations = 0;  // All operations except reads and writes.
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
  std::string name;  // Empty if the program is unknown, or if the row stands for several.
  LoadCounts counts;
};

struct LoadReport {
  uint64_t ms = 0;  // The length of the period that the counts cover.
  std::vector<ProgramLoad> programs;
};

LoadReport fromWire(schema::LoadReport::Reader report);
// Truncates whatever exceeds the limits above.

void toWire(const LoadReport& report, schema::LoadReport::Builder to);

}  // namespace dfs
