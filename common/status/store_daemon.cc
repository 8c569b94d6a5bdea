#include "common/status/store_daemon.h"

#include "common/status/codec.h"

namespace dfs::status {

void fields(auto& io, Is<DaemonScrub> auto& s) {
  io("periodSec", s.periodSec);
  io("began", s.beganSec);
  io("blocksRead", s.blocksRead);
  io("lastEnded", s.lastEndedSec);
}

void fields(auto& io, Is<DaemonChains> auto& s) {
  io("serving", s.serving);
  io("syncing", s.syncing);
  io("waiting", s.waiting);
  io("head", s.head);
  io("recovering", s.recovering);
  io("bringingUp", s.bringingUp);
}

void fields(auto& io, Is<StoreDaemon> auto& s) {
  io(kSchemaKey, s.schema);
  io("what", s.what);
  io("name", s.name);
  io("store", s.store);
  io("cluster", s.cluster);
  io("node", s.node);
  io("incarnation", s.incarnation);
  io("registered", s.registered);
  io("mayServe", s.mayServe);
  io("version", s.version);
  io("view", s.view);
  io("viewSettled", s.viewSettled);
  io("broken", s.broken);
  io("trouble", s.trouble);
  io("bytes", s.bytes);
  io("bytesFree", s.bytesFree);
  io("blocks", s.blocks);
  io("badBlocks", s.badBlocks);
  io("lostBlocks", s.lostBlocks);
  io("scrub", s.scrub);
  io("chains", s.chains);
  io("uncommitted", s.uncommitted);
  io("bytesInMemory", s.bytesInMemory);
}

template std::optional<StoreDaemon> tryParse(const std::string& json);

std::string toJson(const StoreDaemon& daemon) {
  return JsonWriter::text(daemon, JsonWriter::Layout::COMPACT);
}

}  // namespace dfs::status
