#pragma once
// The tables of a secure cluster: its authority, machines and invitations
// (docs/design/security.md). Persisted: see README.md.
//
// Thread: the loop's. Functions of the store alone; results are copies.

#include "common/crypto/certificates.h"
#include "nameserver/meta/context.h"

namespace dfs::meta {

inline constexpr size_t kInvitationsMax = 1024;
// At this limit, used and expired invitations are dropped to make room.

struct AccessRecord {
  SecurityMode mode = SecurityMode::OPEN;
  uint64_t version = 0;  // Rises with each change of the roster or the authority.
  std::string tokenHash = {};
  Certificates authorities = {};

  RecordBytes encode() const;
  static AccessRecord decode(Bytes value);
};

struct SecretsRecord {
  // Backups omit this record.
  std::string authority;
  std::string token;

  RecordBytes encode() const;
  static SecretsRecord decode(Bytes value);
};

struct MachineRecord {
  Role role = Role::NONE;
  // The role with which the machine joined. NONE means that only its revocation is known.

  std::string name;
  Restrictions restrictions;
  Uuid invitation;
  int64_t joinedSec = 0;
  bool revoked = false;
  int64_t revokedSec = 0;
  Uuid revokedUnder = {};
  // The authority at the time of the revocation, whose secret a revoked server may know.

  RecordBytes encode() const;
  static MachineRecord decode(Bytes value);
};

struct InvitationRecord {
  Role role = Role::NONE;
  Restrictions restrictions;
  uint32_t remaining = 0;
  int64_t expiresSec = 0;

  bool isOpen(int64_t nowSec) const { return remaining > 0 && nowSec < expiresSec; }
  RecordBytes encode() const;
  static InvitationRecord decode(Bytes value);
};

class AccessTables {
 public:
  explicit AccessTables(Store store) : store_(kj::mv(store)) {}

  AccessRecord record();
  SecretsRecord secrets();
  std::optional<Authority> authority();
  // Returns nothing if the cluster is open, or was loaded from a backup without its authority.

  std::optional<MachineRecord> machine(const MachineId& id);
  std::map<MachineId, MachineRecord> machines();
  std::map<Uuid, InvitationRecord> invitations();
  Errno checkEnrollment(const Uuid& invitation, const MachineId& id, int64_t nowSec);
  // Returns the result that AccessChange.enroll would have.
  Roster roster();

 private:
  Store store_;
};

Errno applyAccessChanges(Context& c, capnp::List<schema::AccessChange>::Reader changes);
void revokeMachine(Store& store, const MachineId& id, int64_t nowSec);
void voidInvitations(Store& store);
bool isSecret(KvTable table, Bytes key);  // Returns whether the record must be left out of backups.

void writeAuthority(const Authority& authority, schema::Authority::Builder b);

Authority restoreAuthority(Kv& kv, std::string secret);
// Makes a loaded backup a closed cluster under the authority of that secret, and creates a new
// status token. The caller commits. The secret may be the backup's own, a later one of the cluster,
// or newSecret().

}  // namespace dfs::meta
