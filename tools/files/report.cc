#include "tools/files/report.h"

#include "common/text/name_text.h"
#include "common/text/size_text.h"
#include "common/text/time_text.h"
#include "tools/admin/confirmation.h"

#include <grp.h>
#include <pwd.h>

#include <ctime>

namespace dfs {
namespace {

constexpr const char* kListBegin = R"({"schema":1,"entries":[)";

struct KindName {
  const char* word;
  char letter;
};

KindName kindName(schema::Kind kind) {
  // In the order of the schema.
  constexpr KindName kNames[] = {{"unknown", '?'},     {"file", '-'},        {"directory", 'd'},
                                 {"symlink", 'l'},     {"fifo", 'p'},        {"socket", 's'},
                                 {"char-device", 'c'}, {"block-device", 'b'}};
  auto index = static_cast<size_t>(kind);
  return kNames[index < std::size(kNames) ? index : 0];
}

}  // namespace

const char* kindWord(schema::Kind kind) {
  return kindName(kind).word;
}

std::string modeText(const Attr& attr) {
  std::string text(1, kindName(attr.kind).letter);
  for (int who = 2; who >= 0; --who) {
    auto bits = attr.mode >> (3 * who);
    bool special = (attr.mode >> (9 + who) & 1) != 0;
    const char* last = !special ? "-x" : who == 0 ? "Tt" : "Ss";
    text += {(bits & 4) != 0 ? 'r' : '-', (bits & 2) != 0 ? 'w' : '-', last[bits & 1]};
  }
  return text;
}

std::string octalMode(const Attr& attr) {
  char text[8];
  snprintf(text, sizeof text, "%04o", attr.mode & 07777);
  return text;
}

std::string localTime(Time time) {
  time_t seconds = time.sec;
  tm parts{};
  char text[64];
  if (localtime_r(&seconds, &parts) == nullptr) return "@" + std::to_string(time.sec);
  return {text, strftime(text, sizeof text, "%F %T", &parts)};
}

std::string entriesText(uint64_t count) {
  return counted(count, "entry", "entries");
}

const std::string& OwnerNames::user(uint32_t uid) {
  auto& name = users_[uid];
  if (!name.empty()) return name;
  auto* known = getpwuid(uid);
  return name = known != nullptr ? known->pw_name : std::to_string(uid);
}

const std::string& OwnerNames::group(uint32_t gid) {
  auto& name = groups_[gid];
  if (!name.empty()) return name;
  auto* known = getgrgid(gid);
  return name = known != nullptr ? known->gr_name : std::to_string(gid);
}

JsonObject jsonTime(Time time) {
  return time == Time() ? JsonObject() : JsonObject(exactTime(time));
}

void addAttributes(const Attr& attr, JsonObject& record) {
  record.update({{"kind", kindWord(attr.kind)},
                 {"bytes", attr.size},
                 {"mode", octalMode(attr)},
                 {"uid", attr.uid},
                 {"gid", attr.gid},
                 {"modified", exactTime(attr.mtime)}});
}

std::string JsonList::next(const JsonObject& record) {
  return (std::exchange(begun_, true) ? "," : kListBegin) + ("\n" + dumped(record));
}

std::string JsonList::end() const {
  auto plan = R"(,"planOnly":true,"message":)" + dumped(JsonObject(kPlanOnly));
  return std::string(begun_ ? "\n" : kListBegin) + "]" + (isPlanOnly_ ? plan : "") + "}\n";
}

}  // namespace dfs
