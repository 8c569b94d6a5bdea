#pragma once
// Shapes the append messages of libraft's core so that they fit a frame, a follower's disk and the
// core's own expectations.
//
// Thread: any (pure functions).

#include "nameserver/raft/peer_transport.h"
#include "nameserver/raft/raft_log.h"

namespace dfs {

std::vector<PeerMessage> splitAppend(PeerMessage append);
// Splits an append into messages that each fit a frame. A configuration always begins a message,
// because libraft would otherwise give it a wrong index.

bool contradicts(const PeerMessage& append, const RaftLog& log, uint64_t commit);
// Returns whether the sender has a different entry where this log has a committed one. Raft rules
// that out, unless disks were restored from older copies.

void trimToCommit(PeerMessage& append, const RaftLog& log, uint64_t commit);
// Trims the append so that it begins no earlier than the follower's commit index. Otherwise libraft
// would lower that index, or refuse entries below the start of the compacted log, which aborts the
// leader. REQUIRES: the append is not of an earlier term than the follower's.

bool trimToRoom(PeerMessage& append, const RaftLog& log);
// Drops the entries for which the log has no room; the leader sends them again. Returns whether any
// were dropped.

}  // namespace dfs
