#pragma once
// One file in /etc/dfs: what it says, or what it will say once it is written.
//
// Thread: main's.

#include "tools/setup/rollback.h"

#include <map>
#include <string>
#include <vector>

namespace dfs {

inline constexpr const char* kConfigDirectory = "/etc/dfs";
inline constexpr const char* kDefaultStoreData = "/srv/dfs/store";
std::string defaultNameData();

class ConfigFile {
  // Keys are written as in the file. All values are text: a list has commas, a flag is "true".
 public:
  ConfigFile(std::string role, const std::string& stem);
  // Reads STEM.toml if it exists. Throws (usage) if the program that it configures would refuse it.

  const std::string& path() const { return path_; }
  bool exists() const { return exists_; }
  std::string get(const std::string& key, const std::string& fallback = "") const;
  std::vector<std::string> list(const std::string& key) const;

  void suggest(const std::string& key, const std::string& value);
  // Sets a value, but only if the file does not exist yet.

  void require(const std::string& key, const std::string& value, const std::string& option);
  // Sets a value that the user has asked for by `option`. Throws (usage) if the file exists and
  // says something else.

  void write(Rollback& rollback);
  // Creates the file, unless it exists.

  void change(const std::string& key, const std::string& value, Rollback& rollback);
  // Rewrites one line of the file. An empty value removes the setting.

  void disable(Rollback& rollback);
  // Renames the file to PATH.removed.

 private:
  void check() const;

  std::string role_;
  std::string path_;
  bool exists_ = false;
  std::map<std::string, std::string> values_;
};

}  // namespace dfs
