// The bytes of the past's records. Persisted; records_test.cc holds golden bytes of each.

#include "nameserver/meta/record_bytes.h"

namespace dfs::meta {
namespace {

constexpr uint8_t kPastWithProcess = 2;

}  // namespace

RecordBytes PastRecord::encode() const {
  bool extended = process != 0 || temporary || shortLived;
  Writer w(extended ? kPastWithProcess : kVersion);
  w.u64(ino.value).text(name).u64(since).u8(static_cast<uint8_t>(ending)).u32(by).u64(queue.value);
  if (extended) w.u32(process).u8(temporary).u8(shortLived);
  return w.done();
}

PastRecord PastRecord::decode(Bytes value) {
  Reader r(value, kPastWithProcess);
  PastRecord record{InodeId(r.u64()), r.text(),        r.u64(), static_cast<schema::Ending>(r.u8()),
                    r.u32(),          InodeId(r.u64())};
  if (value[0] == kPastWithProcess) {
    record.process = r.u32();
    record.temporary = r.u8() != 0;
    record.shortLived = r.u8() != 0;
  }
  r.end();
  return record;
}

RecordBytes PastLinkRecord::encode() const {
  return Writer().u64(of.value).u64(cookie).done();
}

PastLinkRecord PastLinkRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(PastLinkRecord{InodeId(r.u64()), r.u64()});
}

RecordBytes KeepRecord::encode() const {
  return Writer().u32(days).u32(minAgeSec).u64(wholeSince).done();
}

KeepRecord KeepRecord::decode(Bytes value) {
  Reader r(value);
  return r.endWith(KeepRecord{r.u32(), r.u32(), r.u64()});
}

RecordBytes PastSums::encode() const {
  return Writer().u64(last).u64(corrected).u64(crowded).u64(entries).u64(bytes).u32(rules).done();
}

PastSums PastSums::decode(Bytes value) {
  Reader r(value);
  return r.endWith(PastSums{r.u64(), r.u64(), r.u64(), r.u64(), r.u64(), r.u32()});
}

}  // namespace dfs::meta
