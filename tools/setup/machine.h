#pragma once
// What this machine is to run: its settings as they are, completed by the request and by defaults.
//
// Thread: main's. Nothing here changes the machine.

#include "tools/setup/config_file.h"
#include "tools/setup/setup.h"

namespace dfs {

struct Daemon {
  std::string program;
  std::string unit;  // also names its log and pid file without systemd
  ConfigFile config;
  bool isRequested = false;  // a store that the request names; otherwise it was found in /etc/dfs
  StorageClass requestedClass = StorageClass::ANY;

  bool isOptional() const { return !isRequested && unit != program; }  // unless it is the first
  bool isNameServer() const { return program == "dfs-nameserver"; }
  std::string title() const;  // "name server host1"
  std::string name() const;
  std::string data() const { return config.get("data"); }
  bool hasData() const;
  bool dataInUse() const;  // by a running daemon

  std::vector<std::string> listen() const;
  std::vector<std::string> advertised() const;  // the setting, after any change of address (N11)
  std::string localAddress() const;   // how this machine calls it
  std::string publicAddress() const;  // how others do
};

struct Machine {
  explicit Machine(const SetupRequest& request);  // throws (usage) if request and settings disagree

  Daemon nameServer;  // whether it is to run is decided later
  std::vector<Daemon> stores;       // that are to run; that of store.toml first
  std::vector<Daemon> otherStores;  // that are set up, but lack their disk or are not concerned
  ConfigFile client;
  std::string mountPoint;  // empty: none
};

std::vector<std::string> configuredDataDirectories();
// Of the name server, its backups and the stores that /etc/dfs names. A file that its program would refuse is passed over.

}  // namespace dfs
