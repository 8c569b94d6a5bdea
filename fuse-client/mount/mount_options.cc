#include "fuse-client/mount/mount_options.h"

namespace dfs {
namespace {

void saveTexts(const std::vector<std::string>& texts, capnp::List<capnp::Text>::Builder to) {
  for (uint32_t i = 0; i < texts.size(); ++i) to.set(i, texts[i].c_str());
}

}  // namespace

uint32_t MountOptions::maxRead() const {
  constexpr std::string_view kWord = "max_read=";
  uint32_t bytes = 0;
  for (auto& option : fuseOptions) {
    if (option.starts_with(kWord)) bytes = strtoul(&option[kWord.size()], nullptr, 10);
  }
  return bytes;
}

void toWire(const MountOptions& options, schema::MountState::Options::Builder to) {
  to.setMountpoint(options.mountpoint.c_str());
  saveTexts(options.nameservers, to.initNameservers(options.nameservers.size()));
  to.setSource(options.source.c_str());
  to.setSubdir(options.subdir.c_str());
  saveTexts(options.fuseOptions, to.initFuseOptions(options.fuseOptions.size()));
  saveTexts(options.words, to.initWords(options.words.size()));
  to.setAccessTimesOfDirectories(options.accessTimesOfDirectories);
  to.setNames(options.names);
  to.setAccessTimes(options.accessTimes);
  to.setReadOnly(options.readOnly);
  to.setDirectIo(options.directIo);
  to.setParallelDirectWrites(options.parallelDirectWrites);
  to.setAllowOther(options.allowOther);
  to.setSoftTimeoutMs(options.softTimeoutMs);
  to.setHttp(options.http.c_str());
  to.setMemoryBytes(options.memoryBytes);
  to.setSnapName(options.snapName.c_str());
  to.setZone(options.zone.c_str());
  to.setCacheDirectory(options.cacheDirectory.c_str());
  to.setCacheBytes(options.cacheBytes);
  to.setFindsWatches(options.findsWatches);
  saveTexts(options.notifyDirectories, to.initNotifyDirectories(options.notifyDirectories.size()));
  to.setEmbeddedData(options.embeddedData.c_str());
  to.setEmbeddedLockFd(options.embeddedLock);
  to.setLogLevel(options.log.level.c_str());
  to.setLogFile(options.log.file.c_str());
}

MountOptions fromWire(schema::MountState::Options::Reader from) {
  MountOptions options;
  options.mountpoint = from.getMountpoint().cStr();
  for (auto text : from.getNameservers()) options.nameservers.emplace_back(text.cStr());
  options.source = from.getSource().cStr();
  options.subdir = from.getSubdir().cStr();
  for (auto text : from.getFuseOptions()) options.fuseOptions.emplace_back(text.cStr());
  for (auto text : from.getWords()) options.words.emplace_back(text.cStr());
  options.accessTimesOfDirectories = from.getAccessTimesOfDirectories();
  options.names = from.getNames();
  options.accessTimes = from.getAccessTimes();
  options.readOnly = from.getReadOnly();
  options.directIo = from.getDirectIo();
  options.parallelDirectWrites = from.getParallelDirectWrites();
  options.allowOther = from.getAllowOther();
  options.softTimeoutMs = from.getSoftTimeoutMs();
  options.http = from.getHttp().cStr();
  options.memoryBytes = from.getMemoryBytes();
  options.snapName = from.getSnapName().cStr();
  options.zone = from.getZone().cStr();
  options.cacheDirectory = from.getCacheDirectory().cStr();
  options.cacheBytes = from.getCacheBytes();
  options.findsWatches = from.getFindsWatches();
  for (auto text : from.getNotifyDirectories()) options.notifyDirectories.emplace_back(text.cStr());
  options.embeddedData = from.getEmbeddedData().cStr();
  options.embeddedLock = from.getEmbeddedLockFd();
  options.log.level = from.getLogLevel().cStr();
  options.log.file = from.getLogFile().cStr();
  options.log.who = "mount";
  return options;
}

}  // namespace dfs
