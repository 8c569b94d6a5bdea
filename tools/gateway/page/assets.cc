// The files that pages load, as the build has embedded them.

#include "tools/gateway/page/page.h"

namespace dfs::page {
namespace {

struct Embedded {
  std::string_view name, etag, bytes;
};

constexpr Embedded kEmbedded[] = {
#include "page_assets.inc"
};

std::string_view typeOf(std::string_view name) {
  if (name.ends_with(".css")) return "text/css; charset=utf-8";
  if (name.ends_with(".js")) return "text/javascript; charset=utf-8";
  return "image/svg+xml";
}

}  // namespace

std::optional<Asset> asset(std::string_view name) {
  for (auto& file : kEmbedded) {
    if (file.name == name) return Asset{typeOf(name), file.bytes, file.etag};
  }
  return std::nullopt;
}

}  // namespace dfs::page
