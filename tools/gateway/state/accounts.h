#pragma once
// This machine's user database.
//
// Thread: any. Every call may block, for as long as a directory server takes to answer.

#include "fuse-client/vfs/vfs.h"

#include <optional>
#include <string>

namespace dfs::gateway {

struct Account {
  std::optional<Caller> caller;  // with all its groups; none: there is no such user, or `failed`
  bool failed = false;           // the database gave no answer
  bool isExpired = false;        // as login(1) judges it; a locked password alone is not
};
Account lookUpAccount(const std::string& name);
std::string lookUpUserName(uint32_t uid);  // empty: unknown

std::optional<bool> isInPasswdFile(const std::string& name, uint32_t uid);
// None: /etc/passwd is unreadable, or lacks even root. Unlike a directory's, its "no" is certain:
// an unreachable LDAP server can look like one without the user.

inline constexpr const char* kAccountExpiryFile = "/run/dfs/account-expiry";
std::string accountExpiryText();
// For that file, which gateways read if they may not read /etc/shadow: "DAY NAME" for each account that expires, with the day
// counted from 1970. Throws with a sentence.
bool knowsAccountExpiry();  // this process can read one of the two files

std::string userDatabaseId();
// Stays the same across reboots, and differs between machines, their clones and their containers.

}  // namespace dfs::gateway
