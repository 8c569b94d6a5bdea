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
  uint64_t index = 0;    // The index of a log entry.
  uint32_t ordinal = 0;  // The change's number within that entry.
  auto operator<=>(const ChangePosition&) const = default;  // NOLINT(modernize-use-nullptr)
};

struct ChangeCursor {
  // Reading resumes with the first change at or after `position`.
  uint32_t leap = 0;  // `leap`, `term` and `name` identify the history, as in Moment.
  uint64_t term = 0;
  uint64_t name = 0;  // Zero means that the cursor is not set.
  ChangePosition position;

  bool isSet() const { return name != 0; }
  ChangeCursor at(ChangePosition other) const { return {leap, term, name, other}; }
  bool operator==(const ChangeCursor&) const = default;
};

struct Change {
  using Kind = schema::Change::Kind;
  // CREATED    `place` is a new name. With the detail EXISTING, the inode had another name before.
  // WRITTEN    The subject's contents have changed.
  // CLOSED     The file's last writer on some client has closed it, and everything is committed.
  //            With the detail UNCHANGED, nothing was written.
  // MOVED      `from` was renamed to `place`, and replaced `other` if that is set.
  // EXCHANGED  The same as MOVED, but `other` has moved to `from`.
  // CHANGED    The subject's attributes have changed.
  // REMOVED    The name `place` is gone.
  // RESCAN     Anything at or below `place` may have changed.

  using Detail = schema::Change::Detail;

  struct Subject {
    InodeId ino;
    schema::Kind type = schema::Kind::NONE;
    bool isGone = false;  // The inode has lost its last name.

    bool isDirectory() const { return type == schema::Kind::DIRECTORY; }
  };
  struct Place {
    InodeId directory;  // Zero if the place is hidden, or if `name` is a path.
    std::string name;
  };

  Kind kind = Kind::CHANGED;
  Detail detail = Detail::NONE;
  Subject subject = {}, other = {};
  Place place = {}, from = {};
  ChangePosition next = {};  // The position from which to resume after this change.
  uint64_t ageUs = 0;        // The change happened at least this long before it was reported.

  bool hasTwoPlaces() const { return kind == Kind::MOVED || kind == Kind::EXCHANGED; }
};

ChangeCursor fromWire(schema::ChangeCursor::Reader from);
void toWire(const ChangeCursor& cursor, schema::ChangeCursor::Builder to);
Change fromWire(schema::Change::Reader from);
void toWire(const Change& change, schema::Change::Builder to);

}  // namespace dfs
