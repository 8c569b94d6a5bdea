#include "tools/gateway/http/media_types.h"

#include "tools/gateway/http/fields.h"

#include <sstream>

namespace dfs::gateway {

MediaTypes::MediaTypes(std::string_view table) {
  learn(
      "text/plain txt log\n text/html html htm\n text/css css\n text/javascript js\n"
      "application/json json\n application/pdf pdf\n application/xml xml\n"
      "image/png png\n image/jpeg jpg jpeg\n image/gif gif\n image/webp webp\n"
      "image/svg+xml svg\n audio/mpeg mp3\n video/mp4 mp4\n video/webm webm\n");
  learn(table);
}

void MediaTypes::learn(std::string_view table) {
  while (!table.empty()) {
    auto line = takeUntil(table, '\n');
    std::istringstream words(lowered(takeUntil(line, '#')));
    std::string type;
    words >> type;
    for (std::string ending; words >> ending;) byEnding_.emplace(ending, type);
  }
}

std::string MediaTypes::of(std::string_view name) const {
  auto dot = name.rfind('.');
  auto found = dot == name.npos ? byEnding_.end() : byEnding_.find(lowered(name.substr(dot + 1)));
  if (found == byEnding_.end()) return "application/octet-stream";
  return found->second + (found->second.starts_with("text/") ? "; charset=utf-8" : "");
}

bool mayRunScripts(std::string_view type) {
  auto plain = mainValueOf(type);
  return plain.ends_with("html") || plain.ends_with("xml");
}

}  // namespace dfs::gateway
