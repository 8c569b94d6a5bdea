#pragma once
// One entry of the change feed, and positions in it (docs/design/changes.md).
//
// Thread: any; values only.

#include "common/cluster/moment.h"

#include <rpc-schema/namespace.capnp.h>

#include <compare>
#include <string>

namespace dfs {

struct ChangePosition {
  uint64_t index = 0;                                       // of a log entry
  uint32_t ordinal = 0;                                     // among its changes
  auto operator<=>(const ChangePosition&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct ChangeCursor {
  // Reading resumes with the first change at or after `position`.
  uint32_t leap = 0;  // these three identify the history, as in Moment
  uint64_t term = 0;
  uint64_t name = 0;  // 0: there is no cursor
  ChangePosition position;

  bool isSet() const { return name != 0; }
  ChangeCursor at(ChangePosition other) const { return {leap, term, name, other}; }
  bool operator==(const ChangeCursor&) const = default;
};

struct Change {
  using Kind = schema::Change::Kind;
  // CREATED    `place` is a new name. Detail EXISTING: of an inode that had another before.
  // WRITTEN    its contents have changed.
  // CLOSED     its last writer on some client has closed it, and all is committed. Detail UNCHANGED: nothing was written.
  // MOVED      `from` became `place`, and replaced `other` if there is one.
  // EXCHANGED  likewise, but `other` has moved to `from`.
  // CHANGED    its attributes have.
  // REMOVED    the name `place` is gone.
  // RESCAN     anything at or below `place` may have changed.
  using Detail = schema::Change::Detail;

  struct Subject {
    InodeId ino;
    schema::Kind type = schema::Kind::NONE;
    bool isGone = false;  // it has lost its last name

    bool isDirectory() const { return type == schema::Kind::DIRECTORY; }
  };
  struct Place {
    InodeId directory;  // 0: it is hidden, or `name` is a path
    std::string name;
  };

  Kind kind = Kind::CHANGED;
  Detail detail = Detail::NONE;
  Subject subject = {}, other = {};
  Place place = {}, from = {};
  ChangePosition next = {};  // from where to resume after it
  uint64_t ageUs = 0;        // it happened at least so long before it was reported

  bool hasTwoPlaces() const { return kind == Kind::MOVED || kind == Kind::EXCHANGED; }
};

ChangeCursor fromWire(schema::ChangeCursor::Reader from);
void toWire(const ChangeCursor& cursor, schema::ChangeCursor::Builder to);
Change fromWire(schema::Change::Reader from);
void toWire(const Change& change, schema::Change::Builder to);

}  // namespace dfs
