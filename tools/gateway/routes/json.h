#pragma once
// All JSON that the gateway writes. Names are bytes, and are encoded as common/text/name_text.h
// says.
//
// Thread: any; values only.

#include "fuse-client/vfs/past.h"
#include "tools/gateway/http/target.h"
#include "tools/gateway/page/account.h"
#include "tools/gateway/page/load.h"
#include "tools/gateway/page/settings.h"
#include "tools/gateway/page/traffic.h"

namespace dfs::gateway {

// A list is jsonHead(), entries with commas between them, and kJsonFoot.
std::string jsonHead(const Names& names);
std::string jsonEntry(const Names& names, const Attr& attr, const std::string& at = "");
std::string jsonEntry(const Names& names, const PastEntry& entry);
inline constexpr const char* kJsonFoot = "\n]}\n";
inline constexpr const char* kJsonFootOfPart = "\n],\"more\":true}\n";

std::string jsonSnapshots(const Names& directory, const std::vector<page::Snapshot>& snapshots);
std::string jsonQuotas(const Names& directory, const std::vector<page::Quota>& quotas, bool more);
// `more` means that the list is incomplete.

std::string jsonSettings(const Names& directory, const page::FolderSettings& settings);
std::string jsonTokens(const std::vector<page::TokenRow>& tokens);
std::string jsonCreatedToken(const std::string& id, const std::string& secret);
std::string jsonLimits(const LimitListing& listing, const UserNamer& nameOfUser);
std::string jsonTraffic(const std::vector<page::TrafficSample>& samples);

std::string jsonError(unsigned status, const std::string& sentence);

std::string publicStatus(const std::string& adminStatus, bool withClients);
// Returns the part of the status that a user may see. It has no paths, no addresses, and only the
// fields on this function's allowlist. With `withClients`, it also shows on which machines the
// clients are.

}  // namespace dfs::gateway
