#pragma once
// A machine's key directory, in memory.
//
// Thread: the simulator's. Owner: SimMachine; outlives its processes.

#include "common/crypto/machine_keys.h"

namespace dfs {

struct SimKeys {
  std::vector<MachineKeys> all;

  MachineId id() const { return machineOf(all.at(0).privateKey); }

  kj::Own<KeyStore> open() {
    struct Store final : KeyStore {
      explicit Store(SimKeys& of) : keys(of) {}
      std::vector<MachineKeys> load() override { return keys.all; }
      void update(const MachineKeys& before, const MachineKeys& after) override {
        for (auto& one : keys.all) {
          if (one.privateKey == before.privateKey && one.authority == before.authority) one = after;
        }
      }
      SimKeys& keys;
    };
    return kj::heap<Store>(*this);
  }
};

}  // namespace dfs
