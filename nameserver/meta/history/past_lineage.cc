#include "nameserver/meta/history/past_lineage.h"

#include <algorithm>
#include <cctype>
#include <set>

namespace dfs::meta {
namespace {

constexpr size_t kSuccessorsMax = 64;  // that are looked at, beside the newest of each name
constexpr size_t kRenamesMax = 64;     // of one document, that are followed
constexpr int kBackupNamesMax = 16;    // of one inode, as `log.1`, `log.2` ...

struct Affixes {
  std::string_view prefix, suffix;
};
constexpr Affixes kEditorCopies[] = {
    {".", ".un~"}, {".", ".swp"},      {".", ".swo"}, {".", ".swn"},       {"", ".swp"},
    {"", ".swo"},  {".", ".kate-swp"}, {"#", "#"},    {"", "~"},           {"", ".bak"},
    {"", ".orig"}, {"", ".save"},      {"", ".tmp"},  {"", "___jb_tmp___"}};

std::vector<std::string> originalsOf(const std::string& copy) {
  std::vector<std::string> names;
  for (auto [prefix, suffix] : kEditorCopies) {
    auto added = prefix.size() + suffix.size();
    if (copy.size() > added && copy.starts_with(prefix) && copy.ends_with(suffix))
      names.push_back(copy.substr(prefix.size(), copy.size() - added));
  }
  return names;
}

bool isNamedAfter(const std::string& backup, const std::string& name) {
  return backup.size() > name.size() && backup.starts_with(name) &&
         std::ispunct(static_cast<unsigned char>(backup[name.size()])) != 0;
}

bool isSameName(const PastItem& a, const PastItem& b) {
  return a.of == b.of && a.name == b.name;
}

PastItem newestOfName(Store& store, PastItem known, uint64_t before = UINT64_MAX) {
  // Cursors do not go backwards, hence a bisection over time.
  for (auto high = std::min(store.past().last, before - 1); known.until < high;) {
    auto middle = high - (high - known.until) / 2;
    auto later = firstPast(store, known.of, known.cookie, middle);
    if (later && later->cookie == known.cookie && later->until < before) {
      known = *later;
    } else {
      high = middle - 1;
    }
  }
  return known;
}

class DocumentWalk {
 public:
  DocumentWalk(Store& store, kj::FunctionParam<bool(const PastItem&)>& visit)
      : store_(store), visit_(visit) {}

  void name(InodeId directory, const std::string& name, uint64_t until, size_t renames) {
    // What had that name up to `until`.
    std::vector<PastItem> versions;
    uint64_t since = 0;
    eachOfName(store_, directory, name, [&](const PastItem& item) {
      if (endOf(item) > until) return;
      if (renames > 0 && !versions.empty() && isUnrelated(versions.back(), item)) {
        versions.clear();
        since = item.since;
      }
      versions.push_back(item);
    });
    if (versions.empty() || heldInode(store_, versions.back().ino).directory()) return;
    for (auto& copyName : editorCopiesOf(name)) {
      eachOfName(store_, directory, copyName, [&](const PastItem& copy) {
        if (goesOn_ && copy.until > since && copy.since < until && isLastName(copy))
          wholeInode(copy.ino);
      });
    }
    for (auto& one : versions) version(one, renames);
  }

 private:
  static bool isUnrelated(const PastItem& before, const PastItem& item) {
    return before.ending == schema::Ending::DELETED && before.until + kOneActionNanos < item.since;
  }
  bool isLastName(const PastItem& item) {
    return placeOf(store_, item.ino).value().until == item.until;
  }

  void version(const PastItem& item, size_t renames) {
    if (!goesOn_ || seen_.contains(item.ino) || heldInode(store_, item.ino).directory()) return;
    auto document = item.until == 0 ? item : documentName(store_, item.ino);
    if (!isSameName(document, item)) {
      // It belongs to another document, but for what it contained under this name.
      return contents(item.ino, item.since, item.until);
    }
    seen_.insert(item.ino);
    std::vector<PastItem> names;
    for (auto one = holderOf(store_, item.ino); one;
         one = holderOf(store_, item.ino, one->until - 1)) {
      if (one->until == item.until) continue;
      if (goesOn_ && one->until < endOf(item) && renames < kRenamesMax && isWorthWalking(*one))
        name(one->of, one->name, one->until, renames + 1);
      names.push_back(*one);
    }
    contents(item.ino, 0, UINT64_MAX);
    for (auto& one : names) offer(one);
    if (item.until != 0) offer(item);
  }

  bool isWorthWalking(const PastItem& former) {
    // A temporary name that each save uses again is walked once.
    bool wasBrief = former.until - former.since < kOneActionNanos;
    return !wasBrief || temporaries_.emplace(former.of, former.name).second;
  }

  void wholeInode(InodeId ino) {
    if (heldInode(store_, ino).directory()) return;
    contents(ino, 0, UINT64_MAX);
    std::vector<PastItem> names;
    for (auto one = holderOf(store_, ino); one; one = holderOf(store_, ino, one->until - 1))
      names.push_back(*one);
    for (auto one = names.rbegin(); one != names.rend(); ++one) offer(*one);
  }

  void contents(InodeId file, uint64_t since, uint64_t until) {
    for (auto one = firstPast(store_, file, kCookieHead, since);
         goesOn_ && one && one->until <= until;
         one = firstPast(store_, file, kCookieHead, one->until + 1))
      offer(*one);
  }

  void offer(const PastItem& item) { goesOn_ = goesOn_ && visit_(item); }

  Store& store_;
  kj::FunctionParam<bool(const PastItem&)>& visit_;
  std::set<InodeId> seen_;
  std::set<std::pair<InodeId, std::string>> temporaries_;
  bool goesOn_ = true;
};

}  // namespace

PastItem documentName(Store& store, InodeId ino) {
  auto last = placeOf(store, ino).value();
  if (last.until == 0) return last;
  auto earlier = holderOf(store, ino, last.until - 1);
  for (int i = 0; earlier && i < kBackupNamesMax; ++i) {
    if (auto next = successorOf(store, *earlier)) {
      bool duringSave = i == 0 && last.ending == schema::Ending::DELETED &&
                        next->since <= last.until && last.until - earlier->until < kOneActionNanos;
      if (duringSave || isNamedAfter(last.name, earlier->name)) return *earlier;
    }
    earlier = holderOf(store, ino, earlier->until - 1);
  }
  return last;
}

std::vector<PastItem> laterVersions(Store& store, const PastItem& name) {
  std::vector<PastItem> found, names{name};
  auto follow = [&names](const PastItem& next) {
    auto isKnown = [&next](auto& one) { return isSameName(one, next) && one.until <= next.until; };
    if (next.until != 0 && names.size() < kRenamesMax &&
        std::none_of(names.begin(), names.end(), isKnown))
      names.push_back(next);
  };
  bool isFile = !heldInode(store, name.ino).directory();
  if (auto document = documentName(store, name.ino); isFile && document.until != 0) {
    follow(document);
    auto original = document;
    original.until = document.since + 1;
    for (auto& text : originalsOf(document.name)) {
      original.name = text;
      original.cookie = firstCookie(bytesOf(text));
      follow(original);
    }
  }
  for (size_t i = 0; i < names.size(); ++i) {
    for (auto next = successorOf(store, names[i]); next; next = successorOf(store, *next)) {
      if (next->until != 0 && found.size() >= kSuccessorsMax) next = newestOfName(store, *next);
      found.push_back(*next);
      if (isFile && next->ending == schema::Ending::MOVED) follow(documentName(store, next->ino));
    }
  }
  return found;
}

void eachEntryOfDocument(Store& store, InodeId directory, const std::string& name,
                         kj::FunctionParam<bool(const PastItem&)> visit) {
  DocumentWalk(store, visit).name(directory, name, UINT64_MAX, 0);
}

std::optional<PastItem> lastEndedBefore(Store& store, InodeId directory, const std::string& name,
                                        uint64_t before) {
  auto first = firstPast(store, directory, firstCookie(bytesOf(name)));
  if (!first || first->name != name || first->until >= before) return std::nullopt;
  return newestOfName(store, *first, before);
}

std::vector<std::string> editorCopiesOf(const std::string& name) {
  std::vector<std::string> names;
  for (auto [prefix, suffix] : kEditorCopies)
    names.push_back(std::string(prefix) + name + std::string(suffix));
  return names;
}

}  // namespace dfs::meta
