#pragma once
// Raft snapshots, which carry the whole metadata to a member that is new or behind the start of the
// leader's log (N9).
//
// A snapshot is a backup (H7) with its log position. The member downloads it into a file while it
// goes on voting with the state that it has, and then replaces its store and its log with the
// snapshot. README.md has the crash ordering.
//
// Thread: the loop's. The functions throw an error message if the disk fails or is full.

#include "nameserver/backup/dump.h"
#include "nameserver/group/roles.h"

namespace dfs {

class SnapshotSources {
  // The sender's side. Owner: Member; the capabilities that it gives out may outlive it.
 public:
  SnapshotSources(Env& env, ScannedKv& kv, RaftReplicator& replicator);
  ~SnapshotSources() noexcept(false);
  KJ_DISALLOW_COPY(SnapshotSources);

  schema::Group::Snapshot::Client open(MemberId member);
  // Ends any earlier transfer to the same member.

 private:
  class Source;

  Env& env_;
  ScannedKv& kv_;
  RaftReplicator& replicator_;
  std::map<MemberId, Source*> sources_;
};

struct Download {
  GroupAnswer answer;  // The leader's reply.
  LogPosition position = {};
};
Task<Download> downloadSnapshot(Env& env, capnp::Capability::Client door, MemberInfo self,
                                uint32_t format);
// Changes none of the member's existing data. Throws DISCONNECTED if the leader goes away.

Task<void> discardSnapshot(Env& env);  // Removes a download that has not been accepted.

enum class Replace : uint8_t { DATABASE_AND_LOG, DATABASE };
Task<void> acceptSnapshot(Env& env, Replace what = Replace::DATABASE_AND_LOG);
// Accepts the download, so that every start from here on installs it.
// REQUIRES: the replicator is closed, and the log is kept if and only if it has the snapshot's last
// entry. If the log lacks that entry, a quorum without this member has everything that this member
// has ever acknowledged.

Task<void> acceptAsNewMember(Env& env, MemberId id);
// Accepts the download, and also creates a new file with term and vote.

Task<void> discardAcceptedSnapshot(Env& env);

Task<void> installSnapshot(Env& env, ReplicatorOptions options);
// Installs the accepted snapshot, if there is one.
// REQUIRES: the file with term and vote exists, and neither the store nor the log is open.

}  // namespace dfs
