#include "tools/gateway/http/conditions.h"

#include "tools/gateway/http/refusal.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr size_t kRangesMax = 64;

bool matches(std::string_view list, const std::optional<Validators>& current, bool weakly) {
  if (!current) return false;
  for (auto tag : itemsOf(list)) {
    if (weakly && tag.starts_with("W/")) tag.remove_prefix(2);
    if (tag == "*" || tag == current->etag) return true;
  }
  return false;
}

std::optional<ByteRange> parseRange(std::string_view text, uint64_t size) {
  if (text.find('-') == text.npos) return {};
  auto head = takeUntil(text, '-');
  auto first = parseNumber(head);
  auto last = parseNumber(text);
  if (head.empty() && last) return ByteRange{size - std::min(*last, size), size};
  if (first && text.empty()) return ByteRange{*first, size};
  if (first && last && *first <= *last) return ByteRange{*first, std::min(*last + 1, size)};
  return {};
}

[[noreturn]] void refuseIf() {
  refuse(400, "the If header is malformed; it looks like (<urn:uuid:...> [\"etag\"])");
}

std::string takeEnclosed(std::string_view& text, char open, char close) {
  if (!text.starts_with(open) || text.find(close) == text.npos) refuseIf();
  std::string inside(takeUntil(text, close).substr(1));
  text = trimmed(text);
  return inside;
}

IfTerm takeTerm(std::string_view& text) {
  IfTerm term;
  term.negated = lowered(text.substr(0, 3)) == "not";
  if (term.negated) text = trimmed(text.substr(3));
  term.isEtag = text.starts_with('[');
  term.value = term.isEtag ? takeEnclosed(text, '[', ']') : takeEnclosed(text, '<', '>');
  return term;
}

}  // namespace

Verdict judge(const Fields& fields, const std::optional<Validators>& current, bool reading) {
  if (fields.has("if-match")) {
    if (!matches(fields["if-match"], current, false)) return Verdict::FAILED;
  } else if (auto since = parseHttpDate(fields["if-unmodified-since"])) {
    if (current && current->modified > *since) return Verdict::FAILED;
  }
  if (fields.has("if-none-match")) {
    if (!matches(fields["if-none-match"], current, true)) return Verdict::GO_ON;
    return reading ? Verdict::NOT_MODIFIED : Verdict::FAILED;
  }
  auto since = parseHttpDate(fields["if-modified-since"]);
  bool unchanged = reading && current && since && current->modified <= *since;
  return unchanged ? Verdict::NOT_MODIFIED : Verdict::GO_ON;
}

std::optional<std::vector<ByteRange>> rangesOf(const Fields& fields, const Validators& current,
                                               uint64_t size) {
  auto list = fields["range"];
  if (lowered(takeUntil(list, '=')) != "bytes") return {};
  auto only = fields["if-range"];
  bool sameDate = !current.dateIsWeak && parseHttpDate(only) == current.modified;
  if (!only.empty() && only != current.etag && !sameDate) return {};
  auto items = itemsOf(list);
  if (items.empty() || items.size() > kRangesMax) return {};
  std::vector<ByteRange> ranges;
  uint64_t total = 0;
  for (auto item : items) {
    auto range = parseRange(item, size);
    if (!range) return {};
    if (range->from >= range->end) continue;
    total += range->end - range->from;
    if (total > size) return {};
    ranges.push_back(*range);
  }
  return ranges;
}

std::vector<IfList> parseIf(std::string_view value) {
  constexpr size_t kIfListsMax = 128;  // each holds a copy of the URL
  std::vector<IfList> lists;
  std::string url;
  for (value = trimmed(value); !value.empty(); value = trimmed(value.substr(1))) {
    if (value.starts_with('<')) url = takeEnclosed(value, '<', '>');
    if (!value.starts_with('(') || lists.size() == kIfListsMax) refuseIf();
    value = trimmed(value.substr(1));
    lists.push_back({url, {takeTerm(value)}});
    while (!value.starts_with(')')) lists.back().terms.push_back(takeTerm(value));
  }
  return lists;
}

}  // namespace dfs::gateway
