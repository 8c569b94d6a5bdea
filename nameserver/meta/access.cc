#include "nameserver/meta/access.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"
#include "nameserver/meta/spare_inodes.h"
#include "nameserver/meta/upgrade.h"

#include <algorithm>

namespace dfs::meta {
namespace {

Key<2> keyOfId(const Uuid& id) {
  return key(id.high, id.low);
}

template <typename Record> std::map<Uuid, Record> recordsById(Store& store, Table table) {
  std::map<Uuid, Record> all;
  for (auto cursor = store.from(table, key(0)); cursor->valid(); cursor->next()) {
    all[{keyNumber(cursor->key(), 0), keyNumber(cursor->key(), 1)}] =
        Record::decode(cursor->value());
  }
  return all;
}

size_t countOf(Store& store, Table table) {
  size_t count = 0;
  for (auto cursor = store.from(table, key(0)); cursor->valid(); cursor->next()) ++count;
  return count;
}

void writeRestrictions(Writer& w, const Restrictions& r) {
  w.u64(r.subtree.value).text(r.path).u8(r.readOnly).u8(r.rootSquash).u8(r.fixedUser);
  w.u32(r.uid).u32(r.gid);
}

Restrictions readRestrictions(Reader& r) {
  return {InodeId(r.u64()), r.text(), r.u8() != 0, r.u8() != 0, r.u8() != 0, r.u32(), r.u32()};
}

template <typename Change> void changeRecord(Store& store, Change change) {
  auto record = AccessTables(store).record();
  change(record);
  record.version += 1;
  store.putMeta(MetaKey::ACCESS, record);
  store.moveView();
}

void setAuthority(Store& store, const Authority& authority) {
  KJ_ASSERT(applyRaiseFormat(store, firstFormatWith(Feature::SECURITY)) == Errno::OK);
  auto secrets = AccessTables(store).secrets();
  secrets.authority = authority.secret;
  store.putMeta(MetaKey::SECRETS, secrets);
  changeRecord(store, [&](AccessRecord& record) {
    record.mode = std::max(record.mode, SecurityMode::CONVERTING);
    record.authorities = authority.certificates;
  });
  voidInvitations(store);
}

void closeCluster(Store& store) {
  changeRecord(store, [](AccessRecord& record) { record.mode = SecurityMode::CLOSED; });
}

void setToken(Store& store, const std::string& token) {
  auto secrets = AccessTables(store).secrets();
  secrets.token = token;
  store.putMeta(MetaKey::SECRETS, secrets);
  changeRecord(store, [&](AccessRecord& record) { record.tokenHash = sha256(token); });
}

Errno addInvitation(Context& c, schema::AccessChange::Invite::Reader r) {
  auto all = AccessTables(c.store).invitations();
  if (all.size() >= kInvitationsMax) {
    auto spent =
        std::ranges::find_if(all, [&](auto& one) { return !one.second.isOpen(c.now.sec); });
    if (spent == all.end()) return Errno::NO_SPACE;
    c.store.erase(Table::INVITATION, keyOfId(spent->first));
  }
  InvitationRecord invitation{r.getRole(), fromWire(r.getRestrictions()), r.getCount(),
                              c.now.sec + r.getSeconds()};
  c.store.put(Table::INVITATION, keyOfId(fromWire(r.getInvitation())), invitation.encode());
  return Errno::OK;
}

void putMachine(Store& store, const MachineId& id, const MachineRecord& machine) {
  store.put(Table::MACHINE, keyOfId(id), machine.encode());
  changeRecord(store, [](AccessRecord&) {});
}

Errno enrollMachine(Context& c, schema::AccessChange::Enroll::Reader r) {
  AccessTables tables(c.store);
  auto id = fromWire(r.getMachine()), invitationId = fromWire(r.getInvitation());
  auto refusal = tables.checkEnrollment(invitationId, id, c.now.sec);
  if (refusal != Errno::OK) return refusal;
  if (auto listed = tables.machine(id)) {
    listed->name = r.getName();
    if (c.store.supports(Feature::MACHINE_RENAMING)) putMachine(c.store, id, *listed);
    return Errno::OK;
  }
  MachineRecord machine{Role::SERVER, r.getName(), {}, invitationId, c.now.sec};
  if (auto invitation = c.store.find<InvitationRecord>(Table::INVITATION, keyOfId(invitationId))) {
    invitation->remaining -= 1;
    c.store.put(Table::INVITATION, keyOfId(invitationId), invitation->encode());
    machine.role = invitation->role;
    machine.restrictions = invitation->restrictions;
  }
  if (machine.restrictions.any()) {
    auto subtree = machine.restrictions.subtree ? machine.restrictions.subtree : kRootInode;
    c.store.put(Table::SUBTREE, key(subtree.value), encodeMark());
  }
  putMachine(c.store, id, machine);
  return Errno::OK;
}

Errno applyOneChange(Context& c, schema::AccessChange::Reader change) {
  using Change = schema::AccessChange;
  bool isOpen = AccessTables(c.store).record().mode == SecurityMode::OPEN;
  if (isOpen && !change.isSetAuthority()) return Errno::INVAL;
  switch (change.which()) {
    case Change::SET_AUTHORITY: {
      Authority authority{asString(change.getSetAuthority().getSecret()), {}};
      for (auto der : change.getSetAuthority().getCertificates()) {
        authority.certificates.push_back(asString(der));
      }
      setAuthority(c.store, authority);
      return Errno::OK;
    }
    case Change::CLOSE:
      closeCluster(c.store);
      return Errno::OK;
    case Change::SET_TOKEN:
      setToken(c.store, change.getSetToken());
      return Errno::OK;
    case Change::INVITE:
      return addInvitation(c, change.getInvite());
    case Change::ENROLL:
      return enrollMachine(c, change.getEnroll());
    case Change::REVOKE:
      for (auto id : change.getRevoke()) revokeMachine(c.store, fromWire(id), c.now.sec);
      return Errno::OK;
  }
  KJ_FAIL_REQUIRE("the log holds a change of access that this version does not know");
}

}  // namespace

// --- records ---

RecordBytes AccessRecord::encode() const {
  Writer w;
  w.u8(static_cast<uint8_t>(mode)).u64(version).text(tokenHash);
  for (auto& der : authorities) w.text(der);
  return w.done();
}

AccessRecord AccessRecord::decode(Bytes value) {
  Reader r(value);
  AccessRecord record{
      .mode = static_cast<SecurityMode>(r.u8()), .version = r.u64(), .tokenHash = r.text()};
  while (!r.atEnd()) record.authorities.push_back(r.text());
  return record;
}

RecordBytes SecretsRecord::encode() const {
  return Writer().text(authority).text(token).done();
}

SecretsRecord SecretsRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(SecretsRecord{r.text(), r.text()});
}

RecordBytes MachineRecord::encode() const {
  Writer w;
  w.u8(static_cast<uint8_t>(role)).text(name);
  writeRestrictions(w, restrictions);
  return w.u64(invitation.high)
      .u64(invitation.low)
      .u64(joinedSec)
      .u8(revoked)
      .u64(revokedSec)
      .u64(revokedUnder.high)
      .u64(revokedUnder.low)
      .done();
}

MachineRecord MachineRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(MachineRecord{static_cast<Role>(r.u8()),
                                 r.text(),
                                 readRestrictions(r),
                                 {r.u64(), r.u64()},
                                 static_cast<int64_t>(r.u64()),
                                 r.u8() != 0,
                                 static_cast<int64_t>(r.u64()),
                                 {r.u64(), r.u64()}});
}

RecordBytes InvitationRecord::encode() const {
  Writer w;
  w.u8(static_cast<uint8_t>(role));
  writeRestrictions(w, restrictions);
  return w.u32(remaining).u64(expiresSec).done();
}

InvitationRecord InvitationRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(InvitationRecord{static_cast<Role>(r.u8()), readRestrictions(r), r.u32(),
                                    static_cast<int64_t>(r.u64())});
}

// --- reading ---

AccessRecord AccessTables::record() {
  return store_.read<AccessRecord>(Table::META, key(MetaKey::ACCESS));
}

SecretsRecord AccessTables::secrets() {
  return store_.read<SecretsRecord>(Table::META, key(MetaKey::SECRETS));
}

std::optional<Authority> AccessTables::authority() {
  auto secret = secrets().authority;
  if (secret.empty()) return std::nullopt;
  return Authority{secret, record().authorities};
}

std::optional<MachineRecord> AccessTables::machine(const MachineId& id) {
  return store_.find<MachineRecord>(Table::MACHINE, keyOfId(id));
}

std::map<MachineId, MachineRecord> AccessTables::machines() {
  return recordsById<MachineRecord>(store_, Table::MACHINE);
}

std::map<Uuid, InvitationRecord> AccessTables::invitations() {
  return recordsById<InvitationRecord>(store_, Table::INVITATION);
}

Errno AccessTables::checkEnrollment(const Uuid& invitation, const MachineId& id, int64_t nowSec) {
  if (auto listed = machine(id)) {
    return listed->invitation == invitation && !listed->revoked ? Errno::OK : Errno::EXIST;
  }
  if (invitation) {
    auto found = store_.find<InvitationRecord>(Table::INVITATION, keyOfId(invitation));
    if (!found) return Errno::NO_ENT;
    if (!found->isOpen(nowSec)) return found->remaining == 0 ? Errno::BUSY : Errno::TIMED_OUT;
  }
  return countOf(store_, Table::MACHINE) < kMachinesMax ? Errno::OK : Errno::NO_SPACE;
}

Roster AccessTables::roster() {
  auto access = record();
  Roster roster{access.mode, {}, access.tokenHash};
  if (access.mode == SecurityMode::OPEN) return roster;
  for (auto& [id, machine] : machines()) {
    roster.machines[id] = {machine.revoked ? Role::REVOKED : machine.role, machine.name};
  }
  return roster;
}

// --- changing ---

Errno applyAccessChanges(Context& c, capnp::List<schema::AccessChange>::Reader changes) {
  for (auto change : changes) {
    if (auto err = applyOneChange(c, change); err != Errno::OK) return err;
  }
  return Errno::OK;
}

void revokeMachine(Store& store, const MachineId& id, int64_t nowSec) {
  AccessTables tables(store);
  auto listed = tables.machine(id);
  if (listed ? listed->revoked : countOf(store, Table::MACHINE) >= 2 * kMachinesMax) return;
  auto machine = listed.value_or(MachineRecord());
  machine.revoked = true;
  machine.revokedSec = nowSec;
  machine.revokedUnder = subjectOf(tables.record().authorities.at(0)).value_or(Subject()).key;
  putMachine(store, id, machine);
  dropSpareInodes(store, id);
}

void voidInvitations(Store& store) {
  for (auto& [id, invitation] : AccessTables(store).invitations()) {
    store.erase(Table::INVITATION, keyOfId(id));
  }
}

bool isSecret(KvTable table, Bytes at) {
  return table == kvTable(Table::META) && at == Bytes(key(MetaKey::SECRETS));
}

void writeAuthority(const Authority& authority, schema::Authority::Builder b) {
  b.setSecret(asBytes(authority.secret));
  auto list = b.initCertificates(static_cast<uint32_t>(authority.certificates.size()));
  for (uint32_t i = 0; i < list.size(); ++i) list.set(i, asBytes(authority.certificates[i]));
}

Authority restoreAuthority(Kv& kv, std::string secret) {
  Store store(kv);
  auto authority = Authority::create(KJ_ASSERT_NONNULL(store.cluster()).uuid, kj::mv(secret));
  auto backedUp = AccessTables(store).record().authorities;
  if (!backedUp.empty() && subjectOf(backedUp[0]).value().key == authority.subject().key) {
    authority.certificates = backedUp;  // machines that missed a rotation can still follow it
  }
  setAuthority(store, authority);
  closeCluster(store);
  setToken(store, newToken());
  return authority;
}

}  // namespace dfs::meta
