#include "common/base/load.h"

#include <algorithm>

namespace dfs {

LoadReport fromWire(schema::LoadReport::Reader report) {
  LoadReport to{std::max(report.getMs(), kLoadWindowMsMin), {}};
  for (auto program : report.getPrograms()) {
    if (to.programs.size() == kLoadRowsMax) break;
    auto name = program.getName().asChars();
    to.programs.push_back(
        {program.getUid(),
         std::string(name.begin(), std::min(name.size(), kProgramNameBytesMax)),
         {program.getOperations(), program.getBytesRead(), program.getBytesWritten()}});
  }
  return to;
}

void toWire(const LoadReport& report, schema::LoadReport::Builder to) {
  to.setMs(report.ms);
  auto list = to.initPrograms(report.programs.size());
  for (unsigned i = 0; i < list.size(); ++i) {
    auto& [uid, name, counts] = report.programs[i];
    list[i].setUid(uid);
    list[i].setName(kj::arrayPtr(name.data(), name.size()).asBytes());
    list[i].setOperations(counts.operations);
    list[i].setBytesRead(counts.bytesRead);
    list[i].setBytesWritten(counts.bytesWritten);
  }
}

}  // namespace dfs
