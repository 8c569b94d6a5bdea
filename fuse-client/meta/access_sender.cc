#include "fuse-client/meta/access_sender.h"

namespace dfs {

AccessSender::AccessSender(DirectoryLeases& directoryLeases, Mutations& mutations)
    : directoryLeases_(directoryLeases), mutations_(mutations) {}

Task<void> AccessSender::send(std::vector<Accesses::Access> all) {
  // The name server drops an access from before the last change. Predicted changes do not wait for it, but it may have been shown.
  for (auto& one : all) {
    if (one.isLeased) one.at = kj::max(one.at, directoryLeases_.lastOwnChange(one.ino));
  }
  co_await mutations_.apply([all = kj::mv(all)](schema::Command::Builder command) {
    command.initCredentials();
    auto list = command.getDo().initAccessed(static_cast<uint32_t>(all.size()));
    for (uint32_t i = 0; i < list.size(); ++i) {
      list[i].setIno(all[i].ino.value);
      toWire(all[i].at, list[i].initAt());
    }
  });
  // Not told: the session has ended. Nobody has been promised a time of access.
}

}  // namespace dfs
