#include "common/host/mount_table.h"

#include "common/text/split.h"

#include <kj/debug.h>
#include <sys/mount.h>
#include <sys/sysmacros.h>

// After <sys/mount.h>, whose enumerators it would otherwise define as macros.
#include <libmount/libmount.h>

namespace dfs {
namespace {

void forEachTableEntry(std::string text, const std::function<void(libmnt_fs*)>& visit) {
  if (text.empty()) return;
  auto* stream = fmemopen(text.data(), text.size(), "r");
  KJ_REQUIRE(stream != nullptr, "out of memory");
  KJ_DEFER(fclose(stream));
  auto* table = mnt_new_table();
  KJ_DEFER(mnt_unref_table(table));
  auto* iterator = mnt_new_iter(MNT_ITER_FORWARD);
  KJ_DEFER(mnt_free_iter(iterator));
  KJ_REQUIRE(table != nullptr && iterator != nullptr, "out of memory");
  // libmount calls realpath() on the stream's name. For "/" that accesses nothing.
  KJ_REQUIRE(mnt_table_parse_stream(table, stream, "/") == 0, "cannot parse a mount table");
  for (libmnt_fs* entry = nullptr; mnt_table_next_fs(table, iterator, &entry) == 0;) visit(entry);
}

std::string tableField(const char* field) {
  return field == nullptr ? "" : field;
}

std::optional<std::string> superblockOption(libmnt_fs* entry, const char* name) {
  char* value = nullptr;
  size_t size = 0;
  if (mnt_optstr_get_option(mnt_fs_get_fs_options(entry), name, &value, &size) != 0) return {};
  return value == nullptr ? "" : std::string(value, size);
}

std::string withoutRootDevice(const std::string& mountInfo) {
  // For this source libmount searches the real device, which can mean probing every disk for a tag.
  constexpr std::string_view kSource = " /dev/root ";
  std::string text;
  for (auto& line : split(mountInfo, '\n')) {
    auto at = line.find(kSource, line.find(" - "));
    if (at != std::string::npos) line.replace(at, kSource.size(), " none ");
    text += line + "\n";
  }
  return text;
}

}  // namespace

std::vector<MountInfoEntry> parseMountInfo(const std::string& text) {
  std::vector<MountInfoEntry> entries;
  forEachTableEntry(withoutRootDevice(text), [&](libmnt_fs* entry) {
    MountLine mount;
    mount.major = major(mnt_fs_get_devno(entry));
    mount.minor = minor(mnt_fs_get_devno(entry));
    mount.owner = strtoul(superblockOption(entry, "user_id").value_or("0").c_str(), nullptr, 10);
    mount.group = strtoul(superblockOption(entry, "group_id").value_or("0").c_str(), nullptr, 10);
    mount.point = tableField(mnt_fs_get_target(entry));
    mount.root = tableField(mnt_fs_get_root(entry));
    if (mount.root == "/") mount.root.clear();
    mount.type = tableField(mnt_fs_get_fstype(entry));
    mount.options = tableField(mnt_fs_get_vfs_options(entry));
    mount.readOnly = superblockOption(entry, "ro").has_value();
    entries.push_back({mnt_fs_get_id(entry), mnt_fs_get_parent_id(entry), kj::mv(mount)});
  });
  return entries;
}

std::optional<FstabEntry> parseFstabLine(std::string line) {
  std::optional<FstabEntry> found;
  // libmount rejects a line with a comment or other text in place of the two numbers, but systemd
  // mounts it. So trailing words are dropped until it parses.
  for (auto end = line.size(); !found && end != std::string::npos; end = line.find_last_of(" \t")) {
    line.resize(end);
    forEachTableEntry(line, [&](libmnt_fs* entry) {
      found = {tableField(mnt_fs_get_source(entry)), tableField(mnt_fs_get_target(entry)),
               tableField(mnt_fs_get_fstype(entry))};
    });
  }
  if (found && found->point.size() > 1 && found->point.ends_with('/')) found->point.pop_back();
  return found;
}

std::string escapeFstabField(const std::string& text) {
  char* escaped = mnt_mangle(text.c_str());
  KJ_REQUIRE(escaped != nullptr, "out of memory");
  KJ_DEFER(free(escaped));
  return escaped;
}

}  // namespace dfs
