#include "fuse-client/ops/quota_client.h"

#include "fuse-client/meta/ask_pages.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

DirectoryUsage usageOf(schema::DirectoryUsage::Reader r) {
  return {InodeId(r.getDirectory()), textOf(r.getPath()), fromWire(r.getUsed()),
          fromWire(r.getLimit()),    r.getComplete(),     r.getMetadataBytes(),
          r.getMetadataLimitBytes(), r.getIsDefault(),    fromWire(r.getEachLimit())};
}

template <typename Request>
Request withQuota(Request request, InodeId directory, Usage limit, const Caller& caller) {
  toWire(caller, request.initCredentials());
  request.initSet().setDirectory(directory.value);
  toWire(limit, request.getSet().initLimit());
  return request;
}

}  // namespace

kj::Promise<Outcome<DirectoryUsage>> QuotaClient::usage(InodeId directory, Freshness freshness) {
  auto make = [directory, freshness](schema::Session::Client& session) {
    auto request = session.usageRequest();
    request.setDirectory(directory.value);
    request.setSettle(freshness == Freshness::CURRENT);
    return request;
  };
  return soft_(askChecked<schema::Session::UsageResults>(metadata_, make))
      .then([](auto&& answer) -> Outcome<DirectoryUsage> {
        if (!answer.ok()) return answer.err();
        return usageOf(answer->getUsage());
      });
}

kj::Promise<Outcome<std::vector<DirectoryUsage>>> QuotaClient::list(InodeId directory,
                                                                    Caller caller) {
  return soft_(listAll(directory, kj::mv(caller), false));
}

kj::Promise<Outcome<std::vector<DirectoryUsage>>> QuotaClient::listWithDefaults(InodeId directory,
                                                                                Caller caller) {
  return soft_(listAll(directory, kj::mv(caller), true));
}

Task<Outcome<std::vector<DirectoryUsage>>> QuotaClient::listAll(InodeId directory, Caller caller,
                                                                bool defaults) {
  std::vector<DirectoryUsage> all;
  auto make = [defaults](schema::Session::Client& session) {
    auto request = session.quotasRequest();
    request.setDefaults(defaults);
    return request;
  };
  auto take = [&all](auto& page) {
    for (auto one : page.getQuotas()) all.push_back(usageOf(one));
  };
  auto err = co_await askPages<schema::Session::QuotasResults>(metadata_, directory, kj::mv(caller),
                                                               make, take);
  if (err != Errno::OK) co_return err;
  co_return kj::mv(all);
}

Task<Outcome<Quotas::ByOwner>> QuotaClient::sumHistory(InodeId directory, Caller caller) {
  ByOwner sums;
  std::string cursor;
  auto make = [&](schema::Session::Client& session) {
    auto request = session.historyUsageRequest();
    request.setDirectory(directory.value);
    toWire(caller, request.initCredentials());
    request.setCursor(dataOf(cursor));
    return request;
  };
  do {
    auto piece = co_await soft_(askChecked<schema::Session::HistoryUsageResults>(metadata_, make));
    if (!piece.ok()) co_return piece.err();
    for (auto one : piece->getOwners())
      sums[one.getUid()] = sums[one.getUid()] + fromWire(one.getUsage());
    cursor = textOf(piece->getNext());
  } while (!cursor.empty());
  co_return kj::mv(sums);
}

kj::Promise<Errno> QuotaClient::set(InodeId directory, Usage limit, Caller caller) {
  if (readOnly_) return Errno::RO_FS;
  auto make = [directory, limit, caller = kj::mv(caller)](schema::Session::Client& session) {
    return withQuota(session.setQuotaRequest(), directory, limit, caller);
  };
  return soft_(askChecked<schema::Session::SetQuotaResults>(metadata_, kj::mv(make)))
      .then([](auto&& answer) { return answer.err(); });
}

kj::Promise<Errno> QuotaClient::setDefault(InodeId directory, Usage eachLimit, Caller caller) {
  if (readOnly_) return Errno::RO_FS;
  auto make = [directory, eachLimit, caller = kj::mv(caller)](schema::Session::Client& session) {
    return withQuota(session.setDefaultQuotaRequest(), directory, eachLimit, caller);
  };
  return soft_(askChecked<schema::Session::SetDefaultQuotaResults>(metadata_, kj::mv(make)))
      .then([](auto&& answer) { return answer.err(); });
}

Task<Outcome<FsStat>> QuotaClient::statfs(InodeId ino) {
  auto stat = co_await soft_(statfs_.get(ino));
  if (!stat.ok()) co_return stat.err();
  for (auto* bytes : {&stat->bytesFree, &stat->bytesInQuota})
    *bytes -= kj::min(*bytes, credits_.uncommittedBytes(stat->quota));
  co_return kj::mv(stat);
}

}  // namespace dfs
