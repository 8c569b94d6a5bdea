#pragma once
// Shapes the append messages of libraft's core so that they fit a frame, a follower's disk and the core's own expectations.
//
// Thread: any (pure functions).

#include "nameserver/raft/peer_transport.h"
#include "nameserver/raft/raft_log.h"

namespace dfs {

std::vector<PeerMessage> splitAppend(PeerMessage append);
// Into messages that each fit a frame. Guard: a configuration is the first entry of its message, or libraft gives it a wrong index.

bool contradicts(const PeerMessage& append, const RaftLog& log, uint64_t commit);
// The sender has another entry where this log has a committed one. Raft rules that out, unless disks were restored from older copies.

void trimToCommit(PeerMessage& append, const RaftLog& log, uint64_t commit);
// Guard: it begins at the follower's commit index at the earliest. libraft would lower that index, or refuse what lies below the cut,
// which aborts the leader. REQUIRES: the append is not of an earlier term than the follower's.

bool trimToRoom(PeerMessage& append, const RaftLog& log);
// Drops the entries for which the log has no room; the leader sends them again. True: there were some.

}  // namespace dfs
