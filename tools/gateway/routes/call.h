#pragma once
// A request whose user is known: what every route begins with.
//
// Thread: the loop's. Owner: the gateway, until the response's stream has ended. Errors: refusals.

#include "tools/gateway/http/conditions.h"
#include "tools/gateway/http/form.h"
#include "tools/gateway/http/media_types.h"
#include "tools/gateway/http/message.h"
#include "tools/gateway/page/page.h"
#include "tools/gateway/routes/buffers.h"
#include "tools/gateway/state/dav_locks.h"
#include "tools/gateway/state/logins.h"
#include "tools/gateway/state/turn.h"
#include "tools/gateway/state/user_names.h"

namespace dfs::gateway {

struct Services {
  // What all requests share.
  State& state;
  Logins& logins;
  UserNames& userNames;
  DavLocks& locks;
  Buffers& buffers;
  FairShare& connections;  // both by uid
  FairShare& searches;
  const MediaTypes& types;
  uint64_t patienceMs;
  uint64_t uploadLifeSec;
  uint64_t bytesSent = 0;  // of files
  uint64_t bytesReceived = 0;
};

Validators validatorsOf(const Attr& attr);

struct Call {
  Services& services;
  Request& request;
  Target target;
  Identity identity;
  std::string secret;         // of its token or login; empty: it is anonymous
  Tree tree;                  // the identity's subtree
  std::string at;             // ?at= as a name in .snap; empty: the present
  std::string userName = {};  // for pages, if the identity has only ids
  std::string accessKey = {};                            // only over S3
  Validators (*validators)(const Attr&) = validatorsOf;  // that its conditions name
  LastLink uploadedLink = LastLink::FOLLOW;              // KEEP: an upload replaces a symbolic link

  std::string_view field(std::string_view name) const { return request.fields[name]; }
  bool asks(const char* key) const { return target.query.contains(key); }
  Names inCluster(const Names& names) const { return joined(identity.subtree, names); }
  bool isReserved(const std::string& nameAtTheTop) const;  // its URL is the gateway's own
  bool isInternal(const Attr& directory, const std::string& name) const;
  // An unfinished file, or the cluster's /.dfs, also in a snapshot.
  bool lists(const Attr& directory, const std::string& name) const;
  // In the target: neither internal nor reserved.
  page::Context pageContext() const;
  Task<NamesByUid> namesForPage(std::set<uint32_t> uids);  // none for JSON, and for visitors
  Task<bool> mayAddEntries(std::string directory);         // by its permissions; true if in doubt
  Attr told(Attr attr) const;  // out of the past too with a number that all gateways agree on
  bool isPast(const Spot& spot) const;  // .snap, or below it
  void checkLoad() const { services.buffers.checkLoad(request.slot->heldByAccount()); }
  Pace pace() const {
    checkLoad();
    return {services.buffers, tree.host().env().clock};
  }
  Task<std::string> readBody(size_t bytesMax);           // 413; ends with confirmLogin()
  Task<Form> readForm(const char* knownFields);          // likewise; from the query and the body
  std::string typedName(const std::string& text) const;  // from a page's form, \xHH is a byte
  Task<void> confirmLogin();
  // For after a wait whose length the client chooses. 401: the token or its account is gone. 403:
  // the account has lost a group.

  Caller administrator() const;  // root, on behalf of this user. 403 for other tokens
  Task<HeldInode> administeredDirectory();
  // The target, even if the user may not enter it; for its settings only. It follows no link.
  Response changed(std::string pageUrl) const;  // 204, or for a form without scripts 303

  kj::Promise<HeldInode> find();                 // the target, to be read
  Task<HeldInode> readableDirectory();           // the same, if the user may list it
  Task<HeldInode> presentDirectory();            // the same, outside history and snapshots
  Task<Spot> existing(LastLink last);            // the target, to be changed or copied. 404
  Task<Spot> place(Names names, LastLink last);  // to be changed or made. 409: no directory
  kj::Promise<Spot> again(const Spot& spot);     // looked up anew
  Task<Turn> turn(std::vector<std::string> subjects);
};

struct SnapPath {
  // DIR/.snap/NAME/REST
  std::string name;
  Names present;  // DIR/REST
};
std::optional<SnapPath> parseSnapPath(Names names);

Task<std::string> readSmallBody(Services& services, Request& request, size_t bytesMax);  // 413
Task<void> chargeRequest(Services& services, uint32_t uid);
// Counts one operation, and waits for the load limits. No Turn may be held.

bool isProbe(std::string_view name);  // healthz, readyz, metrics
bool wantsHtml(const Request& request);
page::Entry entryOf(std::string name, const Attr& attr);
void addWarning(Response& response, const std::string& text);  // DFS-Warning, unless it is empty
Response redirect(unsigned status, std::string url);

}  // namespace dfs::gateway
