#include "tools/setup/config_file.h"

#include "common/host/whole_file.h"
#include "common/net/host_port.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/split.h"
#include "tools/setup/host.h"

#include <toml++/toml.h>
#include <unistd.h>

#include <filesystem>
#include <sstream>

namespace dfs {
namespace {

std::string valueText(const toml::node& node) {
  if (node.is_boolean()) return node.value_or(false) ? "true" : "";
  if (!node.is_array()) return node.value_or(std::string());
  std::vector<std::string> items;
  for (auto& item : *node.as_array()) items.push_back(item.value_or(std::string()));
  return joined(items);
}

}  // namespace

std::string defaultNameData() {
  // Not inside an embedded cluster, which somebody may delete as a trial.
  return access("/var/lib/dfs/embedded.json", F_OK) == 0 ? "/var/lib/dfs-name"
                                                         : "/var/lib/dfs/name";
}

ConfigFile::ConfigFile(std::string role, const std::string& stem)
    : role_(std::move(role)),
      path_(kConfigDirectory + ("/" + stem + ".toml")),
      exists_(std::filesystem::exists(path_)) {
  if (!exists_) return;
  check();
  for (auto&& [key, node] : toml::parse_file(path_)) values_[std::string(key)] = valueText(node);
}

void ConfigFile::check() const {
  if (runProgram({"dfs", "config", "check", role_, "--file", path_}).ok()) return;
  failCommand(kExitUsage, path_ + " has an error; `dfs config check` names it");
}

std::string ConfigFile::get(const std::string& key, const std::string& fallback) const {
  auto found = values_.find(key);
  return found == values_.end() || found->second.empty() ? fallback : found->second;
}

std::vector<std::string> ConfigFile::list(const std::string& key) const {
  auto items = split(get(key), ',');
  for (auto& item : items) {
    item.erase(0, item.find_first_not_of(' '));
    if (key == "nameserver") item = withNamePort(item);
  }
  return items;
}

void ConfigFile::suggest(const std::string& key, const std::string& value) {
  if (!exists_) values_[key] = value;
}

void ConfigFile::require(const std::string& key, const std::string& value,
                         const std::string& option) {
  if (exists_ && get(key) != value) {
    failCommand(kExitUsage, option + " asks for " + key + " = " + value + ", but " + path_ +
                                " has " + get(key, "no such setting") +
                                "; leave the option out, or edit the file");
  }
  values_[key] = value;
}

void ConfigFile::write(Rollback& rollback) {
  if (exists_) return;
  std::vector<std::string> command{"dfs", "config", "init", role_, "--file", path_};
  for (auto& [key, value] : values_) command.emplace_back(key + "=").append(value);
  rollback.keepFile(path_);
  mustRun(command, path_ + " cannot be written");
  exists_ = true;
}

void ConfigFile::change(const std::string& key, const std::string& value, Rollback& rollback) {
  if (get(key) == value) return;
  auto text = readWholeFile(path_);
  auto table = toml::parse(text);
  std::ostringstream out;
  std::istringstream in(text);
  auto old = table.contains(key) ? table[key].node()->source() : toml::source_region();
  uint32_t number = 0;
  for (std::string line; std::getline(in, line);) {
    ++number;
    if (number < old.begin.line || number > old.end.line) out << line << "\n";
  }
  if (!value.empty()) out << key << " = " << toml::value(value) << "\n";
  rollback.keepFile(path_);
  rewriteFile(path_, out.str());
  check();
  values_[key] = value;
}

void ConfigFile::disable(Rollback& rollback) {
  rollback.keepFile(path_);
  rollback.keepFile(path_ + ".removed");
  std::filesystem::rename(path_, path_ + ".removed");
  exists_ = false;
}

}  // namespace dfs
