#pragma once
// Asks what other sessions did while this client was unreachable. The answer decides whether
// unfinished work may be committed (S8).
//
// Thread: the loop's.

#include "common/async/task.h"
#include "common/base/ids.h"

#include <rpc-schema/namespace.capnp.h>

#include <string>
#include <vector>

namespace dfs {

class Session;

struct WorkOrigin {
  std::vector<SessionId> sessions;  // The sessions of this client that did the work.
  std::vector<InodeId> locked;      // The files on which the mount held a lock meanwhile.
};

struct LastUse {
  std::string path;  // From the cluster's root. Empty if no path is known.
  schema::Session::Writer writer = schema::Session::Writer::UNKNOWN;
  bool lockPassed = false;  // Another session has, or may have, taken one of the locks since.
};

Task<LastUse> askLastUse(Session& session, InodeId ino, WorkOrigin origin);
// `session` outlives the task. If the call fails, the result says that nothing is known.

Task<std::string> pathForLog(Session& session, InodeId directory, std::string name);

std::string recoveredName(const std::string& name, InodeId ino, const Time& now);
// Returns NAME.recovered-SECONDS-INODE, with NAME shortened to fit.

}  // namespace dfs
