#include "fuse-client/ops/limit_client.h"

#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

kj::Promise<Outcome<LimitListing>> LimitClient::list(Caller caller) {
  using Results = schema::Session::LoadLimitsResults;
  auto make = [caller = kj::mv(caller)](schema::Session::Client& session) {
    auto request = session.loadLimitsRequest();
    toWire(caller, request.initCredentials());
    return request;
  };
  return soft_(askChecked<Results>(metadata_, kj::mv(make)))
      .then([](Outcome<capnp::Response<Results>>&& answer) -> Outcome<LimitListing> {
        if (!answer.ok()) return answer.err();
        LimitListing all{{}, fromWire(answer->getNow())};
        for (auto one : answer->getEntries())
          all.entries.push_back({fromWire(one.getLimit()), one.getHasClients()});
        return all;
      });
}

kj::Promise<Errno> LimitClient::set(LoadLimit limit, uint32_t forSec, Caller caller) {
  using Results = schema::Session::SetLoadLimitResults;
  auto make = [limit = kj::mv(limit), forSec,
               caller = kj::mv(caller)](schema::Session::Client& session) {
    auto request = session.setLoadLimitRequest();
    toWire(caller, request.initCredentials());
    toWire(limit, request.initLimit());
    request.setForSec(forSec);
    return request;
  };
  return soft_(askChecked<Results>(metadata_, kj::mv(make)))
      .then([](Outcome<capnp::Response<Results>>&& answer) { return answer.err(); });
}

}  // namespace dfs
