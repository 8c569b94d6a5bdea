#include "fuse-client/history/integrity_client.h"

namespace dfs {

Task<Outcome<bool>> IntegrityClient::hasMaskedRows(InodeId file) {
  for (uint64_t offset = 0;;) {
    auto rows = co_await tree_.rows(file, offset, kFileBytesMax);
    if (!rows.ok()) co_return rows.err();
    for (auto& [index, row] : rows->map.rows()) {
      if (row.block.sequence() == 0) co_return true;
    }
    offset = rows->end;
    if (offset >= rows->map.size()) co_return false;
  }
}

Task<Outcome<Integrity>> IntegrityClient::ask(InodeId file, Depth depth) {
  using Told = schema::Session::Integrity;
  bool isOld = PastTree::has(file);
  if (isOld && history_.generation() != 0) {
    auto isMasked = co_await hasMaskedRows(file);
    if (!isMasked.ok()) co_return isMasked.err();
    if (*isMasked) co_return Integrity::ROLLED_BACK;
  }
  auto result = Integrity::WHOLE;
  uint64_t first = 0;
  auto make = [&](schema::Session::Client& session) {
    auto request = session.checkFileRequest();
    request.setIno((isOld ? tree_.origin(file) : file).value);
    request.setSnapshot(tree_.snapshotOf(file).first);
    request.setFirst(first);
    request.setSuspectedOnly(depth == Depth::KNOWN_LOSSES);
    return request;
  };
  do {
    auto answer = co_await askChecked<schema::Session::CheckFileResults>(metadata_, make);
    if (!answer.ok()) co_return answer.err();
    if (answer->getIntegrity() == Told::LOST) co_return Integrity::LOST;
    if (answer->getIntegrity() != Told::WHOLE) result = Integrity::UNAVAILABLE;
    first = answer->getNext();
  } while (first != 0);
  co_return result;
}

Task<Outcome<bool>> IntegrityClient::askSuspicion() {
  auto make = [](schema::Session::Client& session) { return session.suspectsLossRequest(); };
  auto answer = co_await askChecked<schema::Session::SuspectsLossResults>(metadata_, make);
  if (!answer.ok()) co_return answer.err();
  co_return answer->getSuspectsLoss();
}

}  // namespace dfs
