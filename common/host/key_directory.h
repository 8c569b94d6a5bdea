#pragma once
// This machine's keys on disk: KEYS/CLUSTER/machine.json, one directory for each secure cluster.
//
// KEYS is $DFS_KEYS if that is set. Otherwise it is /etc/dfs/keys, and for ordinary users also ~/.config/dfs/keys, which is where
// theirs are saved. Root gives a cluster's directory in /etc/dfs/keys to the user `dfs`, so that daemons notice a new key and can record
// a new authority. Nobody else can enter it.
//
// Thread: any; blocks on the disk, but never on a mount of DFS.

#include "common/crypto/machine_keys.h"

namespace dfs {

inline constexpr const char* kKeysVariable = "DFS_KEYS";

class KeyDirectory final : public KeyStore {
 public:
  KeyDirectory();  // of this process's environment and effective user

  std::vector<MachineKeys> load() override;
  void update(const MachineKeys& before, const MachineKeys& after) override;

  std::optional<MachineKeys> find(const Uuid& cluster);
  bool hasUnreadableKeys() const;  // there is a cluster's directory that this user may not enter
  std::string pathOf(const Uuid& cluster) const;  // the directory that save() writes to

  // These three are durable, and throw with a sentence.
  void save(const MachineKeys& keys);  // in place of the cluster's earlier key and its pending one
  std::string pendingKey(const Uuid& cluster, const Uuid& invitation);
  // The private key with which to join: made and saved at the first call for that invitation (A10).
  void saveToken(const Uuid& cluster,
                 const std::string& token);  // as `status-token` beside the key

 private:
  void write(const Uuid& cluster, const std::string& name, const std::string& text);

  std::vector<std::string> roots_;  // the last is written to
};

}  // namespace dfs
