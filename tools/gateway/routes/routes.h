#pragma once
// The handlers for each kind of request; dfs-http(8) lists the requests.
//
// Thread: the loop's. The call outlives the promise and the response's stream.
// Errors: thrown as a Refusal.
// REQUIRES: a route that changes something is not called for an identity that may only read.

#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

// download.cc, listing.cc, archive.cc
Task<Response> getFile(Call& call, HeldInode inode);
Task<Response> getListing(Call& call, HeldInode directory);
Task<Response> getArchive(Call& call);  // Also serves POST, for a long selection.

// upload.cc
Task<Response> putFile(Call& call);
Task<Response> postForm(Call& call);

// resumable.cc
inline constexpr const char* kTusVersion = "1.0.0";
Task<Response> beginUpload(Call& call);
Task<Response> continueUpload(Call& call, std::string id);  // Serves HEAD, PATCH and DELETE.

// names.cc
Task<Response> makeDirectory(Call& call);
Task<Response> removeName(Call& call);
Task<Response> moveName(Call& call);
Task<Response> copyName(Call& call);

// propfind.cc, proppatch.cc, locking.cc
Task<Response> findProperties(Call& call);
Task<Response> patchProperties(Call& call);
Task<Response> lockName(Call& call);
Task<Response> unlockName(Call& call);

// history.cc
Task<Response> getVersions(Call& call);
Task<Response> getDeleted(Call& call);
Task<Response> postRestore(Call& call);

// snapshots.cc, quotas.cc
Task<Response> getSnapshots(Call& call);
Task<Response> createSnapshot(Call& call);
Task<Response> removeSnapshot(Call& call);
Task<Response> getQuotas(Call& call);

// settings.cc
Task<Response> getSettings(Call& call);
Task<Response> postQuota(Call& call);
Task<Response> postSchedule(Call& call);

// find.cc, tokens.cc
Task<Response> findByName(Call& call);
Task<Response> routeTokens(Call& call);
// Serves any method, also for an identity that may only read.

}  // namespace dfs::gateway
