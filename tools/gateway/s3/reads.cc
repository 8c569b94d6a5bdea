// GetObject and HeadObject. A body is of the version that its ETag names, or is cut off.

#include "tools/gateway/routes/file_output.h"
#include "tools/gateway/s3/documents.h"
#include "tools/gateway/s3/objects.h"
#include "tools/gateway/s3/operations.h"

#include <fcntl.h>

namespace dfs::gateway::s3 {
namespace {

Task<Metadata> headersOf(S3Call& call, Attr attr) {
  constexpr std::string_view kOverride = "response-";
  auto metadata = co_await metadataOf(call.tree.vfs(), attr);
  bool isFolder = attr.kind == schema::Kind::DIRECTORY;
  metadata.try_emplace("content-type", isFolder ? "application/x-directory"
                                                : call.services.types.of(call.target.names.back()));
  for (auto& [name, value] : call.address.query) {
    if (name.starts_with(kOverride)) metadata[name.substr(kOverride.size())] = value;
  }
  co_return metadata;
}

std::optional<ByteRange> wantedRange(const S3Call& call, const Validators& current, uint64_t size) {
  if (call.address.query.contains("partNumber")) {
    if (call.parameter("partNumber") != "1")
      refuse(416, "InvalidPartNumber", "each object is one part here");
    if (call.request.fields.has("range")) refuse(400, "give either Range or partNumber");
    return size == 0 ? std::nullopt : std::optional(ByteRange{0, size});
  }
  auto ranges = rangesOf(call.request.fields, current, size);
  if (ranges && ranges->empty())
    refuse(416, "InvalidRange", "the range lies past the end of the object");
  if (ranges && ranges->size() == 1) return ranges->front();
  return {};
}

Task<Response> getObjectVersion(S3Call& call, HeldInode inode) {
  std::optional<OpenFile> file;
  if (inode.isFile()) {
    auto opened = co_await must(call.tree.open(inode, O_RDONLY));
    file.emplace(kj::mv(opened));
  }
  auto current = objectValidators(call.told(*inode));
  auto verdict = judge(call.request.fields, current, true);
  if (verdict == Verdict::FAILED)
    refuse(412, "the object does not match the request's precondition");
  auto size = file ? inode->size : 0;
  auto range = verdict == Verdict::GO_ON ? wantedRange(call, current, size) : std::nullopt;

  Response response(verdict != Verdict::GO_ON ? 304 : range ? 206 : 200);
  response.add("ETag", current.etag);
  response.add("Last-Modified", httpDate(current.modified));
  if (verdict != Verdict::GO_ON) co_return response;
  response.add("Accept-Ranges", "bytes");
  if (range) response.add("Content-Range", rangeText(*range, size));
  if (call.address.query.contains("partNumber")) response.add("x-amz-mp-parts-count", "1");
  auto headers = co_await headersOf(call, *inode);
  addMetadata(response, headers);
  if (!file) co_return response;

  std::deque<Section> sections{{"", range.value_or(ByteRange{0, size})}};
  response.length = sections.front().range.end - sections.front().range.from;
  auto output = kj::heap<FileOutput>(call, kj::mv(*file), kj::mv(sections));
  if (call.request.method == "HEAD") {
    response.stream = kj::mv(output);
  } else {
    co_await giveBody(response, kj::mv(output));
  }
  co_return response;
}

}  // namespace

Task<Response> getObject(S3Call& call) {
  auto inode = co_await findObject(call.tree, call.address.key);
  std::optional<Response> response;
  auto begin = [&call, &response](HeldInode version) {
    kj::Promise<Response> answer = getObjectVersion(call, kj::mv(version));
    return answer.then([&response](Response made) { response.emplace(kj::mv(made)); });
  };
  auto failure = co_await attempt(kj::Promise<void>(retryIfChanged(call, inode, begin)));
  KJ_IF_MAYBE(e, failure) {
    LossCheck losses(call.tree.vfs());
    if (refusalFor(*e).status == 503) co_await refuseLostData(losses, *inode);  // no retry helps
    kj::throwFatalException(kj::mv(*e));
  }
  co_return kj::mv(response).value_or(Response(500));
}

Task<Response> getObjectTagging(S3Call& call) {
  // No object has tags, but awscli asks before it copies a large one.
  co_await findObject(call.tree, call.address.key);
  co_return documentResponse("Tagging", enclosed("TagSet", ""));
}

}  // namespace dfs::gateway::s3
