#include "common/cluster/change.h"

#include "common/base/identity.h"

namespace dfs {
namespace {

Change::Subject changeSubjectOf(schema::Change::Subject::Reader from) {
  return {InodeId(from.getIno()), from.getType(), from.getIsGone()};
}

Change::Place changePlaceOf(schema::Change::Place::Reader from) {
  return {InodeId(from.getDirectory()), asString(from.getName())};
}

void putSubject(const Change::Subject& subject, schema::Change::Subject::Builder to) {
  to.setIno(subject.ino.value);
  to.setType(subject.type);
  to.setIsGone(subject.isGone);
}

void putPlace(const Change::Place& place, schema::Change::Place::Builder to) {
  to.setDirectory(place.directory.value);
  to.setName(asBytes(place.name));
}

}  // namespace

ChangeCursor fromWire(schema::ChangeCursor::Reader from) {
  return {from.getLeap(), from.getTerm(), from.getName(), {from.getIndex(), from.getOrdinal()}};
}

void toWire(const ChangeCursor& cursor, schema::ChangeCursor::Builder to) {
  to.setLeap(cursor.leap);
  to.setTerm(cursor.term);
  to.setName(cursor.name);
  to.setIndex(cursor.position.index);
  to.setOrdinal(cursor.position.ordinal);
}

Change fromWire(schema::Change::Reader from) {
  return {.kind = from.getKind(),
          .detail = from.getDetail(),
          .subject = changeSubjectOf(from.getSubject()),
          .other = changeSubjectOf(from.getOther()),
          .place = changePlaceOf(from.getPlace()),
          .from = changePlaceOf(from.getFrom()),
          .next = {from.getIndex(), from.getOrdinal()},
          .ageUs = from.getAgeUs()};
}

void toWire(const Change& change, schema::Change::Builder to) {
  to.setKind(change.kind);
  to.setDetail(change.detail);
  to.setIndex(change.next.index);
  to.setOrdinal(change.next.ordinal);
  to.setAgeUs(change.ageUs);
  putSubject(change.subject, to.initSubject());
  putPlace(change.place, to.initPlace());
  if (!change.hasTwoPlaces()) return;
  putSubject(change.other, to.initOther());
  putPlace(change.from, to.initFrom());
}

}  // namespace dfs
