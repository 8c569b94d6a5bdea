#include "fuse-client/ops/policy_client.h"

#include "common/async/detached.h"
#include "fuse-client/meta/ask_pages.h"
#include "fuse-client/vfs/wire_forms.h"

namespace dfs {
namespace {

DirectoryPolicy directoryPolicyOf(schema::DirectoryPolicy::Reader r) {
  return {InodeId(r.getDirectory()),
          textOf(r.getPath()),
          fromWire(r.getPolicy()),
          r.getMisplacedBytes(),
          r.getUnderReplicatedBytes(),
          r.getIsScanned(),
          fromWire(r.getCold()),
          {fromWire(r.getColdCounts()), r.getColdObstacle().cStr(), r.getColdCountedAgoMs()},
          r.getHidesColdCounts()};
}

void fillSetPolicy(InodeId directory, std::optional<StoragePolicy> policy,
                   std::optional<ColdRule> cold, schema::SetPolicy::Builder to) {
  to.setDirectory(directory.value);
  if (policy) toWire(*policy, to.initPolicy());
  if (cold) toWire(*cold, to.initCold());
}

}  // namespace

PolicyClient::PolicyClient(Session& session, MetadataClient& metadata, FileTable& files,
                           Relocator& relocator, OpenFiles& openFiles, SoftTimeout soft,
                           kj::TaskSet& tasks, bool readOnly)
    : session_(session),
      metadata_(metadata),
      files_(files),
      relocator_(relocator),
      openFiles_(openFiles),
      soft_(soft),
      tasks_(tasks),
      readOnly_(readOnly) {}

// --- directories ---

kj::Promise<Outcome<DirectoryPolicy>> PolicyClient::nearest(InodeId directory) {
  auto make = [directory](schema::Session::Client& session) {
    auto request = session.nearestPolicyRequest();
    request.setDirectory(directory.value);
    return request;
  };
  return soft_(askChecked<schema::Session::NearestPolicyResults>(metadata_, make))
      .then([](auto&& answer) -> Outcome<DirectoryPolicy> {
        if (!answer.ok()) return answer.err();
        return directoryPolicyOf(answer->getPolicy());
      });
}

kj::Promise<Outcome<std::vector<DirectoryPolicy>>> PolicyClient::list(InodeId directory,
                                                                      Caller caller) {
  return soft_(listAll(directory, kj::mv(caller)));
}

Task<Outcome<std::vector<DirectoryPolicy>>> PolicyClient::listAll(InodeId directory,
                                                                  Caller caller) {
  std::vector<DirectoryPolicy> all;
  auto make = [](schema::Session::Client& session) { return session.policiesRequest(); };
  auto take = [&all](auto& page) {
    for (auto one : page.getPolicies()) all.push_back(directoryPolicyOf(one));
  };
  auto err = co_await askPages<schema::Session::PoliciesResults>(metadata_, directory,
                                                                 kj::mv(caller), make, take);
  if (err != Errno::OK) co_return err;
  co_return kj::mv(all);
}

kj::Promise<Outcome<PolicyPlan>> PolicyClient::plan(InodeId directory,
                                                    std::optional<StoragePolicy> policy,
                                                    std::optional<ColdRule> cold) {
  auto make = [directory, policy, cold](schema::Session::Client& session) {
    auto request = session.planPolicyRequest();
    fillSetPolicy(directory, policy, cold, request.initSet());
    return request;
  };
  return soft_(askChecked<schema::Session::PlanPolicyResults>(metadata_, make))
      .then([](auto&& answer) -> Outcome<PolicyPlan> {
        if (!answer.ok()) return answer.err();
        return PolicyPlan{fromWire(answer->getPolicy()),     fromWire(answer->getBefore()),
                          fromWire(answer->getAfter()),      fromWire(answer->getCold()),
                          fromWire(answer->getColdBefore()), fromWire(answer->getColdAfter()),
                          answer->getNameServers()};
      });
}

kj::Promise<Errno> PolicyClient::set(InodeId directory, std::optional<StoragePolicy> policy,
                                     std::optional<StoragePolicy> expected, Caller caller,
                                     ColdChange cold) {
  if (readOnly_) return Errno::RO_FS;
  auto make = [directory, policy, expected, cold,
               caller = kj::mv(caller)](schema::Session::Client& session) {
    auto request = session.setPolicyRequest();
    toWire(caller, request.initCredentials());
    fillSetPolicy(directory, policy, cold.rule, request.initSet());
    if (expected) toWire(*expected, request.getSet().initExpected());
    if (cold.expected) toWire(*cold.expected, request.getSet().initExpectedCold());
    return request;
  };
  return soft_(askChecked<schema::Session::SetPolicyResults>(metadata_, kj::mv(make)))
      .then([](auto&& answer) { return answer.err(); });
}

// --- files ---

Task<Outcome<PolicyClient::RowPage>> PolicyClient::savedRows(InodeId file, uint64_t first) {
  constexpr uint32_t kIndexesPerPage = UINT32_MAX;
  auto make = [file, first](schema::Session::Client& session) {
    auto request = session.rowsRequest();
    request.setIno(file.value);
    request.setFirst(first);
    request.setCount(kIndexesPerPage);
    request.setSaved(true);
    return request;
  };
  auto answer = co_await askChecked<schema::Session::RowsResults>(metadata_, make);
  if (!answer.ok()) co_return answer.err();
  co_await session_.viewAtLeast(answer->getView());
  auto rows = answer->getRows();
  auto next = rows.size() < kRowsPerAnswerMax ? first + kIndexesPerPage
                                              : rows[rows.size() - 1].getIndex() + 1;
  uint64_t blockBytes = answer->getBlockBytes() == 0 ? kBlockBytes : answer->getBlockBytes();
  PlacementRule rule{fromWire(answer->getPolicy()), session_.pools().replicasOf({}),
                     answer->getColdAboveBytes()};
  RowPage page{kj::mv(*answer), {}, rule};
  if (next < (page.answer.getSize() + blockBytes - 1) / blockBytes) page.next = next;
  co_return kj::mv(page);
}

kj::Promise<Outcome<FilePlacement>> PolicyClient::placement(InodeId file) {
  return soft_(sumPlacement(file));
}

Task<Outcome<FilePlacement>> PolicyClient::sumPlacement(InodeId file) {
  FilePlacement sum;
  for (std::optional<uint64_t> first = 0; first;) {
    auto page = co_await savedRows(file, *first);
    if (!page.ok()) co_return page.err();
    sum.policy = page->rule.policy;
    for (auto row : page->answer.getRows()) {
      BlockId block(row.getBlock());
      auto bytes = HoleMap::decode(row.getHoles()).allocated(row.getEnd());
      sum.bytes += bytes;
      if (session_.pools().meets(page->rule, block, row.getEnd())) continue;
      sum.misplacedBytes += bytes;
      if (session_.view().chain(block.chain())->replicas < session_.pools().replicasOf(sum.policy))
        sum.underReplicatedBytes += bytes;
    }
    first = page->next;
  }
  co_return sum;
}

kj::Promise<Outcome<ConversionStep>> PolicyClient::convert(InodeId file, uint64_t offset,
                                                           FileHandle keeper) {
  if (readOnly_) return Outcome<ConversionStep>(Errno::RO_FS);
  return soft_(convertNext(file, offset, keeper));
}

Task<Outcome<ConversionStep>> PolicyClient::convertNext(InodeId file, uint64_t offset,
                                                        FileHandle keeper) {
  uint64_t blockBytes = 0;  // all files of a cluster have the same
  if (auto open = openFiles_.resolve(keeper); open.ok() && open->file.ino() != file)
    blockBytes = open->file.blockBytes();
  if (blockBytes == 0) co_return Errno::INVAL;

  // No lease is taken from a writer for rows that stay.
  auto page = co_await savedRows(file, offset / blockBytes);
  if (!page.ok()) co_return page.err();
  for (auto row : page->answer.getRows()) {
    if (session_.pools().meets(page->rule, BlockId(row.getBlock()), row.getEnd())) continue;
    auto open = openFiles_.resolve(keeper);
    if (!open.ok()) co_return open.err();
    if (open->outlivedSession) co_return Errno::IO;
    co_return co_await detached<Outcome<ConversionStep>>(
        tasks_,
        relocator_.relocate(files_.get(file), row.getIndex(), page->rule, kj::addRef(open->file)));
  }
  ConversionStep step;
  if (page->next) step.next = *page->next * blockBytes;
  co_return step;
}

}  // namespace dfs
