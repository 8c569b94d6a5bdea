// Method: the bytes of the records of a secure cluster. tests/sim/security/security_histories_test.cc has their behaviour.

#include "nameserver/meta/access.h"

#include <gtest/gtest.h>
#include <kj/encoding.h>

namespace dfs::meta {
namespace {

template <typename Record> void expectStoredAs(const Record& record, const std::string& hex) {
  auto bytes = record.encode();
  EXPECT_EQ(kj::encodeHex({bytes.data(), bytes.size()}).cStr(), hex);
  EXPECT_EQ(Record::decode({bytes.data(), bytes.size()}).encode(), bytes);
}

TEST(AccessRecords, KeepTheirBytes) {
  Restrictions restrictions{InodeId(9), "/p", true, false, true, 10, 11};
  const std::string restrictionsHex = "0900000000000000" "02002f70" "010001" "0a000000" "0b000000";
  expectStoredAs(AccessRecord{SecurityMode::CLOSED, 7, "h", {"a", "bc"}},
                 "01" "02" "0700000000000000" "010068" "010061" "02006263");
  expectStoredAs(SecretsRecord{"s", "t"}, "01" "010073" "010074");
  expectStoredAs(MachineRecord{Role::RESTRICTED, "m", restrictions, {1, 2}, 3, true, 4, {5, 6}},
                 "01" "03" "01006d" + restrictionsHex +
                     "0100000000000000" "0200000000000000" "0300000000000000" "01" "0400000000000000"
                     "0500000000000000" "0600000000000000");
  expectStoredAs(InvitationRecord{Role::CLIENT, restrictions, 5, 6},
                 "01" "02" + restrictionsHex + "05000000" "0600000000000000");
  expectStoredAs(SessionRecord{1, 2, "h", "w", {3, 4}},
                 "02" "0100000000000000" "0200000000000000" "010068" "010077" "0300000000000000" "0400000000000000");
}

}  // namespace
}  // namespace dfs::meta
