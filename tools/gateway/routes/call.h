#pragma once
// A request whose user is known: what every route begins with.
//
// Thread: the loop's. Owner: the gateway, until the response's stream has ended. Errors: refusals.

#include "tools/gateway/http/conditions.h"
#include "tools/gateway/http/media_types.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/page/page.h"
#include "tools/gateway/routes/buffers.h"
#include "tools/gateway/state/dav_locks.h"
#include "tools/gateway/state/identity.h"
#include "tools/gateway/state/turn.h"

namespace dfs::gateway {

struct Services {
  // What all requests share.
  State& state;
  DavLocks& locks;
  Buffers& buffers;
  const MediaTypes& types;
  uint64_t patienceMs;
  uint64_t uploadLifeSec;
  uint64_t bytesSent = 0;  // of files
  uint64_t bytesReceived = 0;
};

struct Call {
  Services& services;
  Request& request;
  Target target;
  Identity identity;
  std::string secret;  // of its token; empty: it is anonymous
  Tree tree;           // the identity's subtree
  std::string at;      // ?at= as a name in .snap; empty: the present

  std::string_view field(std::string_view name) const { return request.fields[name]; }
  bool asks(const char* key) const { return target.query.contains(key); }
  Names inCluster(const Names& names) const { return joined(identity.subtree, names); }
  bool isReserved(const std::string& nameAtTheTop) const;  // its URL is the gateway's own
  bool lists(const std::string& name) const;  // in the target: neither reserved nor unfinished
  page::Context pageContext() const;
  Attr told(Attr attr) const;  // out of the past too with a number that all gateways agree on
  bool isPast(const Spot& spot) const;  // .snap, or below it
  Pace pace() const {
    return {services.buffers, tree.host().env().clock, request.slot->heldByAccount()};
  }

  kj::Promise<HeldInode> find();                 // the target, to be read
  Task<Spot> existing(LastLink last);            // the target, to be changed or copied. 404
  Task<Spot> place(Names names, LastLink last);  // to be changed or made. 409: no directory
  kj::Promise<Spot> again(const Spot& spot);     // looked up anew
  Task<Turn> turn(std::vector<std::string> subjects);
};

bool isProbe(std::string_view name);  // healthz, readyz, metrics
bool wantsHtml(const Request& request);
Validators validatorsOf(const Attr& attr);
page::Entry entryOf(std::string name, const Attr& attr);
Response redirect(unsigned status, std::string url);

}  // namespace dfs::gateway
