#include "storaged/service/known_members.h"

#include "common/base/limits.h"
#include "common/net/address.h"
#include "common/storage/reload.h"
#include "common/text/split.h"

namespace dfs {
namespace {

constexpr const char* kKnownMembersFile = "nameservers";

}  // namespace

Task<std::vector<std::string>> readKnownMembers(Env* env) {
  std::string text(kConfigurationBytesMax, '\0');
  auto opened = co_await openReloaded(env->disk, kKnownMembersFile);
  if (!opened.ok()) co_return std::vector<std::string>();
  auto got = co_await (*opened)->read(0, kj::arrayPtr(text.data(), text.size()).asBytes());
  if (!got.ok())
    (void)co_await env->disk.remove(
        kKnownMembersFile);  // a bad sector cannot be overwritten in part
  text.resize(got.ok() ? *got : 0);
  auto addresses = split(text, '\n');
  std::erase_if(addresses, [](auto& address) { return wrongAddress(address.c_str()) != nullptr; });
  co_return addresses;
}

Task<void> writeKnownMembers(Env* env, std::vector<std::string> addresses) {
  std::string text;
  for (auto& address : addresses) text += address + "\n";
  auto opened = co_await env->disk.open(kKnownMembersFile, OpenMode::CREATE);
  auto err = opened.err();
  if (err == Errno::OK)
    err = co_await (*opened)->write(0, kj::arrayPtr(text.data(), text.size()).asBytes());
  if (err == Errno::OK) err = co_await (*opened)->truncate(text.size());
  if (err == Errno::OK) err = co_await (*opened)->sync();
  if (err == Errno::OK) err = co_await env->disk.syncDirectory("");
  if (err != Errno::OK) KJ_LOG(WARNING, "cannot write the file `nameservers`", nameOf(err));
}

}  // namespace dfs
