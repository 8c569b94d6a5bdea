#include "tools/gateway/routes/tree_failures.h"

#include "common/text/split.h"
#include "fuse-client/paths/loss_check.h"
#include "fuse-client/paths/version_reader.h"
#include "tools/gateway/routes/dav.h"

namespace dfs::gateway {

void TreeFailures::failed(const std::string& path, Errno err) {
  constexpr size_t kMembersMax = 1000;
  if (path.empty()) return;
  if (members_.size() > kMembersMax) members_.pop_back();
  bool isOfSource =
      err == Errno::ACCESS || err == kFileChanged || err == kDataLost || err == kDataUnavailable;
  auto& top = isOfSource ? source_ : target_;
  members_.push_back({joined(top, split(path, '/')), err});
}

void TreeFailures::refuseUnlessOk(Errno result) const {
  if (result == Errno::OK || members_.empty()) return must(result);
  auto& member = exceededQuota() ? members_.back() : members_.front();
  auto refusal = refusalOf(exceededQuota() ? Errno::QUOTA : result);
  refuse(refusal.status, "only a part was done; " + pathOf(member.names) + ": " + refusal.sentence);
}

std::optional<Response> TreeFailures::multistatus(Errno result) const {
  if (result == Errno::OK) return {};
  if (members_.empty() || result == Errno::IO || exceededQuota()) refuseUnlessOk(result);
  auto xml = davOpening("multistatus");
  for (auto& [names, err] : members_) {
    auto [status, sentence, code] = refusalOf(err);
    xml += davResponse(
        names, false,
        davTag("status", statusLine(status)) + davTag("responsedescription", xmlEscaped(sentence)));
  }
  return Response(207, kXmlType, xml + kMultistatusEnd);
}

}  // namespace dfs::gateway
