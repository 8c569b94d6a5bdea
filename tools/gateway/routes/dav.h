#pragma once
// What WebDAV's methods share: their XML, and the properties that clients have set.
//
// Thread: the loop's. Errors: thrown as a Refusal. In all XML here the prefix D stands for "DAV:".

#include "tools/gateway/http/xml.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

Task<std::optional<XmlElement>> readXml(Call& call, const char* root);
// Returns nothing if the request has no body.

std::string davTag(std::string_view name, const std::string& content);
std::string davOpening(std::string_view root);  // Returns the start of a document.
inline constexpr const char* kMultistatusEnd = "</D:multistatus>\n";
std::string propstat(unsigned status, const std::string& properties);
// Returns an empty string if there are no properties.

std::string davResponse(const Names& names, bool directory, const std::string& propstats);
std::string activeLock(const Call& call, const DavLock& lock);

bool isLive(const XmlName& name);  // The gateway computes this property, and no client sets it.
bool isWin32Mtime(const XmlName& name);
// Windows sets the mtime through this property. It is never stored.

using Properties = std::vector<XmlElement>;
Task<Properties> readProperties(Call& call, Attr attr);
// Returns no properties to a user who may not read the inode.

Task<Errno> writeProperties(Call& call, InodeId ino, Properties properties);
// Stores all properties in one step, as one extended attribute. Fails with NO_SPACE if they take
// more than 64 KiB.

}  // namespace dfs::gateway
