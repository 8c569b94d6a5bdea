#pragma once
// The metadata as a whole, for a member that is new or behind the start of the leader's log (N9).
//
// It is a backup (H7) with its position in the log. The member downloads it into a file while it goes on voting with what it has, and
// then replaces its store and its log by it. README.md has the crash order.
//
// Thread: the loop's. The functions throw a sentence if the disk fails or is full.

#include "nameserver/backup/dump.h"
#include "nameserver/group/roles.h"

namespace dfs {

class SnapshotSources {
  // The sender's side. Owner: Member; the capabilities that it gives out may outlive it.
 public:
  SnapshotSources(Env& env, ScannedKv& kv, RaftReplicator& replicator);
  ~SnapshotSources() noexcept(false);
  KJ_DISALLOW_COPY(SnapshotSources);

  schema::Group::Snapshot::Client open(MemberId member);  // ends an earlier one of that member

 private:
  class Source;

  Env& env_;
  ScannedKv& kv_;
  RaftReplicator& replicator_;
  std::map<MemberId, Source*> sources_;
};

struct Download {
  GroupAnswer answer;  // of the leader
  LogPosition position = {};
};
Task<Download> downloadSnapshot(Env& env, capnp::Capability::Client door, MemberInfo self,
                                uint32_t format);
// Changes nothing that the member has. Throws DISCONNECTED if the leader goes away.

Task<void> discardSnapshot(Env& env);  // that was downloaded

enum class Replace : uint8_t { DATABASE_AND_LOG, DATABASE };
Task<void> acceptSnapshot(Env& env, Replace what = Replace::DATABASE_AND_LOG);
// From here on every start installs the download. REQUIRES: the replicator is closed, and its log is kept exactly if it has the
// snapshot's last entry. If it lacks that, a quorum without this member has all that this one has ever acknowledged.
Task<void> acceptAsNewMember(Env& env, MemberId id);  // also makes the file of term and vote anew
Task<void> discardAcceptedSnapshot(Env& env);

Task<void> installSnapshot(Env& env, ReplicatorOptions options);
// The accepted one, if there is any. REQUIRES: there is a file of term and vote, and neither store nor log is open.

}  // namespace dfs
