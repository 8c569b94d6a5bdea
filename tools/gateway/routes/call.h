#pragma once
// A request whose user is known. Every route starts from it.
//
// Thread: the loop's. Owner: the gateway, until the response's stream has ended.
// Errors: thrown as a Refusal.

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
  FairShare& connections;  // This and `searches` are divided by uid.
  FairShare& searches;
  const MediaTypes& types;
  uint64_t patienceMs;
  uint64_t uploadLifeSec;
  uint64_t bytesSent = 0;  // Counts only the contents of files.
  uint64_t bytesReceived = 0;
};

Validators validatorsOf(const Attr& attr);

struct Call {
  Services& services;
  Request& request;
  Target target;
  Identity identity;
  std::string secret;          // The secret of its token or login. Empty for an anonymous request.
  Tree tree;                   // The identity's subtree.
  std::string at;              // The parameter ?at= as a name in .snap. Empty for the present.
  std::string userName = {};   // The name to show on pages, if the identity has only ids.
  std::string accessKey = {};  // Set only for S3.
  Validators (*validators)(const Attr&) = validatorsOf;
  // Computes the ETag and date against which the request's conditions are checked.

  LastLink uploadedLink = LastLink::FOLLOW;
  // With KEEP, an upload replaces a symbolic link instead of following it.

  std::string_view field(std::string_view name) const { return request.fields[name]; }
  bool asks(const char* key) const { return target.query.contains(key); }
  Names inCluster(const Names& names) const { return joined(identity.subtree, names); }
  bool isReserved(const std::string& nameAtTheTop) const;
  // Returns true if the gateway uses the URL of this top-level name itself.

  bool isInternal(const Attr& directory, const std::string& name) const;
  // Returns true for an unfinished file, and for the cluster's /.dfs, also in a snapshot.

  bool lists(const Attr& directory, const std::string& name) const;
  // Returns true if a listing of the target shows this entry, which is neither internal nor
  // reserved.

  page::Context pageContext() const;
  Task<NamesByUid> namesForPage(std::set<uint32_t> uids);
  // Returns no names if the response is not HTML, or the request is anonymous.

  Task<bool> mayAddEntries(std::string directory);
  // Goes by the directory's permissions, and returns true if in doubt.

  Attr told(Attr attr) const;
  // Returns `attr` as clients are to see it: an inode from history gets its original number, on
  // which all gateways agree.

  bool isPast(const Spot& spot) const;  // Returns true for .snap, and below it.
  void checkLoad() const { services.buffers.checkLoad(request.slot->heldByAccount()); }
  Pace pace() const {
    checkLoad();
    return {services.buffers, tree.host().env().clock};
  }
  Task<std::string> readBody(size_t bytesMax);
  // Refuses (413) a longer body. It calls confirmLogin() at the end.

  Task<Form> readForm(const char* knownFields);
  // Reads the fields from the query and, as readBody() does, from the body.

  std::string typedName(const std::string& text) const;
  // Decodes a typed name. If it comes from a page's form, \xHH stands for a byte.

  Task<void> confirmLogin();
  // Call it after a wait whose length the client chooses. Refuses with 401 if the token or its
  // account is gone, and with 403 if the account has lost a group.

  Caller administrator() const;
  // Returns root, acting on behalf of this user. Refuses (403, or 401 without a token) unless the
  // token is an administrator's.

  Task<HeldInode> administeredDirectory();
  // Returns the target, even if the user may not enter it, so use it only for the directory's
  // settings. It follows no symbolic link.

  Response changed(std::string pageUrl) const;
  // Returns 204, or for a form without scripts a 303 to `pageUrl`.

  kj::Promise<HeldInode> find();        // Returns the target, for reading.
  Task<HeldInode> readableDirectory();  // Like find(), for a directory that the user may list.
  Task<HeldInode> presentDirectory();
  // Like readableDirectory(), but refuses history and snapshots.

  Task<Spot> existing(LastLink last);
  // Returns the target, to change or copy it. Refuses (404) if it does not exist.

  Task<Spot> place(Names names, LastLink last);
  // Returns the entry to change or create. Refuses (409) if its parent directory is missing.

  kj::Promise<Spot> again(const Spot& spot);  // Looks the entry up again.
  Task<Turn> turn(std::vector<std::string> subjects);
};

struct SnapPath {
  // The parts of a path DIR/.snap/NAME/REST.
  std::string name;
  Names present;  // DIR/REST
};
std::optional<SnapPath> parseSnapPath(Names names);

Task<std::string> readSmallBody(Services& services, Request& request, size_t bytesMax);
// Refuses (413) a body that is longer than bytesMax.

Task<void> chargeRequest(Services& services, uint32_t uid);
// Counts one operation, and waits for the load limits. REQUIRES: the caller holds no Turn.

bool isProbe(std::string_view name);  // True for healthz, readyz and metrics.
bool wantsHtml(const Request& request);
page::Entry entryOf(std::string name, const Attr& attr);
void addWarning(Response& response, const std::string& text);
// Adds the header DFS-Warning, unless `text` is empty.

Response redirect(unsigned status, std::string url);

}  // namespace dfs::gateway
