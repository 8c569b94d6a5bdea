#pragma once
// What the subcommands on files print: tables for people and JSON for programs.
//
// Thread: main's. Strings come in as bytes, and are escaped as common/text/name_text.h says.

#include "common/text/table_text.h"
#include "fuse-client/vfs/vfs.h"

#include <nlohmann/json.hpp>

#include <map>
#include <string>
#include <vector>

namespace dfs {

const char* kindWord(schema::Kind kind);  // "file", "directory", "symlink", ...
std::string modeText(const Attr& attr);   // "drwxr-xr-x"
std::string octalMode(const Attr& attr);  // "0755"
std::string localTime(Time time);         // "2026-01-31 12:00:00", which parseTime() reads
std::string entriesText(uint64_t count);  // "1 entry"

class OwnerNames {
  // Gives the names that this machine has for ids, or else the numbers. Each id is looked up once.
 public:
  const std::string& user(uint32_t uid);
  const std::string& group(uint32_t gid);

 private:
  std::map<uint32_t, std::string> users_, groups_;
};

using JsonObject = nlohmann::ordered_json;
JsonObject jsonTime(Time time);  // Returns null for a zero time.
void addAttributes(const Attr& attr, JsonObject& record);

class JsonList {
  // Writes {"schema":1,"entries":[...]} in pieces, with one record on each line.
 public:
  std::string next(const JsonObject& record);
  void markPlanOnly() { isPlanOnly_ = true; }  // Makes end() say that nothing was changed.
  std::string end() const;

 private:
  bool begun_ = false, isPlanOnly_ = false;
};

}  // namespace dfs
