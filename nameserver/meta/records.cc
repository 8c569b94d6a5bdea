// The bytes of the store's records. Persisted; records_test.cc holds golden bytes of each.

#include "nameserver/meta/records.h"

#include "nameserver/meta/features.h"
#include "nameserver/meta/record_bytes.h"

#include <algorithm>

namespace dfs::meta {
namespace {

constexpr uint8_t kNodeWithRole = 2;
constexpr uint8_t kNodeWithMachine = 3;
constexpr uint8_t kNodeWithClass = 4;
constexpr uint8_t kNodeDrainedByForce = 5;
constexpr uint8_t kNodeWithSetAside = 6;
constexpr uint8_t kChainWithPool = 2;
constexpr uint8_t kChainWithStripes = 3;
constexpr uint8_t kChainWithLatecomers = 4;
constexpr uint8_t kSessionWithMachine = 2;
constexpr uint8_t kWithPast = 2;  // of inodes and entries
constexpr uint8_t kWithGrace = 3;

void writeStripe(Writer& w, const Stripe& stripe) {
  w.u8(stripe.code.data).u8(stripe.code.parity).u8(stripe.isClosed ? 1 : 0);
  w.u64(stripe.manifestsLostAt).u8(static_cast<uint8_t>(stripe.members.size()));
  for (auto& m : stripe.members)
    w.u32(static_cast<uint32_t>(m.node.value)).u8(m.position).u8(m.isStale ? 1 : 0);
}

Stripe readStripe(Reader& r) {
  Stripe stripe{.code = {r.u8(), r.u8()}, .isClosed = r.u8() != 0, .manifestsLostAt = r.u64()};
  KJ_REQUIRE(stripe.code.isValid(), "a stripe has an unknown code");
  stripe.members.resize(r.u8());
  for (auto& m : stripe.members) {
    m = {NodeId(r.u32()), r.u8(), r.u8() != 0};
    KJ_REQUIRE(m.position < stripe.code.width(), "a stripe has a position outside its code");
  }
  return stripe;
}

}  // namespace

RecordBytes Inode::encode() const {
  bool withGrace = touched != 0 || formerUid != 0;
  bool withPast = withGrace || kept || contentsSince != 0;
  Writer w(withGrace ? kWithGrace : withPast ? kWithPast : kVersion);
  w.u8(static_cast<uint8_t>(kind)).u8(mtimeSet ? 1 : 0).u8(trimming ? 1 : 0);
  w.u32(mode).u32(uid).u32(gid).u32(nlink).u32(blockBytes).u32(cuts);
  w.u64(rdev).u64(size).u64(allocated).u64(parent.value);
  w.time(atime).time(mtime).time(ctime).time(btime).text(target);
  if (withPast) w.u8(kept ? 1 : 0).u64(contentsSince);
  if (withGrace) w.u64(touched).u32(formerUid);
  return w.done();
}

Inode Inode::decode(InodeId ino, Bytes value) {
  Reader r(value, kWithGrace);
  Inode i;
  i.ino = ino;
  i.kind = r.kind();
  i.mtimeSet = r.u8() != 0;
  i.trimming = r.u8() != 0;
  i.mode = r.u32();
  i.uid = r.u32();
  i.gid = r.u32();
  i.nlink = r.u32();
  i.blockBytes = r.u32();
  i.cuts = r.u32();
  i.rdev = r.u64();
  i.size = r.u64();
  i.allocated = r.u64();
  i.parent = InodeId(r.u64());
  i.atime = r.time();
  i.mtime = r.time();
  i.ctime = r.time();
  i.btime = r.time();
  i.target = r.text();
  if (value[0] >= kWithPast) {
    i.kept = r.u8() != 0;
    i.contentsSince = r.u64();
  }
  if (value[0] >= kWithGrace) {
    i.touched = r.u64();
    i.formerUid = r.u32();
  }
  r.end();
  return i;
}

RecordBytes Dirent::encode() const {
  Writer w(process != 0 ? kWithGrace : since != 0 ? kWithPast : kVersion);
  w.u64(ino.value).u8(static_cast<uint8_t>(kind)).text(name);
  if (since != 0 || process != 0) w.u64(since);
  if (process != 0) w.u32(process);
  return w.done();
}

Dirent Dirent::decode(Bytes value) {
  Reader r(value, kWithGrace);
  Dirent d{.ino = InodeId(r.u64()), .kind = r.kind(), .name = r.text()};
  if (value[0] >= kWithPast) d.since = r.u64();
  if (value[0] >= kWithGrace) d.process = r.u32();
  r.end();
  return d;
}

RecordBytes RowRecord::encode() const {
  Writer w(holes.empty() ? 1 : 2);
  w.u64(block.value).u32(end).u8(shared ? 1 : 0).u32(cuts);
  if (!holes.empty()) w.text({holes.bytes().begin(), holes.bytes().end()});
  return w.done();
}

RowRecord RowRecord::decode(Bytes value) {
  Reader r(value, 2);
  RowRecord row{.block = BlockId(r.u64()), .end = r.u32(), .shared = r.u8() != 0, .cuts = r.u32()};
  if (value[0] == 2) {
    auto holes = r.text();
    row.holes = HoleMap::decode(kj::arrayPtr(holes.data(), holes.size()).asBytes());
  }
  r.end();
  return row;
}

RecordBytes BlockRecord::encode() const {
  return Writer().u64(ino.value).u64(index).done();
}

BlockRecord BlockRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(BlockRecord{.ino = InodeId(r.u64()), .index = r.u64()});
}

bool TrimRecord::dead(uint64_t index, const RowRecord& row) const {
  if (freed) return true;
  return std::ranges::any_of(cuts,
                             [&](auto& cut) { return cut.from <= index && cut.number > row.cuts; });
}

RecordBytes TrimRecord::encode() const {
  Writer w;
  w.u8(freed ? 1 : 0).u64(next).u16(static_cast<uint16_t>(cuts.size()));
  for (auto& cut : cuts) w.u64(cut.from).u32(cut.number);
  return w.done();
}

TrimRecord TrimRecord::decode(Bytes value) {
  Reader r(value);
  TrimRecord t;
  t.freed = r.u8() != 0;
  t.next = r.u64();
  auto count = r.u16();
  for (uint16_t i = 0; i < count; ++i) t.cuts.push_back({r.u64(), r.u32()});
  r.end();
  return t;
}

RecordBytes XattrRecord::encode() const {
  return Writer().text(name).longText(value).done();
}

XattrRecord XattrRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(XattrRecord{.name = r.text(), .value = r.longText()});
}

void XattrSums::add(const XattrRecord& one) {
  count += 1;
  listBytes += static_cast<uint32_t>(one.name.size() + 1);
  bytes += static_cast<uint32_t>(one.name.size() + one.value.size());
}

void XattrSums::take(const XattrRecord& one) {
  count -= 1;
  listBytes -= static_cast<uint32_t>(one.name.size() + 1);
  bytes -= static_cast<uint32_t>(one.name.size() + one.value.size());
}

RecordBytes XattrSums::encode() const {
  return Writer().u32(count).u32(listBytes).u32(bytes).done();
}

XattrSums XattrSums::decode(Bytes value) {
  Reader r(value);
  return r.endWith(XattrSums{.count = r.u32(), .listBytes = r.u32(), .bytes = r.u32()});
}

RecordBytes SessionRecord::encode() const {
  Writer w(machine ? kSessionWithMachine : kVersion);
  w.u64(acknowledged).u64(last).text(host).text(what);
  if (machine) w.u64(machine.high).u64(machine.low);
  return w.done();
}

SessionRecord SessionRecord::decode(Bytes value) {
  Reader r(value, kSessionWithMachine);
  SessionRecord s{.acknowledged = r.u64(), .last = r.u64(), .host = r.text(), .what = r.text()};
  if (value[0] == kSessionWithMachine) s.machine = {r.u64(), r.u64()};
  r.end();
  return s;
}

RecordBytes EndedRecord::encode() const {
  return Writer().u64(endedMs).u8((clean ? 1 : 0) | (fenced ? 2 : 0)).done();
}

EndedRecord EndedRecord::decode(Bytes value) {
  Reader r(value);
  auto endedMs = r.u64();
  auto flags = r.u8();
  return r.endWith(EndedRecord{endedMs, (flags & 1) != 0, (flags & 2) != 0});
}

RecordBytes Answer::encode() const {
  Writer w(versions.empty() ? 1 : 2);
  w.u16(static_cast<uint16_t>(err)).u64(ino.value).u64(firstInode.value).u32(links).u64(count);
  w.u32(static_cast<uint32_t>(ranges.size()));
  for (auto& range : ranges) w.u32(range.chain).u64(range.first).u64(range.count);
  for (auto& one : versions) w.u64(one.ino.value).u64(one.before).u64(one.after);
  return w.done();
}

Answer Answer::decode(Bytes value) {
  Reader r(value, 2);
  Answer a;
  a.err = static_cast<Errno>(r.u16());
  a.ino = InodeId(r.u64());
  a.firstInode = InodeId(r.u64());
  a.links = r.u32();
  a.count = r.u64();
  auto ranges = r.u32();
  for (uint32_t i = 0; i < ranges; ++i) a.ranges.push_back({r.u32(), r.u64(), r.u64()});
  while (value[0] == 2 && !r.atEnd()) a.versions.push_back({InodeId(r.u64()), r.u64(), r.u64()});
  r.end();
  return a;
}

RecordBytes RangeRecord::encode() const {
  return Writer().u64(first).u64(session.value).done();
}

RangeRecord RangeRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(RangeRecord{.first = r.u64(), .session = SessionId(r.u64())});
}

RecordBytes ClusterRecord::encode() const {
  Writer w(format());
  w.u64(uuid.high).u64(uuid.low).u8(replicas).u32(blockBytes).u8(delaysNames);
  if (raisedFormat != 0) w.u8(hasPast).u8(hasGrace);
  return w.done();
}

uint32_t ClusterRecord::format() const {
  if (raisedFormat != 0) return raisedFormat;
  if (!hasPast) return kNameStoreFormatWithoutPast;
  return hasGrace ? kNameStoreFormatWithGrace : kNameStoreFormatWithoutGrace;
}

ClusterRecord ClusterRecord::decode(Bytes value) {
  Reader r(value, kNameStoreFormat);
  ClusterRecord c;
  c.uuid.high = r.u64();
  c.uuid.low = r.u64();
  c.replicas = r.u8();
  c.blockBytes = r.u32();
  if (!r.atEnd()) c.delaysNames = r.u8() != 0;  // made without it
  c.hasPast = formatOf(value) > kNameStoreFormatWithoutPast;
  c.hasGrace = formatOf(value) > kNameStoreFormatWithoutGrace;
  if (supports(formatOf(value), Feature::GROUPS)) {
    c.raisedFormat = formatOf(value);
    c.hasPast = r.u8() != 0;
    c.hasGrace = r.u8() != 0;
  }
  r.end();
  return c;
}

RecordBytes AppliedRecord::encode() const {
  return Writer().u64(index).u64(term).done();
}

AppliedRecord AppliedRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(AppliedRecord{.index = r.u64(), .term = r.u64()});
}

RecordBytes CountsRecord::encode() const {
  return Writer().u64(inodes).u64(orphans).u64(reclaimBlocks).u64(sessions).u64(nodes).done();
}

CountsRecord CountsRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(CountsRecord{.inodes = r.u64(),
                                .orphans = r.u64(),
                                .reclaimBlocks = r.u64(),
                                .sessions = r.u64(),
                                .nodes = r.u64()});
}

RecordBytes NextRecord::encode() const {
  return Writer().u64(inode).u64(node).u64(view).done();
}

NextRecord NextRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(NextRecord{.inode = r.u64(), .node = r.u64(), .view = r.u64()});
}

RecordBytes HistoryRecord::encode() const {
  return Writer().u64(term).u64(name).u32(leap).u64(leaptMs).done();
}

HistoryRecord HistoryRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(
      HistoryRecord{.term = r.u64(), .name = r.u64(), .leap = r.u32(), .leaptMs = r.u64()});
}

RecordBytes TermRecord::encode() const {
  return Writer().u64(name).u64(first).done();
}

TermRecord TermRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(TermRecord{.name = r.u64(), .first = r.u64()});
}

RecordBytes encodeNumber(uint64_t number) {
  return Writer().u64(number).done();
}

uint64_t decodeNumber(Bytes value) {
  Reader r(value);
  return r.endWith(r.u64());
}

RecordBytes encodeMark() {
  return Writer().done();
}

RecordBytes encodeUnnamedMark() {
  return Writer().u8(1).done();
}

bool isUnnamedMark(Bytes value) {
  return value.size() > encodeMark().size();
}

RecordBytes encodeNode(const NodeInfo& node) {
  bool hasClass = node.storageClass != StorageClass::ANY;
  bool plain = node.zone.empty() && node.role == NodeRole() && !node.machine && !hasClass;
  auto version = hasClass ? kNodeWithClass : node.machine ? kNodeWithMachine : kNodeWithRole;
  if (node.role.isForced) version = kNodeDrainedByForce;
  if (node.setAside.count != 0) {
    plain = false;
    version = kNodeWithSetAside;
  }
  Writer w(plain ? kVersion : version);
  w.u64(node.uuid.high).u64(node.uuid.low).u64(node.incarnation).u64(node.since);
  w.u8(node.online ? 1 : 0).text(node.host).text(node.name).text(node.http);
  w.u16(static_cast<uint16_t>(node.addresses.size()));
  for (auto& address : node.addresses) w.text(address);
  if (plain) return w.done();
  auto& role = node.role;
  w.text(node.zone)
      .u8(static_cast<uint8_t>(role.duty))
      .u64(static_cast<uint64_t>(role.sinceSec))
      .u64(role.bytes);
  w.u64(static_cast<uint64_t>(role.maintainedUntilSec));
  if (version >= kNodeWithMachine) w.u64(node.machine.high).u64(node.machine.low);
  if (version >= kNodeWithClass) w.u8(static_cast<uint8_t>(node.storageClass));
  if (version >= kNodeWithSetAside) {
    w.u8(role.isForced ? 1 : 0).u64(node.setAside.count);
    w.u8(static_cast<uint8_t>(node.setAside.first.size()));
    for (auto block : node.setAside.first) w.u64(block.value);
  }
  return w.done();
}

NodeInfo decodeNode(NodeId id, Bytes value) {
  Reader r(value, kNodeWithSetAside);
  NodeInfo node;
  node.id = id;
  node.uuid.high = r.u64();
  node.uuid.low = r.u64();
  node.incarnation = r.u64();
  node.since = r.u64();
  node.online = r.u8() != 0;
  node.host = r.text();
  node.name = r.text();
  node.http = r.text();
  auto addresses = r.u16();
  for (uint16_t i = 0; i < addresses; ++i) node.addresses.push_back(r.text());
  if (value[0] >= kNodeWithRole) {
    node.zone = r.text();
    node.role = {static_cast<Duty>(r.u8()), static_cast<int64_t>(r.u64()), r.u64(),
                 static_cast<int64_t>(r.u64())};
  }
  if (value[0] >= kNodeWithMachine) node.machine = {r.u64(), r.u64()};
  if (value[0] >= kNodeWithClass) node.storageClass = static_cast<StorageClass>(r.u8());
  node.role.isForced = value[0] == kNodeDrainedByForce;
  if (value[0] >= kNodeWithSetAside) {
    node.role.isForced = r.u8() != 0;
    node.setAside.count = r.u64();
    node.setAside.first.resize(r.u8());
    for (auto& block : node.setAside.first) block = BlockId(r.u64());
  }
  r.end();
  return node;
}

RecordBytes encodeChain(const ChainInfo& chain) {
  uint8_t version = !chain.latecomers.empty() ? kChainWithLatecomers
                    : !chain.stripes.empty()  ? kChainWithStripes
                    : chain.pool != PoolId()  ? kChainWithPool
                                              : kVersion;
  Writer w(version);
  w.u64(chain.epoch).u8(chain.replicas).u16(static_cast<uint16_t>(chain.members.size()));
  for (auto& m : chain.members) {
    w.u32(static_cast<uint32_t>(m.node.value)).u16(static_cast<uint16_t>(m.state));
    w.u64(m.servedFrom);
  }
  if (version >= kChainWithPool)
    w.u8(static_cast<uint8_t>(chain.pool.storageClass)).u8(chain.pool.replicas);
  if (version >= kChainWithStripes) w.u8(static_cast<uint8_t>(chain.stripes.size()));
  for (auto& stripe : chain.stripes) writeStripe(w, stripe);
  if (version >= kChainWithLatecomers) w.u16(static_cast<uint16_t>(chain.latecomers.size()));
  for (auto& late : chain.latecomers) w.u32(static_cast<uint32_t>(late.node.value)).u64(late.epoch);
  return w.done();
}

ChainInfo decodeChain(ChainId id, Bytes value) {
  Reader r(value, kChainWithLatecomers);
  ChainInfo chain;
  chain.id = id;
  chain.epoch = r.u64();
  chain.replicas = r.u8();
  auto members = r.u16();
  for (uint16_t i = 0; i < members; ++i)
    chain.members.push_back({NodeId(r.u32()), static_cast<MemberState>(r.u16()), r.u64()});
  if (value[0] >= kChainWithPool) chain.pool = {static_cast<StorageClass>(r.u8()), r.u8()};
  if (value[0] >= kChainWithStripes) chain.stripes.resize(r.u8());
  for (auto& stripe : chain.stripes) stripe = readStripe(r);
  if (value[0] >= kChainWithLatecomers) chain.latecomers.resize(r.u16());
  for (auto& late : chain.latecomers) late = {NodeId(r.u32()), r.u64()};
  r.end();
  return chain;
}

}  // namespace dfs::meta
