#pragma once
// What a URL names. The path is split first and each part is decoded once, so no spelling of a name
// can leave its directory.
//
// Thread: any; values only. Errors: refusals (400, 414).

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace dfs::gateway {

using Names = std::vector<std::string>;  // a path; each has passed checkName()
using Query = std::map<std::string, std::string>;

struct Target {
  Names names;
  bool endsInSlash = false;
  Query query;
};

Target parseTarget(std::string_view url);
// "/a/b?c=d", or a whole URL, whose scheme and host are passed over. The query's at-hex becomes at.

std::string_view withoutHost(std::string_view url);
std::string percentDecoded(std::string_view text);

bool isOnHost(std::string_view url, std::string_view host);
// Ports are not compared: proxies drop them. A bare path is on every host.

Query parseQuery(std::string_view text);  // a plus stays a plus: times have one
std::string queryText(const Query& query);
std::string_view queryOf(std::string_view url);  // what follows the "?"
std::vector<std::string> formValues(std::string_view form, std::string_view key);
// All values of a field in an HTML form's query or body, where a plus is a space.
std::string hexDecoded(std::string_view digits);  // a form can send only text, and names are bytes

void checkName(std::string_view name);   // refuses "", ".", "..", '/', NUL and more than 255 bytes
std::string pathOf(const Names& names);  // "/a/b", as bytes
std::string urlOf(const Names& names, bool directory);  // "/a%20b/"
Names joined(Names first, const Names& second);
bool isWithin(const Names& path, const Names& top);  // also if they are the same

}  // namespace dfs::gateway
