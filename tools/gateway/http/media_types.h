#pragma once
// The media type of a file, by the end of its name.
//
// Thread: any; it does not change. Owner: the gateway.

#include <string>
#include <string_view>
#include <unordered_map>

namespace dfs::gateway {

class MediaTypes {
 public:
  explicit MediaTypes(std::string_view table);
  // As /etc/mime.types has it. The commonest types are known without.
  std::string of(std::string_view name) const;

 private:
  void learn(std::string_view table);
  std::unordered_map<std::string, std::string> byEnding_;
};

bool mayRunScripts(std::string_view type);  // if a browser shows it: HTML, SVG, any XML

}  // namespace dfs::gateway
