#pragma once
// Parses what a URL names. The path is split first and each part is decoded once, so no spelling of
// a name can leave its directory.
//
// Thread: any; values only. Errors: thrown as a Refusal (400, 414).

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace dfs::gateway {

using Names = std::vector<std::string>;  // A path. Each name has passed checkName().
using Query = std::map<std::string, std::string>;

struct Target {
  Names names;
  bool endsInSlash = false;
  Query query;
};

Target parseTarget(std::string_view url);
// Takes "/a/b?c=d", or a whole URL, whose scheme and host are ignored. The query parameter `at`
// selects a time or a snapshot; `at-hex` is decoded from hexadecimal and stored as `at`.

std::string_view withoutHost(std::string_view url);
std::string percentDecoded(std::string_view text);

bool isOnHost(std::string_view url, std::string_view host);
// Ports are not compared, because proxies drop them. A bare path is on every host.

Query parseQuery(std::string_view text);  // A plus stays a plus, since times can contain one.
std::string queryText(const Query& query);
// The inverse of parseQuery(). The result has no leading "?".

std::string_view queryOf(std::string_view url);  // Returns what follows the "?".
std::vector<std::string> formValues(std::string_view form, std::string_view key);
// Returns all values of a field in an HTML form's query or body, where a plus means a space.

std::string hexDecoded(std::string_view digits);
// Forms send names in hexadecimal, because a form can carry only text, and names are bytes.

void checkName(std::string_view name);
// Refuses "", ".", "..", and a name with '/', NUL or more than 255 bytes.

std::string pathOf(const Names& names);  // Returns a path like "/a/b", unescaped.
std::string urlOf(const Names& names, bool directory);
// Returns an escaped path like "/a%20b". With `directory`, it ends in a slash.

Names joined(Names first, const Names& second);
bool isWithin(const Names& path, const Names& top);  // Also true if the paths are equal.

}  // namespace dfs::gateway
