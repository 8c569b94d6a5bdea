// dfs watch.

#include "tools/files/watch.h"

#include "common/async/retry.h"
#include "common/program/command_failure.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "fuse-client/vfs/changes.h"
#include "tools/files/files.h"

#include <charconv>

namespace dfs {
namespace {

constexpr uint32_t kWatchWaitMs = 5'000;
constexpr uint64_t kWatchProgressMs = 60'000;

const char* eventWord(Change::Kind kind) {
  constexpr const char* kWords[] = {"created",   "written", "closed", "moved",
                                    "exchanged", "changed", "removed"};
  auto number = static_cast<size_t>(kind);
  return number < std::size(kWords) ? kWords[number] : "rescan";
}

std::string watchedPath(const Change::Place& place) {
  return place.name.empty() ? "." : place.name;
}

bool endsWatch(const Change& change) {
  return change.kind == Change::Kind::REMOVED && change.place.name.empty();
}

class Watcher {
 public:
  Watcher(Job& job, const FileOptions& options, Operand operand, InodeId directory)
      : job_(job), options_(options), operand_(kj::mv(operand)), directory_(directory) {}

  Task<void> run() {
    auto since = options_.since.empty() ? WatchCursor{{}, directory_}
                                        : parseCursor(options_.since).value_or(WatchCursor());
    if (since.directory == directory_) cursor_ = since.feed;
    bool isOther = since.directory != directory_;
    for (bool isFirst = true, isOver = false; !isOver; isFirst = false) {
      auto asked = cursor_;
      auto page = co_await read(isFirst || options_.once ? 0 : kWatchWaitMs);
      page.isGap = page.isGap || std::exchange(isOther, false);
      isOver = options_.once && page.isAtEnd;
      if (isFirst && !options_.once) {
        auto start = asked.isSet() && !page.isGap ? asked : page.next;
        job_.progress().say("dfs: watching " + operand_.given + " from cursor " +
                            cursorText({start, directory_}));
      }
      co_await print(page, isOver || (isFirst && page.changes.empty()));
      if (!page.changes.empty() && endsWatch(page.changes.back())) failGone();
    }
    if (!options_.json)
      job_.progress().say("dfs: the next cursor is " + cursorText({cursor_, directory_}));
  }

 private:
  [[noreturn]] void failGone() {
    failCommand(kExitNotFound, operand_.given + " was removed or moved away");
  }

  Task<ChangePage> read(uint32_t waitMs) {
    ChangeQuery query{
        .cursor = cursor_, .waitMs = waitMs, .trees = {directory_}, .user = job_.tree().caller()};
    auto reading = job_.tree().vfs().changes().read(kj::mv(query));
    if (options_.once)
      reading = withTimeout(job_.remote().env(), 9 * kWatchWaitMs, kj::mv(reading));
    auto page = co_await kj::mv(reading);
    if (page.err() == Errno::NO_ENT) failGone();
    if (!page.ok()) failErrno(operand_.given, page.err());
    cursor_ = page->next;
    co_return kj::mv(*page);
  }

  Task<void> print(const ChangePage& page, bool needsProgress) {
    auto format = options_.json      ? WatchFormat::JSON
                  : options_.cursors ? WatchFormat::TEXT_WITH_CURSOR
                                     : WatchFormat::TEXT;
    std::string text;
    if (page.isGap)
      text = watchLine(
          {.kind = Change::Kind::RESCAN, .subject = {directory_, schema::Kind::DIRECTORY}},
          {cursor_, directory_}, format);
    for (const auto& change : page.changes)
      text += watchLine(change, {cursor_.at(change.next), directory_}, format);
    auto nowMs = job_.remote().env().clock.bootMs();
    if (options_.json &&
        (needsProgress || (text.empty() && nowMs >= printedMs_ + kWatchProgressMs)))
      text +=
          dumped(JsonObject{{"event", "progress"}, {"cursor", cursorText({cursor_, directory_})}}) +
          "\n";
    if (!text.empty()) printedMs_ = nowMs;
    return job_.print(kj::mv(text));
  }

  Job& job_;
  const FileOptions& options_;
  const Operand operand_;
  const InodeId directory_;
  ChangeCursor cursor_;
  uint64_t printedMs_ = 0;
};

}  // namespace

std::string cursorText(const WatchCursor& cursor) {
  const auto& feed = cursor.feed;
  return kj::str(kj::hex(feed.leap), "-", kj::hex(feed.term), "-", kj::hex(feed.name), "-",
                 kj::hex(cursor.directory.value), "-", kj::hex(feed.position.index), "-",
                 kj::hex(feed.position.ordinal))
      .cStr();
}

std::optional<WatchCursor> parseCursor(std::string_view text) {
  WatchCursor cursor;
  auto take = [&text](auto& number) {
    auto [end, error] = std::from_chars(text.begin(), text.end(), number, 16);
    text.remove_prefix(std::min<size_t>(end - text.begin() + 1, text.size()));
    return error == std::errc();
  };
  auto whole = text;
  auto& feed = cursor.feed;
  bool isRead = take(feed.leap) && take(feed.term) && take(feed.name) &&
                take(cursor.directory.value) && take(feed.position.index) &&
                take(feed.position.ordinal);
  if (!isRead || !feed.isSet() || cursorText(cursor) != whole) return std::nullopt;
  return cursor;
}

std::string watchLine(const Change& change, const WatchCursor& after, WatchFormat format) {
  if (format == WatchFormat::JSON) {
    JsonObject record{{"event", eventWord(change.kind)},
                      {"path", watchedPath(change.place)},
                      {"type", kindWord(change.subject.type)}};
    if (change.hasTwoPlaces()) record["from"] = watchedPath(change.from);
    if (change.kind == Change::Kind::CREATED)
      record["existing"] = change.detail == Change::Detail::EXISTING;
    record["cursor"] = cursorText(after);
    return dumped(kj::mv(record)) + "\n";
  }
  auto line =
      (format == WatchFormat::TEXT ? "" : cursorText(after) + "\t") + eventWord(change.kind) + "\t";
  if (change.hasTwoPlaces()) line += shown(watchedPath(change.from)) + "\t";
  return line + shown(watchedPath(change.place)) + "\n";
}

Task<void> watchTree(Job& job, const FileOptions& options, Operand operand) {
  job.endsWithoutList();
  InodeId directory;
  {
    auto found = co_await job.tree().find(operand.path + "/");
    if (found.ok() && job.tree().isPast(**found))
      failCommand(kExitFailed, "history cannot be watched; name a directory outside .snap");
    auto held = co_await job.findDirectory(operand, kToRead | kToSearch);
    directory = held->ino;
  }
  Watcher watcher(job, options, kj::mv(operand), directory);
  co_await watcher.run();
}

}  // namespace dfs
