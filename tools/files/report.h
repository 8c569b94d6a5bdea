#pragma once
// What the verbs on files print: tables for people and JSON for programs.
//
// Thread: main's. Strings come in as bytes and leave as common/text/name_text.h has it.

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
  // As this machine knows them, else the numbers. Each is looked up once.
 public:
  const std::string& user(uint32_t uid);
  const std::string& group(uint32_t gid);

 private:
  std::map<uint32_t, std::string> users_, groups_;
};

using JsonObject = nlohmann::ordered_json;
JsonObject jsonTime(Time time);  // zero: null
void addAttributes(const Attr& attr, JsonObject& record);

class JsonList {
  // {"schema":1,"entries":[...]} in pieces, a record to a line.
 public:
  std::string next(const JsonObject& record);
  void markPlanOnly() { isPlanOnly_ = true; }  // the end then says that nothing was changed
  std::string end() const;

 private:
  bool begun_ = false, isPlanOnly_ = false;
};

}  // namespace dfs
