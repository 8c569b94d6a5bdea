// The bytes of every record, as they have been since version 1. A test that fails here means that
// existing stores can no longer be read: make a new version instead.

#include "nameserver/meta/records.h"

#include "nameserver/meta/keys.h"
#include "nameserver/meta/quotas/usage.h"
#include "nameserver/meta/snapshots/snapshot_table.h"
#include "nameserver/meta/subtree.h"

#include <gtest/gtest.h>

namespace dfs::meta {
namespace {

std::string hex(Bytes bytes) {
  std::string text;
  for (auto b : bytes) {
    char two[3];
    std::snprintf(two, sizeof two, "%02x", b);
    text += two;
  }
  return text;
}
std::string hex(const RecordBytes& bytes) {
  return hex(Bytes(bytes.data(), bytes.size()));
}
template <typename Record> std::string again(const Record& record) {
  auto bytes = record.encode();
  return hex(Record::decode(Bytes(bytes.data(), bytes.size())).encode());
}

Inode sampleInode() {
  Inode i;
  i.ino = InodeId(9);
  i.kind = Kind::SYMLINK;
  i.mtimeSet = true;
  i.mode = 0777;
  i.uid = 1;
  i.gid = 2;
  i.nlink = 3;
  i.blockBytes = 4096;
  i.cuts = 4;
  i.rdev = 5;
  i.size = 6;
  i.allocated = 7;
  i.parent = InodeId(8);
  i.atime = {-1, 1};
  i.mtime = {2, 2};
  i.ctime = {3, 3};
  i.btime = {4, 4};
  i.target = "ab";
  return i;
}

TEST(Records, HaveTheBytesOfVersionOne) {
  auto inode = sampleInode();
  auto bytes = inode.encode();
  EXPECT_EQ(hex(bytes),
            "01030100ff01000001000000020000000300000000100000040000000500000000000000"
            "060000000000000007000000000000000800000000000000"
            "ffffffffffffffff01000000020000000000000002000000"
            "030000000000000003000000040000000000000004000000"
            "02006162");
  EXPECT_EQ(hex(Inode::decode(inode.ino, Bytes(bytes.data(), bytes.size())).encode()), hex(bytes));

  Dirent dirent{InodeId(3), Kind::FILE, "x"};
  EXPECT_EQ(hex(dirent.encode()), "01030000000000000001010078");
  RowRecord row{BlockId(ChainId(1), 2), 3, true, 4};
  EXPECT_EQ(hex(row.encode()), "010200000000010000030000000104000000");
  row.holes = HoleMap(unitRange(1, 258));
  EXPECT_EQ(hex(row.encode()), "020200000000010000030000000104000000040001000201");
  EXPECT_EQ(RowRecord::decode(kj::arrayPtr(row.encode().data(), row.encode().size())).holes,
            row.holes);
  BlockRecord block{InodeId(1), 2};
  EXPECT_EQ(hex(block.encode()), "0101000000000000000200000000000000");
  TrimRecord trim{false, 5, {{6, 7}}};
  EXPECT_EQ(hex(trim.encode()), "010005000000000000000100060000000000000007000000");
  XattrRecord xattr{"user.a", "bc"};
  EXPECT_EQ(hex(xattr.encode()), "010600757365722e61020000006263");
  EXPECT_EQ(hex(XattrSums{1, 2, 3}.encode()), "01010000000200000003000000");
  SessionRecord session{1, 2, "h", "w"};
  EXPECT_EQ(hex(session.encode()), "0101000000000000000200000000000000010068010077");
  Answer answer{Errno::EXIST, InodeId(1), InodeId(2), 3, 4, {{5, 6, 7}}};
  EXPECT_EQ(hex(answer.encode()),
            "0106000100000000000000020000000000000003000000040000000000000001000000"
            "0500000006000000000000000700000000000000");
  Answer versioned{.versions = {{InodeId(8), 9, 10}}};
  EXPECT_EQ(hex(versioned.encode()),
            "0200000000000000000000000000000000000000000000000000000000000000000000"
            "080000000000000009000000000000000a00000000000000");
  EXPECT_EQ(hex(encodeNumber(258)), "010201000000000000");
  EXPECT_EQ(hex(RangeRecord{1, SessionId(2)}.encode()), "0101000000000000000200000000000000");
  EXPECT_EQ(hex(EndedRecord{1, true}.encode()), "01010000000000000001");
  EXPECT_EQ(hex(EndedRecord{1, true, true}.encode()), "01010000000000000003");
  auto fenced = EndedRecord{1, false, true}.encode();
  EXPECT_TRUE(EndedRecord::decode(Bytes(fenced.data(), fenced.size())).fenced);
  EXPECT_EQ(hex(ClusterRecord{{1, 2}, 3, 4}.encode()),
            "0201000000000000000200000000000000030400000000");
  EXPECT_EQ(hex(ClusterRecord{{1, 2}, 3, 4, true}.encode()),
            "0201000000000000000200000000000000030400000001");
  EXPECT_EQ(hex(ClusterRecord{{1, 2}, 3, 4, true, true, false, 5}.encode()),
            "05010000000000000002000000000000000304000000010100");
  EXPECT_EQ(hex(HistoryRecord{1, 2, 3, 4}.encode()),
            "010100000000000000020000000000000003000000"
            "0400000000000000");
  EXPECT_EQ(hex(TermRecord{1, 2}.encode()), "0101000000000000000200000000000000");
  EXPECT_EQ(hex(AppliedRecord{1, 2}.encode()), "0101000000000000000200000000000000");
  EXPECT_EQ(hex(NextRecord{1, 2, 3}.encode()),
            "01010000000000000002000000000000000300000000000000");
  EXPECT_EQ(hex(CountsRecord{1, 2, 3, 4, 5}.encode()),
            "0101000000000000000200000000000000030000000000000004000000000000000500000000000000");
  EXPECT_EQ(hex(encodeMark()), "01");
  EXPECT_EQ(hex(encodeUnnamedMark()), "0101");
  EXPECT_EQ(again(dirent), hex(dirent.encode()));
  EXPECT_EQ(again(row), hex(row.encode()));
  EXPECT_EQ(again(trim), hex(trim.encode()));
  EXPECT_EQ(again(xattr), hex(xattr.encode()));
  EXPECT_EQ(again(XattrSums{1, 2, 3}), hex(XattrSums{1, 2, 3}.encode()));
  EXPECT_EQ(again(session), hex(session.encode()));
  EXPECT_EQ(again(answer), hex(answer.encode()));
  EXPECT_EQ(again(ClusterRecord{{1, 2}, 3, 4}), hex(ClusterRecord{{1, 2}, 3, 4}.encode()));
  EXPECT_EQ(again(HistoryRecord{1, 2, 3, 4}), hex(HistoryRecord{1, 2, 3, 4}.encode()));
  EXPECT_EQ(again(TermRecord{1, 2}), hex(TermRecord{1, 2}.encode()));
  EXPECT_EQ(again(CountsRecord{1, 2, 3, 4, 5}), hex(CountsRecord{1, 2, 3, 4, 5}.encode()));
}

TEST(Records, NodesAndChainsComeBackAsTheyWere) {
  NodeInfo node{NodeId(1), {1, 2}, "h", {"a", "b"}, 3, true, "n", "w", 4};
  auto bytes = encodeNode(node);
  EXPECT_EQ(hex(bytes),
            "010100000000000000020000000000000003000000000000000400000000000000"
            "0101006801006e0100770200010061010062");
  EXPECT_EQ(decodeNode(NodeId(1), Bytes(bytes.data(), bytes.size())), node);
  node.zone = "z";
  node.role = {Duty::DRAINING, 5, 6, 7};
  bytes = encodeNode(node);
  EXPECT_EQ(hex(bytes),
            "020100000000000000020000000000000003000000000000000400000000000000"
            "0101006801006e0100770200010061010062"
            "01007a02050000000000000006000000000000000700000000000000");
  EXPECT_EQ(decodeNode(NodeId(1), Bytes(bytes.data(), bytes.size())), node);
  auto late = node;
  late.role.isForced = true;
  late.setAside = {8, {BlockId(9)}};
  bytes = encodeNode(late);
  EXPECT_EQ(hex(bytes),
            "060100000000000000020000000000000003000000000000000400000000000000"
            "0101006801006e0100770200010061010062"
            "01007a02050000000000000006000000000000000700000000000000"
            "0000000000000000000000000000000000"
            "010800000000000000010900000000000000");
  EXPECT_EQ(decodeNode(NodeId(1), Bytes(bytes.data(), bytes.size())), late);
  ChainInfo chain{ChainId(1), 2, 3, {{NodeId(4), MemberState::SYNCING, 5}}};
  bytes = encodeChain(chain);
  EXPECT_EQ(hex(bytes),
            "010200000000000000030100040000000100"
            "0500000000000000");
  EXPECT_EQ(decodeChain(ChainId(1), Bytes(bytes.data(), bytes.size())), chain);
  chain.pool = {StorageClass::SSD, 3};
  bytes = encodeChain(chain);
  EXPECT_EQ(hex(bytes),
            "020200000000000000030100040000000100"
            "05000000000000000103");
  EXPECT_EQ(decodeChain(ChainId(1), Bytes(bytes.data(), bytes.size())), chain);
  chain.stripes = {{{4, 2}, {{NodeId(6), 5, true}, {NodeId(7), 0}}, true, 2}};
  bytes = encodeChain(chain);
  EXPECT_EQ(hex(bytes),
            "030200000000000000030100040000000100"
            "05000000000000000103"
            "01040201020000000000000002060000000501070000000000");
  EXPECT_EQ(decodeChain(ChainId(1), Bytes(bytes.data(), bytes.size())), chain);
  chain.stripes = {};
  chain.latecomers = {{NodeId(9), 2}};
  bytes = encodeChain(chain);
  EXPECT_EQ(hex(bytes),
            "040200000000000000030100040000000100"
            "05000000000000000103"
            "000100090000000200000000000000");
  EXPECT_EQ(decodeChain(ChainId(1), Bytes(bytes.data(), bytes.size())), chain);
  node.storageClass = StorageClass::HDD;
  bytes = encodeNode(node);
  EXPECT_EQ(hex(bytes),
            "040100000000000000020000000000000003000000000000000400000000000000"
            "0101006801006e0100770200010061010062"
            "01007a02050000000000000006000000000000000700000000000000"
            "0000000000000000000000000000000002");
  EXPECT_EQ(decodeNode(NodeId(1), Bytes(bytes.data(), bytes.size())), node);
}

TEST(Records, OfAnotherVersionOrLengthAreNotRead) {
  auto bytes = Dirent{InodeId(3), Kind::FILE, "x"}.encode();
  auto decode = [](const RecordBytes& b) { Dirent::decode(Bytes(b.data(), b.size())); };
  decode(bytes);
  auto newer = bytes;
  newer[0] = 2;
  EXPECT_ANY_THROW(decode(newer));
  auto longer = bytes;
  longer.push_back(0);
  EXPECT_ANY_THROW(decode(longer));
  for (size_t size = 0; size < bytes.size(); ++size) {
    EXPECT_ANY_THROW(decode(RecordBytes(bytes.begin(), bytes.begin() + size)));
  }
}

TEST(Keys, SortAsTheirNumbersDo) {
  EXPECT_EQ(hex(key(1, 0x0203)), "00000000000000010000000000000203");
  EXPECT_EQ(keyNumber(key(1, 2, 3), 2), 3u);
  EXPECT_ANY_THROW(keyNumber(key(1), 1));
  EXPECT_LT(hex(key(255)), hex(key(256)));
}

TEST(Keys, CookiesOfNamesStayAboveTheDotsAndBelow63Bits) {
  for (auto name : {"", "a", "b", "some longer name"}) {
    std::string s(name);
    auto cookie = firstCookie(Bytes(reinterpret_cast<const kj::byte*>(s.data()), s.size()));
    EXPECT_GT(cookie, kCookieDotDot);
    EXPECT_LT(cookie + kTiebreaks, uint64_t(1) << 63);
    EXPECT_EQ(cookie % kTiebreaks, 0u);
  }
}

TEST(Records, OfAPastWithAGracePeriod) {
  auto inode = sampleInode();
  inode.touched = 5;
  inode.formerUid = 6;
  auto bytes = inode.encode();
  EXPECT_EQ(hex(bytes), "03" + hex(sampleInode().encode()).substr(2) +
                            "000000000000000000050000000000000006000000");
  EXPECT_EQ(Inode::decode(inode.ino, Bytes(bytes.data(), bytes.size())).encode(), bytes);
  EXPECT_EQ(again(Dirent{InodeId(2), Kind::FILE, "a", 3, 4}),
            "03020000000000000001010061030000000000000004000000");
  EXPECT_EQ(
      again(PastRecord{InodeId(2), "a", 3, schema::Ending::MOVED, 5, InodeId(6), 7, false, true}),
      "020200000000000000010061030000000000000004050000000600000000000000070000000001");
}

TEST(Records, OfThePast) {
  auto kept = sampleInode();
  kept.kept = true;
  kept.contentsSince = 5;
  auto bytes = kept.encode();
  EXPECT_EQ(hex(bytes), "02" + hex(sampleInode().encode()).substr(2) + "010500000000000000");
  EXPECT_EQ(Inode::decode(kept.ino, Bytes(bytes.data(), bytes.size())).encode(), bytes);
  EXPECT_EQ(again(Dirent{InodeId(2), Kind::FILE, "a", 3}), "020200000000000000010100610300000000000000");
  EXPECT_EQ(again(PastRecord{InodeId(2), "a", 3, schema::Ending::MOVED, 5, InodeId(6)}),
            "010200000000000000010061030000000000000004050000000600000000000000");
  EXPECT_EQ(again(PastLinkRecord{InodeId(2), 3}), "0102000000000000000300000000000000");
  EXPECT_EQ(again(HomeRecord{InodeId(2), InodeId(3)}), "0102000000000000000300000000000000");
  EXPECT_EQ(again(KeepRecord{2, 3, 4}), "0102000000030000000400000000000000");
  EXPECT_EQ(again(PastSums{2, 3, 4, 5, 6, 7}),
            "010200000000000000030000000000000004000000000000000500000000000000060000000000000007000000");
}

TEST(Records, TotalsAndSnapshotsKeepTheirBytes) {
  EXPECT_EQ(again(Totals{{1, 2}, 3}), "01010000000000000002000000000000000300000000000000");
  EXPECT_EQ(again(SnapshotSums{1, 2, 3}), "01010000000000000002000000000000000300000000000000");
  EXPECT_EQ(hex(ScheduleRecord{InodeId(1), 2, 3, {4, true}, 5}.encode()),
            "010300000004000000010500000000000000");
  SnapshotRecord snapshot{1,         InodeId(2), InodeId(3), "p",     "n", {4, 5},
                          {6, true}, 7,          8,          {9, 10}, 11};
  EXPECT_EQ(hex(snapshot.encode()),
            "010200000000000000030000000000000001007001006e0400000000000000050000000600000001"
            "07000000000000000800000009000000000000000a000000000000000b00000000000000");
}

}  // namespace
}  // namespace dfs::meta
