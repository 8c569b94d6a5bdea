#pragma once
// This machine's user database.
//
// Thread: any. Every call may block, for as long as a directory server takes to answer.

#include "fuse-client/vfs/vfs.h"

#include <optional>
#include <string>

namespace dfs::gateway {

struct Account {
  std::optional<Caller> caller;
  // Includes all groups. It is not set if there is no such user, or if `failed` is set.

  bool failed = false;     // The database gave no answer.
  bool isExpired = false;  // As login(1) judges it. A locked password alone does not count.
};
Account lookUpAccount(const std::string& name);
std::string lookUpUserName(uint32_t uid);  // Returns an empty string for an unknown uid.

std::optional<bool> isInPasswdFile(const std::string& name, uint32_t uid);
// Returns nothing if /etc/passwd is unreadable, or lacks even root. A result of false is certain,
// unlike the "not found" of a directory service: an unreachable LDAP server can look like one
// without the user.

inline constexpr const char* kAccountExpiryFile = "/run/dfs/account-expiry";
std::string accountExpiryText();
// Returns the contents for kAccountExpiryFile, which gateways read if they may not read
// /etc/shadow. It has a line "DAY NAME" for each account that expires, with the day counted from
// 1970. Throws with a message for the user.

bool knowsAccountExpiry();
// Returns true if this process can read /etc/shadow or kAccountExpiryFile, or if /etc/shadow does
// not exist.

std::string userDatabaseId();
// Returns an id that stays the same across reboots, and differs between machines, their clones and
// their containers.

}  // namespace dfs::gateway
