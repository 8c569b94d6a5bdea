#pragma once
// Markup as a type, and the pieces that all pages share.
//
// Thread: any; values only.
// Invariant: a string gets into Html only escaped. Markup comes from literals alone.

#include "tools/gateway/page/escape.h"
#include "tools/gateway/page/page.h"

#include <initializer_list>

namespace dfs::page {

class Html {
 public:
  struct Literal {
    consteval Literal(const char* literal) : text(literal) {}
    const char* text;
  };

  Html() = default;
  Html(const std::string& text) : markup_(escapeHtml(text)) {}
  Html(const char* text) : markup_(escapeHtml(text)) {}

  static Html fill(Literal pattern, std::initializer_list<Html> parts);
  Html& operator+=(const Html& more) {
    markup_ += more.markup_;
    return *this;
  }
  const std::string& markup() const { return markup_; }
  bool empty() const { return markup_.empty(); }

 private:
  std::string markup_;
};

template <typename... Parts> Html html(Html::Literal pattern, const Parts&... parts) {
  // Each {} stands for the next part.
  return Html::fill(pattern, {Html(parts)...});
}

std::string urlOf(const std::string& path, bool directory, const std::string& at = "");

Html postTo(const Context& context, const std::string& url);
// Returns the attributes of a form that is POSTed. The gateway refuses the form once the browser
// has another login.

Html icon(const char* name);
Html moment(const std::string& iso);
// Returns a <time> element, which scripts convert to the reader's time zone.

Html nameCell(const Entry& entry, const std::string& url);  // An empty `url` gives no link.
Html sizeCell(const Entry& entry);
Html downloadLink(const std::string& url, const std::string& what);
Html actionButton(const char* action, const char* symbol, const char* label,
                  const std::string& name);
// `action` names an action of page.js.

Html restoreForm(const Context& context, const std::string& path, const std::string& at,
                 const std::string& what, std::optional<Kind> replaces);
// `at` is empty for an entry in the trash or below .snap. `replaces` is the kind of entry that the
// restore overwrites, and is not set for the trash.

Html crumbs(const Context& context, bool directory);
// Returns links to each part of the context's path. `directory` says whether the last part is one.

Html fillBar(Fill fill);     // Empty if there is no limit.
Html bytesGauge(Fill fill);  // Shows a text like "1.0 GiB of 10.0 GiB", and the bar.
Html inodesGauge(Fill fill);

using Row = std::vector<Html>;
Html factsTable(const char* title, const Row& heads, const std::vector<Row>& rows);

Html textField(const char* label, const char* name, const std::string& hint,
               const std::string& value = "");
Html hiddenField(const char* name, const std::string& value);
// A value that would not come back exactly is sent in hexadecimal, as the field NAME-hex.

Html settingsForm(const Context& context, const std::string& url, const Html& fields,
                  const char* button);
Html removalForm(const Context& context, const std::string& url, const Html& hiddenFields,
                 const std::string& what);
// Both forms are POSTed. With scripts, that happens without leaving the page.

Html settingsLink(const std::string& path);

enum class Section { FILES, STATUS, LOAD, LOCKS, QUOTAS, TOKENS };
Html pageBegin(const Context& context, const std::string& title, Section section = Section::FILES);
Html pageEnd();

}  // namespace dfs::page
