#include "tools/gateway/routes/dav.h"

#include "fuse-client/vfs/old_xattrs.h"

#include <algorithm>

namespace dfs::gateway {
namespace {

constexpr const char* kPropertiesAttribute = "user.dav.properties";
constexpr std::string_view kLiveNames[] = {
    "creationdate",  "getcontentlength",      "getcontenttype",   "getetag",      "getlastmodified",
    "lockdiscovery", "quota-available-bytes", "quota-used-bytes", "resourcetype", "supportedlock"};

}  // namespace

Task<std::optional<XmlElement>> readXml(Call& call, const char* root) {
  auto body = co_await call.readBody(kXmlBytesMax);
  if (body.empty()) co_return std::nullopt;
  auto document = parseXml(body);
  if (!document || !document->name.isDav(root)) {
    refuse(400, "the body must be well-formed XML without a DOCTYPE, and its root DAV:" +
                    std::string(root));
  }
  co_return document;
}

std::string davTag(std::string_view name, const std::string& content) {
  auto tag = "D:" + std::string(name);
  return content.empty() ? "<" + tag + "/>" : "<" + tag + ">" + content + "</" + tag + ">";
}

std::string davOpening(std::string_view root) {
  return "<?xml version=\"1.0\" encoding=\"utf-8\"?>\n<D:" + std::string(root) +
         " xmlns:D=\"DAV:\">\n";
}

std::string propstat(unsigned status, const std::string& properties) {
  if (properties.empty()) return "";
  return davTag("propstat", davTag("prop", properties) + davTag("status", statusLine(status)));
}

std::string davResponse(const Names& names, bool directory, const std::string& propstats) {
  auto said = propstats.empty() ? davTag("status", statusLine(200)) : propstats;
  return davTag("response", davTag("href", urlOf(names, directory)) + said) + "\n";
}

std::string activeLock(const Call& call, const DavLock& lock) {
  auto hidden = std::min(call.identity.subtree.size(), lock.path.size());
  Names root(lock.path.begin() + hidden, lock.path.end());
  auto leftSec = std::max<int64_t>(lock.expires - call.services.state.nowSec(), 0);
  auto xml = davTag("locktype", "<D:write/>");
  xml += davTag("lockscope", lock.shared ? "<D:shared/>" : "<D:exclusive/>");
  xml += davTag("depth", lock.deep ? "infinity" : "0") + lock.owner;
  xml += davTag("timeout", "Second-" + std::to_string(leftSec));
  xml += davTag("locktoken", davTag("href", lock.token()));
  xml += davTag("lockroot", davTag("href", urlOf(root, false)));
  return davTag("activelock", xml);
}

bool isLive(const XmlName& name) {
  return std::any_of(std::begin(kLiveNames), std::end(kLiveNames),
                     [&name](auto live) { return name.isDav(live); });
}

bool isWin32Mtime(const XmlName& name) {
  return name.space == "urn:schemas-microsoft-com:" && name.local == "Win32LastModifiedTime";
}

Task<Properties> readProperties(Call& call, Attr attr) {
  if (!attr.xattrs) co_return Properties();
  auto err = co_await call.tree.may(attr, kToRead);
  if (err == Errno::OK && call.tree.isPast(attr))
    err = co_await mayReadOldXattrs(call.tree.vfs(), attr.ino, call.tree.caller());
  Outcome<kj::Array<kj::byte>> value = err == Errno::OK ? Errno::NO_DATA : err;
  if (err == Errno::OK) value = co_await call.tree.vfs().getxattr(attr.ino, kPropertiesAttribute);
  if (value.err() == Errno::IO) refuse(Errno::IO);
  if (!value.ok()) co_return Properties();
  // A user of a mount may have put anything there.
  auto document = parseXml({value->asChars().begin(), value->size()});
  if (!document) co_return Properties();
  std::erase_if(document->children, [](auto& property) {
    return isLive(property.name) || isWin32Mtime(property.name);
  });
  co_return kj::mv(document->children);
}

Task<Errno> writeProperties(Call& call, InodeId ino, Properties properties) {
  auto& vfs = call.tree.vfs();
  if (properties.empty()) {
    auto err = co_await vfs.removexattr(ino, kPropertiesAttribute, call.tree.caller());
    co_return err == Errno::NO_DATA ? Errno::OK : err;
  }
  std::string xml = "<properties>";
  for (auto& property : properties) xml += xmlOf(property);
  xml += "</properties>";
  if (!parseXml(xml)) co_return Errno::NO_SPACE;  // too large to be read again
  co_return co_await vfs.setxattr(ino, kPropertiesAttribute, copyOf(xml), Vfs::Replace::EITHER,
                                  call.tree.caller());
}

}  // namespace dfs::gateway
