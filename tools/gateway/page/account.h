#pragma once
// The login form, and the pages of a user's tokens.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

std::string login(const std::string& nextUrl, const std::string& problem, bool urlIsTyped = false);
// `nextUrl` is where the browser goes after the login. `problem` is an error to show, or empty.
// `urlIsTyped` means that no link has led here. Only then does the page's script log in with a
// token that the URL contains as its password (https://user:TOKEN@host/).

struct TokenRow {
  std::string id, label;
  std::string path;                                    // From the user's root.
  bool write = false, history = false, admin = false;  // The token's rights beyond reading.
  int64_t created = 0, expires = 0;
  // In seconds since 1970. An `expires` of zero means never.

  bool expired = false;
  bool current = false;  // The request was made with this token.
};

std::string tokens(const Context& context, const std::vector<TokenRow>& all);
std::string createdToken(const Context& context, const std::string& secret);

}  // namespace dfs::page
