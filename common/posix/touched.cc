#include "common/posix/touched.h"

#include "common/posix/command_traits.h"

namespace dfs {

std::vector<Touched> touchedBy(schema::Command::Do::Reader what,
                               kj::FunctionParam<InodeId(InodeId, capnp::Data::Reader)> find) {
  auto traits = traitsOf(what);
  std::vector<Touched> all;
  all.reserve(all.size() + traits.accessed.size());
  for (auto ino : traits.accessed) all.push_back({ino, "", false});
  if (traits.source) all.push_back({traits.source->ino, "", false});
  if (traits.inode) all.push_back({*traits.inode, "", false});
  for (auto& entry : traits.entries) {
    all.push_back({entry.directory, textOf(entry.name), false});
    auto target = entry.mayExist ? find(entry.directory, entry.name) : InodeId();
    if (target) all.push_back({target, "", true});
  }
  return all;
}

}  // namespace dfs
