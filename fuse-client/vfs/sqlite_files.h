#pragma once
// Recognizes SQLite's locks and files (V11). SQLite locks DATABASE and DATABASE-shm, and these
// locks protect DATABASE-journal and DATABASE-wal too.
//
// Thread: any; pure functions.

#include "common/posix/file_lock.h"

#include <optional>
#include <string>

namespace dfs {

inline std::optional<std::string> sqliteDatabaseOf(const std::string& locked, LockSpan span) {
  // Returns the name of the database, if a lock of that span in a file of that name looks like
  // SQLite's.
  constexpr LockSpan kInDatabase{0x40000000, 0x400001ff}, kInIndex{120, 128};
  bool isIndex = locked.ends_with("-shm");
  auto bytes = isIndex ? kInIndex : kInDatabase;
  if (bytes.with(span) != bytes) return std::nullopt;
  return locked.substr(0, isIndex ? locked.rfind('-') : std::string::npos);
}

inline bool mayBePartOf(const std::string& name, const std::string& database) {
  // An empty name is unknown, and may match anything.
  return name.empty() || database.empty() || name == database || name.starts_with(database + "-");
}

}  // namespace dfs
