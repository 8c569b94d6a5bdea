#pragma once
// Finds the media type of a file by the extension of its name.
//
// Thread: any, since the object is immutable. Owner: the gateway.

#include <string>
#include <string_view>
#include <unordered_map>

namespace dfs::gateway {

class MediaTypes {
 public:
  explicit MediaTypes(std::string_view table);
  // `table` has the format of /etc/mime.types. The commonest types are known without it.

  std::string of(std::string_view name) const;

 private:
  void learn(std::string_view table);
  std::unordered_map<std::string, std::string> byEnding_;
};

bool mayRunScripts(std::string_view type);
// Returns true for the types in which a browser runs scripts: HTML, SVG and any XML.

}  // namespace dfs::gateway
