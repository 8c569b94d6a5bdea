#include "fuse-client/meta/metadata_client.h"

#include "fuse-client/vfs/wire_forms.h"

namespace dfs {

Task<Outcome<std::pair<Attr, DataVersion>>> MetadataClient::getattr(InodeId ino, bool takesReport) {
  auto answer = co_await ask<schema::Session::GetattrResults>(
      [ino, takesReport](schema::Session::Client& session) {
        auto request = session.getattrRequest();
        request.setTakesReport(takesReport);
        request.setIno(ino.value);
        return request;
      });
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  cache_.insert(answer);
  auto attr = answer.getAttr();
  // The cache also has what this mount has changed since the request.
  KJ_IF_MAYBE(kept, cache_.attributes(ino)) attr = *kept;
  co_return std::make_pair(attrOf(attr), fromWire(attr.getDataVersion()));
}

Task<capnp::Response<schema::Session::RowsResults>> MetadataClient::rows(InodeId ino,
                                                                         uint64_t first,
                                                                         uint32_t count) {
  return ask<schema::Session::RowsResults>([ino, first, count](schema::Session::Client& session) {
    auto request = session.rowsRequest();
    request.setIno(ino.value);
    request.setFirst(first);
    request.setCount(count);
    return request;
  });
}

Task<Outcome<FsStat>> MetadataClient::statfs(InodeId ino, bool afterQueued, StoragePolicy policy) {
  using Results = schema::Session::StatfsResults;
  auto make = [ino, policy](schema::Session::Client& session) {
    auto request = session.statfsRequest();
    if (!policy.isDefault()) toWire(policy, request.initPolicy());
    request.setIno(ino.value);
    return request;
  };
  auto asked = afterQueued ? ask<Results>(make) : session_.ask<Results>(make);
  auto answer = co_await kj::mv(asked);
  if (answer.getErr() != Errno::OK) co_return answer.getErr();
  auto stat = answer.getStat();
  co_return FsStat{stat.getBytes(),           stat.getBytesFree(),      stat.getInodes(),
                   stat.getInodesFree(),      stat.getBlockBytes(),     stat.getNameBytesMax(),
                   stat.getBytesPast(),       InodeId(stat.getQuota()), stat.getBytesInQuota(),
                   fromWire(stat.getPolicy())};
}

Attr MetadataClient::attrOf(schema::Attr::Reader attr) {
  auto result = fromWire(attr);
  clock().seenChange(result.ctime);
  kernel_.timeouts(result.kind).seen(attr);
  return result;
}

}  // namespace dfs
