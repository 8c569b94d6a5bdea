#pragma once
// This machine's keys on disk: KEYS/CLUSTER/machine.json, one directory for each secure cluster.
//
// KEYS is $DFS_KEYS if that is set. Otherwise it is /etc/dfs/keys, and for ordinary users also
// ~/.config/dfs/keys, where their keys are saved. Root gives a cluster's directory in /etc/dfs/keys
// to the user `dfs`, so that daemons notice a new key and can record a new authority. Nobody else
// can enter that directory.
//
// Thread: any; blocks on the disk, but never on a mount of DFS.

#include "common/crypto/machine_keys.h"

namespace dfs {

inline constexpr const char* kKeysVariable = "DFS_KEYS";

class KeyDirectory final : public KeyStore {
 public:
  KeyDirectory();  // Chooses the directories by this process's environment and effective user.

  std::vector<MachineKeys> load() override;
  void update(const MachineKeys& before, const MachineKeys& after) override;

  std::optional<MachineKeys> find(const Uuid& cluster);
  bool hasUnreadableKeys() const;
  // Returns whether there is a cluster directory that this user may not enter.

  std::string pathOf(const Uuid& cluster) const;  // Returns the directory that save() writes to.

  // The next three functions write durably, and throw with a message for the user.
  void save(const MachineKeys& keys);  // Replaces the cluster's earlier key and its pending key.
  std::string pendingKey(const Uuid& cluster, const Uuid& invitation);
  // Returns the private key with which to join. The first call for an invitation creates and saves
  // the key (A10).

  void saveToken(const Uuid& cluster, const std::string& token);
  // Saves the token in the file `status-token` beside the key.

 private:
  void write(const Uuid& cluster, const std::string& name, const std::string& text);

  std::vector<std::string> roots_;  // New keys are written to the last of these.
};

}  // namespace dfs
