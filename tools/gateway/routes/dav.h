#pragma once
// What WebDAV's methods share: their XML, and the properties that clients have set.
//
// Thread: the loop's. Errors: refusals. In all XML here the prefix D stands for "DAV:".

#include "tools/gateway/http/xml.h"
#include "tools/gateway/routes/call.h"

namespace dfs::gateway {

Task<std::optional<XmlElement>> readXml(Call& call, const char* root);  // nothing: no body

std::string davTag(std::string_view name, const std::string& content);
std::string davOpening(std::string_view root);  // of a document
inline constexpr const char* kMultistatusEnd = "</D:multistatus>\n";
std::string propstat(unsigned status, const std::string& properties);  // empty without any
std::string davResponse(const Names& names, bool directory, const std::string& propstats);
std::string activeLock(const Call& call, const DavLock& lock);

bool isLive(const XmlName& name);  // the gateway computes it; nobody sets it
bool isWin32Mtime(const XmlName& name);  // by which Windows sets the mtime; it is never stored

using Properties = std::vector<XmlElement>;
Task<Properties> readProperties(Call& call, Attr attr);  // none for who may not read the inode
Task<Errno> writeProperties(Call& call, InodeId ino, Properties properties);
// All in one step, as one extended attribute. NO_SPACE: more than 64 KiB.

}  // namespace dfs::gateway
