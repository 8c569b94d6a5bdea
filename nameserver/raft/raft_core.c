// See raft_core.h. Memory that libraft takes over comes from raft_malloc(): the bodies of entries
// travel as one `batch` through the step and are given back with the update.

#include "nameserver/raft/raft_core.h"

#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct RaftCore {
  struct raft raft;
  struct raft_tracer tracer;
  uint64_t commit;
  uint64_t applied;
  uint64_t ledTerm;  // the last term in which this server led
  uint64_t heardMs;  // the last append of a leader
  char problem[160];
};

static void ignoreTrace(struct raft_tracer* tracer, int type, const void* info) {
  // libraft's default writes to stderr.
  (void)tracer;
  (void)type;
  (void)info;
}

RaftCore* raftCoreNew(const RaftCoreOptions* options) {
  RaftCore* core = calloc(1, sizeof *core);
  if (core == NULL) return NULL;
  if (raft_init(&core->raft, NULL, NULL, options->id, options->address) != 0) {
    free(core);
    return NULL;
  }
  core->tracer.version = 2;
  core->tracer.emit = ignoreTrace;
  core->raft.tracer = &core->tracer;
  raft_seed(&core->raft, options->seed);
  raft_set_election_timeout(&core->raft, options->electionMs);
  raft_set_heartbeat_timeout(&core->raft, options->heartbeatMs);
  raft_set_pre_vote(&core->raft, true);
  raft_set_max_inflight_entries(&core->raft, options->inflightMax);
  return core;
}

void raftCoreFree(RaftCore* core) {
  if (core == NULL) return;
  raft_close(&core->raft, NULL);
  free(core);
}

static struct raft_entry* toRaft(const RaftCoreEntry* entries, unsigned count) {
  // NULL: no memory. The bodies lie behind each other in one batch.
  size_t bytes = 8;
  for (unsigned i = 0; i < count; ++i) bytes += (entries[i].bytes + 7) / 8 * 8;
  struct raft_entry* out = raft_calloc(count, sizeof *out);
  char* batch = raft_malloc(bytes);
  if (out == NULL || batch == NULL) {
    raft_free(out);
    raft_free(batch);
    return NULL;
  }
  char* at = batch;
  for (unsigned i = 0; i < count; ++i) {
    out[i].term = entries[i].term;
    out[i].type = (enum raft_entry_type)entries[i].type;
    out[i].buf.base = at;
    out[i].buf.len = entries[i].bytes;
    out[i].batch = batch;
    if (entries[i].bytes > 0) memcpy(at, entries[i].data, entries[i].bytes);
    at += (entries[i].bytes + 7) / 8 * 8;
  }
  return out;
}

static bool fillEntries(const struct raft_update* from, RaftCoreUpdate* update) {
  update->entriesChanged = true;
  update->entriesIndex = from->entries.index;
  update->entryCount = from->entries.n;
  if (from->entries.n == 0) return true;
  update->batch = from->entries.batch[0].batch;
  update->entries = calloc(from->entries.n, sizeof *update->entries);
  if (update->entries == NULL) return false;
  for (unsigned i = 0; i < from->entries.n; ++i) {
    const struct raft_entry* e = &from->entries.batch[i];
    update->entries[i] = (RaftCoreEntry){e->term, (uint32_t)e->type, e->buf.base, e->buf.len};
  }
  return true;
}

static void fillMessage(const RaftCore* core, const struct raft_message* m, RaftCoreMessage* out) {
  out->type = m->type;
  out->peer = m->server_id;
  switch (m->type) {
    case RAFT_APPEND_ENTRIES:
      out->version = m->append_entries.version;
      out->term = m->append_entries.term;
      out->index = m->append_entries.prev_log_index;
      out->indexTerm = m->append_entries.prev_log_term;
      out->commit = m->append_entries.leader_commit;
      out->entryCount = m->append_entries.n_entries;
      break;
    case RAFT_APPEND_ENTRIES_RESULT:
      out->version = m->append_entries_result.version;
      out->term = m->append_entries_result.term;
      out->index = m->append_entries_result.last_log_index;
      out->rejected = m->append_entries_result.rejected;
      out->features = m->append_entries_result.features;
      out->capacity = m->append_entries_result.capacity;
      break;
    case RAFT_REQUEST_VOTE:
      out->version = m->request_vote.version;
      out->term = m->request_vote.term;
      out->index = m->request_vote.last_log_index;
      out->indexTerm = m->request_vote.last_log_term;
      out->disruptLeader = m->request_vote.disrupt_leader;
      out->preVote = m->request_vote.pre_vote;
      break;
    case RAFT_REQUEST_VOTE_RESULT:
      out->version = m->request_vote_result.version;
      out->term = m->request_vote_result.term;
      out->granted = m->request_vote_result.vote_granted;
      out->preVote = m->request_vote_result.pre_vote;
      out->features = m->request_vote_result.features;
      out->capacity = m->request_vote_result.capacity;
      // Guard: a refused pre-vote tells the higher term, or a member with a longer log and a lower term would never be elected.
      if (!out->granted && out->term < raftCoreTerm(core)) out->term = raftCoreTerm(core);
      break;
    case RAFT_INSTALL_SNAPSHOT:
      out->version = m->install_snapshot.version;
      out->term = m->install_snapshot.term;
      out->index = m->install_snapshot.last_index;
      out->indexTerm = m->install_snapshot.last_term;
      break;
    case RAFT_TIMEOUT_NOW:
      out->version = m->timeout_now.version;
      out->term = m->timeout_now.term;
      out->index = m->timeout_now.last_log_index;
      out->indexTerm = m->timeout_now.last_log_term;
      break;
  }
}

static int broken(RaftCore* core, const char* what, uint64_t a, uint64_t b) {
  snprintf(core->problem, sizeof core->problem, "%s (%llu, %llu)", what, (unsigned long long)a,
           (unsigned long long)b);
  return RAFT_CORE_BROKEN;
}

static int check(RaftCore* core, const RaftCoreUpdate* update) {
  uint64_t commit = raft_commit_index(&core->raft);
  if (commit < core->commit)
    return broken(core, "the commit index went back", core->commit, commit);
  core->commit = commit;
  if (commit > raft_last_index(&core->raft)) {
    return broken(core, "the commit index is past the log", commit, raft_last_index(&core->raft));
  }
  if (update->entriesChanged && update->entriesIndex <= core->applied) {
    return broken(core, "an applied entry would be replaced", update->entriesIndex, core->applied);
  }
  if (raft_state(&core->raft) == RAFT_LEADER) {
    core->ledTerm = raft_current_term(&core->raft);
  } else if (core->ledTerm != 0 && core->ledTerm == raft_current_term(&core->raft)) {
    raft_id leader = 0;
    const char* address = NULL;
    raft_leader(&core->raft, &leader, &address);
    if (leader != 0 && leader != core->raft.id) {
      return broken(core, "two leaders in one term", core->ledTerm, leader);
    }
  }
  return RAFT_CORE_OK;
}

static int copyConfiguration(const struct raft_configuration* from, struct raft_configuration* to) {
  raft_configuration_init(to);
  int rv = 0;
  for (unsigned i = 0; i < from->n && rv == 0; ++i) {
    const struct raft_server* server = &from->servers[i];
    rv = raft_configuration_add(to, server->id, server->address, server->role);
  }
  return rv;
}

static int commitConfiguration(RaftCore* core) {
  // libraft wants to be told that its own commit index has passed the last configuration. A leader never removes or demotes itself, so
  // this asks for nothing.
  struct raft* r = &core->raft;
  raft_index index = r->configuration_uncommitted_index;
  if (index == 0 || index > raft_commit_index(r)) return 0;
  struct raft_event event = {.time = r->now, .type = RAFT_CONFIGURATION};
  struct raft_update ignored = {0};
  event.configuration.index = index;
  int rv = copyConfiguration(&r->configuration, &event.configuration.conf);
  return rv != 0 ? rv : raft_step(r, &event, &ignored);
}

static int step(RaftCore* core, uint64_t nowMs, struct raft_event* event, RaftCoreUpdate* update) {
  struct raft_update from;
  memset(&from, 0, sizeof from);
  memset(update, 0, sizeof *update);
  event->time = nowMs;
  int rv = raft_step(&core->raft, event, &from);
  if (rv != 0) return rv;
  update->termOrVote =
      (from.flags & (RAFT_UPDATE_CURRENT_TERM)) != 0 || (from.flags & (RAFT_UPDATE_VOTED_FOR)) != 0;
  update->timeoutMoved = (from.flags & (RAFT_UPDATE_TIMEOUT)) != 0;
  if ((from.flags & (RAFT_UPDATE_ENTRIES)) != 0 && !fillEntries(&from, update)) return RAFT_NOMEM;
  if ((from.flags & (RAFT_UPDATE_MESSAGES)) != 0 && from.messages.n > 0) {
    update->messages = calloc(from.messages.n, sizeof *update->messages);
    if (update->messages == NULL) return RAFT_NOMEM;
    update->messageCount = from.messages.n;
    for (unsigned i = 0; i < from.messages.n; ++i) {
      fillMessage(core, &from.messages.batch[i], &update->messages[i]);
    }
  }
  // Guard: after a start libraft knows only the cut as committed, and the log may be cut further before a leader tells more.
  if (event->type == RAFT_START && core->applied > core->raft.commit_index) {
    core->raft.commit_index = core->applied;
  }
  rv = commitConfiguration(core);
  return rv != 0 ? rv : check(core, update);
}

static int fillMetadata(const RaftCoreCut* cut, struct raft_snapshot_metadata* metadata) {
  struct raft_buffer buffer = {(void*)cut->configuration, cut->configurationBytes};
  int rv = raft_configuration_decode(&buffer, &metadata->configuration);
  metadata->index = cut->index;
  metadata->term = cut->term;
  metadata->configuration_index = cut->configurationIndex;
  return rv;
}

int raftCoreStart(RaftCore* core, uint64_t nowMs, uint64_t term, uint64_t vote,
                  const RaftCoreCut* cut, uint64_t firstIndex, const RaftCoreEntry* entries,
                  unsigned count, RaftCoreUpdate* update) {
  struct raft_event event;
  struct raft_snapshot_metadata metadata;
  struct raft_entry* list = NULL;
  memset(&event, 0, sizeof event);
  memset(&metadata, 0, sizeof metadata);
  memset(update, 0, sizeof *update);
  event.type = RAFT_START;
  event.start.term = term;
  event.start.voted_for = vote;
  event.start.start_index = firstIndex;
  if (cut != NULL) {
    int rv = fillMetadata(cut, &metadata);
    if (rv != 0) return rv;
    event.start.metadata = &metadata;
  }
  if (count > 0) {
    list = toRaft(entries, count);
    if (list == NULL) {
      if (cut != NULL) raft_configuration_close(&metadata.configuration);
      return RAFT_NOMEM;
    }
    event.start.entries = list;
    event.start.n_entries = count;
  }
  int rv = step(core, nowMs, &event, update);
  if (list != NULL) {
    raft_free(list[0].batch);
    raft_free(list);
  }
  return rv;
}

int raftCoreSubmit(RaftCore* core, uint64_t nowMs, const RaftCoreEntry* entries, unsigned count,
                   RaftCoreUpdate* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  memset(update, 0, sizeof *update);
  struct raft_entry* list = toRaft(entries, count);
  if (list == NULL) return RAFT_NOMEM;
  event.type = RAFT_SUBMIT;
  event.submit.entries = list;
  event.submit.n = count;
  int rv = step(core, nowMs, &event, update);
  if (rv > 0) raft_free(list[0].batch);  // else it is the update's
  raft_free(list);
  return rv;
}

int raftCorePersisted(RaftCore* core, uint64_t nowMs, uint64_t index, RaftCoreUpdate* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_PERSISTED_ENTRIES;
  event.persisted_entries.index = index;
  return step(core, nowMs, &event, update);
}

static int stepLeaderTimeout(RaftCore* core, uint64_t nowMs, struct raft_event* event,
                             RaftCoreUpdate* update) {
  // Guard: libraft counts a follower as unreachable if it was silent since the previous timeout, however recent that was, and then
  // holds its next entry until a heartbeat is due. Look back far enough to see the answer to the last heartbeat.
  struct raft* r = &core->raft;
  uint64_t startMs = r->election_timer_start, lookBackMs = 2 * (uint64_t)r->heartbeat_timeout;
  if (nowMs < startMs + lookBackMs && nowMs >= lookBackMs) {
    r->election_timer_start = nowMs - lookBackMs;
  }
  int rv = step(core, nowMs, event, update);
  // Without a majority the same field tells when to step down, which must not come sooner.
  if (r->election_timer_start < startMs) r->election_timer_start = startMs;
  return rv;
}

int raftCoreTimeout(RaftCore* core, uint64_t nowMs, RaftCoreUpdate* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  event.type = RAFT_TIMEOUT;
  if (raftCoreLeads(core)) return stepLeaderTimeout(core, nowMs, &event, update);
  if (raft_state(&core->raft) == RAFT_CANDIDATE && nowMs >= raft_timeout(&core->raft)) {
    // Guard: a failed election starts over with a pre-vote. Else a member that is cut off raises its term for ever.
    core->raft.candidate_state.in_pre_vote = true;
    core->raft.candidate_state.disrupt_leader = false;
  }
  return step(core, nowMs, &event, update);
}

static int stepVote(RaftCore* core, uint64_t nowMs, struct raft_event* event,
                    RaftCoreUpdate* update) {
  struct raft* r = &core->raft;
  // Guard: a follower defends a silent leader only for the election timeout, not until its own random timer ends.
  if (raft_state(r) == RAFT_FOLLOWER && nowMs - core->heardMs >= r->election_timeout) {
    event->receive.message->request_vote.disrupt_leader = true;
  }
  // Guard: whoever is asked votes, for it may have missed its promotion.
  for (unsigned i = 0; i < r->configuration.n; ++i) {
    struct raft_server* self = &r->configuration.servers[i];
    if (self->id != r->id || self->role == RAFT_VOTER) continue;
    self->role = RAFT_VOTER;
    int rv = step(core, nowMs, event, update);
    self->role = RAFT_STANDBY;
    return rv;
  }
  return step(core, nowMs, event, update);
}

static int stepChange(RaftCore* core, uint64_t nowMs, struct raft_event* event,
                      RaftCoreUpdate* update) {
  // Guard: a configuration proves that the one before it is committed. libraft would fall back to an older one if this is truncated.
  struct raft* r = &core->raft;
  raft_index before = r->configuration_uncommitted_index;
  raft_index index = event->receive.message->append_entries.prev_log_index + 1;
  if (before == 0 || before >= index) return step(core, nowMs, event, update);
  struct raft_configuration previous;
  int rv = copyConfiguration(&r->configuration, &previous);
  if (rv == 0) rv = step(core, nowMs, event, update);
  if (rv == 0 && r->configuration_uncommitted_index == index) {
    raft_configuration_close(&r->configuration_committed);
    r->configuration_committed = previous;
    r->configuration_committed_index = before;
  } else {
    raft_configuration_close(&previous);
  }
  return rv;
}

int raftCoreReceive(RaftCore* core, uint64_t nowMs, const RaftCoreMessage* m,
                    RaftCoreUpdate* update) {
  struct raft_event event;
  struct raft_message to;
  struct raft_entry* list = NULL;
  char address[24];
  memset(&event, 0, sizeof event);
  memset(&to, 0, sizeof to);
  memset(update, 0, sizeof *update);
  snprintf(address, sizeof address, "%llu", (unsigned long long)m->peer);
  to.server_id = m->peer;
  to.server_address = address;
  switch (m->type) {
    case RAFT_CORE_APPEND:
      if (m->term == core->ledTerm && m->peer != core->raft.id) {
        return broken(core, "two leaders in one term", m->term, m->peer);
      }
      if (m->term >= raftCoreTerm(core)) core->heardMs = nowMs;
      if (m->entryCount > 0) {
        list = toRaft(m->entries, m->entryCount);
        if (list == NULL) return RAFT_NOMEM;
      }
      to.type = RAFT_APPEND_ENTRIES;
      to.append_entries = (struct raft_append_entries){
          m->version, m->term, m->index, m->indexTerm, m->commit, list, m->entryCount};
      break;
    case RAFT_CORE_APPEND_RESULT:
      to.type = RAFT_APPEND_ENTRIES_RESULT;
      to.append_entries_result = (struct raft_append_entries_result){
          m->version, m->term, m->rejected, m->index, m->features, m->capacity};
      break;
    case RAFT_CORE_VOTE:
      to.type = RAFT_REQUEST_VOTE;
      to.request_vote = (struct raft_request_vote){
          m->version, m->term, m->peer, m->index, m->indexTerm, m->disruptLeader, m->preVote};
      break;
    case RAFT_CORE_VOTE_RESULT:
      // Guard: a late answer to a pre-vote names a term that never began, and libraft would take it.
      if (m->preVote && !(raft_state(&core->raft) == RAFT_CANDIDATE &&
                          core->raft.candidate_state.in_pre_vote)) {
        return RAFT_CORE_OK;
      }
      to.type = RAFT_REQUEST_VOTE_RESULT;
      to.request_vote_result = (struct raft_request_vote_result){
          m->version, m->term, m->granted, m->preVote, m->features, m->capacity};
      break;
    case RAFT_CORE_TIMEOUT_NOW:
      to.type = RAFT_TIMEOUT_NOW;
      to.timeout_now = (struct raft_timeout_now){m->version, m->term, m->index, m->indexTerm};
      break;
    default:
      return RAFT_INVALID;
  }
  event.type = RAFT_RECEIVE;
  event.receive.message = &to;
  bool changes = list != NULL && list[0].type == RAFT_CHANGE;
  int rv = m->type == RAFT_CORE_VOTE ? stepVote(core, nowMs, &event, update)
           : changes                 ? stepChange(core, nowMs, &event, update)
                                     : step(core, nowMs, &event, update);
  raft_free(list);
  return rv;
}

int raftCoreTransfer(RaftCore* core, uint64_t nowMs, uint64_t to, RaftCoreUpdate* update) {
  struct raft_event event = {.type = RAFT_TRANSFER};
  event.transfer.server_id = to;
  return step(core, nowMs, &event, update);
}

int raftCoreCut(RaftCore* core, uint64_t nowMs, const RaftCoreCut* cut, RaftCoreUpdate* update) {
  struct raft_event event;
  memset(&event, 0, sizeof event);
  memset(update, 0, sizeof *update);
  if (cut->index <= core->raft.trail.snapshot.index) return RAFT_CORE_OK;
  event.type = RAFT_SNAPSHOT;
  int rv = fillMetadata(cut, &event.snapshot.metadata);
  if (rv != 0) return rv;
  return step(core, nowMs, &event, update);
}

void raftCoreUpdateFree(RaftCoreUpdate* update) {
  raft_free(update->batch);
  free(update->entries);
  free(update->messages);
  memset(update, 0, sizeof *update);
}

void raftCoreApplied(RaftCore* core, uint64_t index) {
  core->applied = index;
}
uint64_t raftCoreTerm(const RaftCore* core) {
  return raft_current_term(&core->raft);
}
uint64_t raftCoreVote(const RaftCore* core) {
  return raft_voted_for(&core->raft);
}
uint64_t raftCoreCommitIndex(const RaftCore* core) {
  return raft_commit_index(&core->raft);
}
uint64_t raftCoreEntryCount(RaftCore* core) {
  return raft_last_index(&core->raft) - core->raft.trail.offset;
}
uint64_t raftCoreTimeoutMs(const RaftCore* core) {
  return raft_timeout(&core->raft);
}
bool raftCoreLeads(RaftCore* core) {
  return raft_state(&core->raft) == RAFT_LEADER;
}
uint64_t raftCoreLeader(RaftCore* core, uint64_t nowMs) {
  raft_id leader = 0;
  const char* address = NULL;
  raft_leader(&core->raft, &leader, &address);
  if (raftCoreLeads(core)) return core->raft.id;
  // A standby never becomes a candidate, and so never forgets its leader.
  return nowMs - core->heardMs <= 2 * (uint64_t)core->raft.election_timeout ? leader : 0;
}
uint64_t raftCoreMatch(const RaftCore* core, uint64_t id) {
  raft_index match = 0;
  return raft_match_index(&core->raft, id, &match) == 0 ? match : 0;
}
bool raftCoreTransfers(const RaftCore* core) {
  return core->raft.state == RAFT_LEADER && core->raft.leader_state.transferee != 0;
}
bool raftCoreMayReconfigure(const RaftCore* core) {
  return core->raft.configuration_uncommitted_index == 0;
}

const char* raftCoreProblem(RaftCore* core, int code) {
  return code == RAFT_CORE_BROKEN ? core->problem : raft_strerror(code);
}

bool raftCoreDecodeConfiguration(const void* configuration, size_t bytes,
                                 void (*take)(void* context, RaftCoreServer server), void* context) {
  struct raft_configuration decoded;
  struct raft_buffer buffer = {(void*)configuration, bytes};
  if (bytes == 0 || raft_configuration_decode(&buffer, &decoded) != 0) return false;
  for (unsigned i = 0; i < decoded.n; ++i) {
    const struct raft_server* server = &decoded.servers[i];
    take(context, (RaftCoreServer){server->id, server->address, server->role == RAFT_VOTER});
  }
  raft_configuration_close(&decoded);
  return true;
}

size_t raftCoreEncodeConfiguration(const RaftCoreServer* servers, unsigned count, void* into,
                                   size_t intoBytes) {
  struct raft_configuration configuration;
  struct raft_buffer buffer = {NULL, 0};
  size_t bytes = 0;
  raft_configuration_init(&configuration);
  for (unsigned i = 0; i < count; ++i) {
    int role = servers[i].voter ? RAFT_VOTER : RAFT_STANDBY;
    if (raft_configuration_add(&configuration, servers[i].id, servers[i].text, role) != 0) goto out;
  }
  if (raft_configuration_encode(&configuration, &buffer) != 0) goto out;
  if (buffer.len <= intoBytes) {
    memcpy(into, buffer.base, buffer.len);
    bytes = buffer.len;
  }
  raft_free(buffer.base);
out:
  raft_configuration_close(&configuration);
  return bytes;
}
