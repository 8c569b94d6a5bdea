#pragma once
// What this machine is to run: its settings as they are, completed by the request and by defaults.
//
// Thread: main's. Nothing here changes the machine.

#include "tools/setup/config_file.h"
#include "tools/setup/setup.h"

namespace dfs {

struct Daemon {
  std::string program;
  std::string unit;  // The systemd unit. Without systemd, it names the log and the pid file.
  ConfigFile config;
  bool isRequested = false;  // The request names this store. Otherwise it was found in /etc/dfs.
  StorageClass requestedClass = StorageClass::ANY;

  bool isOptional() const { return !isRequested && unit != program; }
  // Returns true for a store that the request does not name, except for the machine's first.

  bool isNameServer() const { return program == "dfs-nameserver"; }
  std::string title() const;  // For example "name server host1".
  std::string name() const;
  std::string data() const { return config.get("data"); }
  bool hasData() const;
  bool dataInUse() const;  // Returns true if a running daemon uses the data directory.

  std::vector<std::string> listen() const;
  std::vector<std::string> advertised() const;
  // Returns the setting `advertise`, updated for any change of address (N11).

  std::string localAddress() const;   // The address at which this machine reaches the daemon.
  std::string publicAddress() const;  // The address at which other machines reach it.
};

struct Machine {
  explicit Machine(const SetupRequest& request);
  // Throws (usage) if the request and the settings disagree.

  Daemon nameServer;           // Whether it is to run is decided later.
  std::vector<Daemon> stores;  // The stores that are to run, with that of store.toml first.
  std::vector<Daemon> otherStores;
  // The stores that are set up, but lack their disk or are not concerned by the request.

  ConfigFile client;
  std::string mountPoint;  // Empty if nothing is to be mounted.
};

std::vector<std::string> configuredDataDirectories();
// Returns the directories that /etc/dfs names for the name server, its backups and the stores. A
// file that its program would refuse is skipped.

}  // namespace dfs
