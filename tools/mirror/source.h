#pragma once
// The sender's side of a connection: `dfs mirror serve`. It reads one directory, and changes
// nothing but the snapshots that it takes of that directory for mirrors (E7).
//
// Thread: the loop's. The directory and the channel outlive the promise.

#include "tools/mirror/channel.h"
#include "tools/mirror/step_sender.h"

namespace dfs {

Task<bool> serveMirror(MirrorDirectory& directory, MirrorChannel& channel,
                       StepOptions options = {});
// The receiver must ask for the directory by its label. Returns false after a failure, whose reason
// it has sent on the channel.

}  // namespace dfs
