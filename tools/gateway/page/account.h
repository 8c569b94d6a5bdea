#pragma once
// The login form, and the pages of a user's tokens.
//
// Thread: any; values only.

#include "tools/gateway/page/page.h"

namespace dfs::page {

std::string login(const std::string& nextUrl, const std::string& problem, bool urlIsTyped = false);
// `problem` may be empty. `urlIsTyped` means that no other site has led here, so the page uses a
// password that the URL contains.

struct TokenRow {
  std::string id, label;
  std::string path;  // From the user's root.
  bool write = false, history = false, admin = false;
  int64_t created = 0, expires = 0;  // An `expires` of zero means never.
  bool expired = false;
  bool current = false;  // The request was made with this token.
};

std::string tokens(const Context& context, const std::vector<TokenRow>& all);
std::string createdToken(const Context& context, const std::string& secret);

}  // namespace dfs::page
