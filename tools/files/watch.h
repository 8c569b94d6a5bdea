#pragma once
// The cursors and lines of `dfs watch`.
//
// Thread: any; values only.

#include "common/cluster/change.h"

#include <optional>
#include <string>
#include <string_view>

namespace dfs {

struct WatchCursor {
  ChangeCursor feed;
  InodeId directory;  // The watched directory. Its path may name another one by now.
};

std::string cursorText(const WatchCursor& cursor);
std::optional<WatchCursor> parseCursor(std::string_view text);

enum class WatchFormat { TEXT, TEXT_WITH_CURSOR, JSON };
std::string watchLine(const Change& change, const WatchCursor& after, WatchFormat format);

}  // namespace dfs
