#pragma once
// libraft's pure core, raft_step(), behind a C interface: raft.h does not compile as C++, and
// raft_core.c is the only file that includes it (L1).
//
// Thread: the loop's. Owner: RaftReplicator.
// Invariants, asked after every step (L1); a step that breaks one answers RAFT_CORE_BROKEN:
//   1. The commit index never goes back and never passes the last index.
//   2. No entry at or below the applied index is replaced.
//   3. A term in which this server leads has no other leader.
// The guards against faults of libraft 0.22.1 are marked "Guard"; README.md lists them.

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct RaftCore RaftCore;

enum { RAFT_CORE_OK = 0, RAFT_CORE_BROKEN = -1 };  // above 0: libraft's codes
enum { RAFT_CORE_COMMAND = 1, RAFT_CORE_BARRIER = 2, RAFT_CORE_CHANGE = 3 };  // as on the disk
enum {
  RAFT_CORE_APPEND = 1,
  RAFT_CORE_APPEND_RESULT,
  RAFT_CORE_VOTE,
  RAFT_CORE_VOTE_RESULT,
  RAFT_CORE_INSTALL_SNAPSHOT,
  RAFT_CORE_TIMEOUT_NOW
};

typedef struct {
  uint64_t term;
  uint32_t type;
  const void* data;
  size_t bytes;
} RaftCoreEntry;

typedef struct {
  // One message to or from a peer. Which fields mean something depends on the type, as in raft.h.
  uint32_t type;
  uint64_t peer;  // where to, or where from
  uint8_t version;
  uint64_t term;
  uint64_t index;      // prev_log_index, last_log_index
  uint64_t indexTerm;  // prev_log_term, last_log_term
  uint64_t commit;     // append: leader_commit
  uint64_t rejected;   // append result
  bool disruptLeader;
  bool preVote;
  bool granted;
  uint16_t features;
  uint16_t capacity;
  const RaftCoreEntry* entries;  // append. Outgoing ones have none: the caller fills them in (L2)
  unsigned entryCount;
} RaftCoreMessage;

typedef struct {
  // What a step asks for, to be done in this order (L2). Freed with raftCoreUpdateFree().
  bool termOrVote;
  bool entriesChanged;
  uint64_t entriesIndex;  // everything from here on is replaced by `entries`
  RaftCoreEntry* entries;
  unsigned entryCount;
  RaftCoreMessage* messages;
  unsigned messageCount;
  bool timeoutMoved;
  void* batch;
} RaftCoreUpdate;

typedef struct {
  // What was cut off the log: all up to `index`.
  uint64_t index;
  uint64_t term;
  uint64_t configurationIndex;
  const void* configuration;
  size_t configurationBytes;
} RaftCoreCut;

typedef struct {
  uint64_t id;
  const char* address;
  uint32_t seed;
  uint32_t electionMs;
  uint32_t heartbeatMs;
  uint32_t inflightMax;
} RaftCoreOptions;

RaftCore* raftCoreNew(const RaftCoreOptions* options);  // NULL: no memory
void raftCoreFree(RaftCore* core);

int raftCoreStart(RaftCore* core, uint64_t nowMs, uint64_t term, uint64_t vote,
                  const RaftCoreCut* cut, uint64_t firstIndex, const RaftCoreEntry* entries,
                  unsigned count, RaftCoreUpdate* update);
// raftCoreApplied() comes first. `cut` is NULL if the log begins with index 1. Bodies are needed of RAFT_CORE_CHANGE entries only.
int raftCoreSubmit(RaftCore* core, uint64_t nowMs, const RaftCoreEntry* entries, unsigned count,
                   RaftCoreUpdate* update);
int raftCorePersisted(RaftCore* core, uint64_t nowMs, uint64_t index, RaftCoreUpdate* update);
int raftCoreTimeout(RaftCore* core, uint64_t nowMs, RaftCoreUpdate* update);
int raftCoreReceive(RaftCore* core, uint64_t nowMs, const RaftCoreMessage* message,
                    RaftCoreUpdate* update);
// REQUIRES of an append: it begins at the commit index or later, and only its first entry may be a configuration.
int raftCoreTransfer(RaftCore* core, uint64_t nowMs, uint64_t to, RaftCoreUpdate* update);
// REQUIRES: it leads, no transfer is under way, and `to` is another voter that has the whole log.
int raftCoreCut(RaftCore* core, uint64_t nowMs, const RaftCoreCut* cut, RaftCoreUpdate* update);
// The log begins later now. libraft counts its entries in 32 bits, so it must hear of each cut. Nothing if it has heard before.
void raftCoreUpdateFree(RaftCoreUpdate* update);
void raftCoreApplied(RaftCore* core, uint64_t index);  // for invariant 2

uint64_t raftCoreTerm(const RaftCore* core);
uint64_t raftCoreVote(const RaftCore* core);
uint64_t raftCoreCommitIndex(const RaftCore* core);
uint64_t raftCoreEntryCount(RaftCore* core);  // in the log, as libraft knows it
uint64_t raftCoreTimeoutMs(const RaftCore* core);
bool raftCoreLeads(RaftCore* core);
uint64_t raftCoreLeader(RaftCore* core, uint64_t nowMs);  // 0: none was heard lately
uint64_t raftCoreMatch(const RaftCore* core, uint64_t id);  // what it has acknowledged to this leader
bool raftCoreTransfers(const RaftCore* core);               // nothing may be submitted meanwhile
bool raftCoreMayReconfigure(const RaftCore* core);          // the last configuration is committed
const char* raftCoreProblem(RaftCore* core, int code);

typedef struct {
  uint64_t id;
  const char* text;  // libraft's address: any text that differs from the others
  bool voter;
} RaftCoreServer;

size_t raftCoreEncodeConfiguration(const RaftCoreServer* servers, unsigned count, void* into,
                                   size_t intoBytes);
// 0: it does not fit, or is no configuration.
bool raftCoreDecodeConfiguration(const void* configuration, size_t bytes,
                                 void (*take)(void* context, RaftCoreServer server), void* context);
// Calls `take` for each server in order; the text lives during the call. False: it is no configuration.

#ifdef __cplusplus
}
#endif
