#pragma once
// What the driver says about itself: CSI's Identity service, and the kubelet's Registration
// service, for which other drivers need a sidecar.
//
// Thread: the loop's. Owner: main().

#include "tools/csi/methods.h"

#include <tools/csi/registration.pb.h>

namespace dfs::csi {

class Identity {
 public:
  Identity(std::string name, std::string socket, Methods& methods);
  // Registers the methods of both services in `methods`.

  kj::Promise<void> rejected() { return kj::mv(rejected_.promise); }
  // The promise is rejected when the kubelet refuses the driver, which should then restart. Call
  // this only once.

 private:
  void getInfo(const v1::Empty&, v1::GetPluginInfoResponse&);
  void getCapabilities(const v1::Empty&, v1::GetPluginCapabilitiesResponse&);
  void probe(const v1::Empty&, v1::Empty&) {}
  // Succeeds even while the servers are down, because restarting the driver would not help.

  void getRegistration(const v1::Empty&, pluginregistration::PluginInfo&);
  void registered(const pluginregistration::RegistrationStatus&, v1::Empty&);

  const std::string name_;
  const std::string socket_;
  kj::PromiseFulfillerPair<void> rejected_ = kj::newPromiseAndFulfiller<void>();
};

}  // namespace dfs::csi
