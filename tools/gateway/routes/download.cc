// GET and HEAD of a file. A body is of the version that its ETag names, or is cut off.

#include "common/crypto/secrets.h"
#include "tools/gateway/page/escape.h"
#include "tools/gateway/routes/file_output.h"
#include "tools/gateway/routes/routes.h"

#include <fcntl.h>

#include <deque>

namespace dfs::gateway {
namespace {

std::deque<Section> layOut(Response& response, const std::vector<ByteRange>& ranges,
                           const std::string& type, uint64_t size) {
  if (ranges.size() == 1) {
    response.add("Content-Type", type);
    if (response.status == 206) response.add("Content-Range", rangeText(ranges[0], size));
    return {{"", ranges[0]}};
  }
  auto boundary = newToken();
  response.add("Content-Type", "multipart/byteranges; boundary=" + boundary);
  auto head = "\r\n--" + boundary + "\r\nContent-Type: " + type + "\r\nContent-Range: ";
  std::deque<Section> sections;
  for (auto range : ranges) sections.push_back({head + rangeText(range, size) + "\r\n\r\n", range});
  sections.push_back({"\r\n--" + boundary + "--\r\n", {0, 0}});
  return sections;
}

Response headOf(unsigned status, const Validators& current, const std::string& name,
                const std::string& type) {
  Response response(status);
  response.add("ETag", current.etag);
  response.add("Last-Modified", httpDate(current.modified));
  response.add("Accept-Ranges", "bytes");
  // A browser's player fetches the file again, and sends the login cookie only from this origin.
  bool isPlayed =
      (type.starts_with("audio/") || type.starts_with("video/")) && !mayRunScripts(type);
  response.add("Content-Security-Policy", isPlayed ? "sandbox allow-same-origin" : "sandbox");
  std::string how = mayRunScripts(type) ? "attachment" : "inline";
  response.add("Content-Disposition", how + "; filename*=UTF-8''" + page::escapeUrl(name));
  return response;
}

Response unsatisfiable(uint64_t size) {
  Response response(416, kTextType, "the range lies past the end of the file\n");
  response.add("Content-Range", "bytes */" + std::to_string(size));
  return response;
}

Task<Response> getVersion(Call& call, HeldInode inode) {
  auto file = co_await must(call.tree.open(inode, O_RDONLY));
  auto attr = call.told(*inode);
  auto current = validatorsOf(attr);
  auto verdict = judge(call.request.fields, current, true);
  if (verdict == Verdict::FAILED) refuse(412, "the file has changed; fetch it without a condition");
  bool sends = verdict == Verdict::GO_ON && call.request.method == "GET";
  auto ranges = sends ? rangesOf(call.request.fields, current, attr.size) : std::nullopt;
  if (ranges && ranges->empty()) co_return unsatisfiable(attr.size);

  auto& name = call.target.names.back();
  auto type = call.services.types.of(name);
  auto response = headOf(ranges ? 206 : verdict == Verdict::GO_ON ? 200 : 304, current, name, type);
  auto sections =
      layOut(response, ranges.value_or(std::vector{ByteRange{0, attr.size}}), type, attr.size);
  response.length = 0;
  for (auto& [text, range] : sections) *response.length += text.size() + range.end - range.from;
  auto output = kj::heap<FileOutput>(call, kj::mv(file), kj::mv(sections));
  if (sends) {
    co_await giveBody(response, kj::mv(output));
  } else {
    response.stream = kj::mv(output);
  }
  co_return response;
}

}  // namespace

Task<Response> getFile(Call& call, HeldInode inode) {
  // Until the header is sent, a file that has changed can be read anew.
  std::optional<Response> response;
  auto begin = [&call, &response](HeldInode version) {
    kj::Promise<Response> answer = getVersion(call, kj::mv(version));
    return answer.then([&response](Response made) { response.emplace(kj::mv(made)); });
  };
  co_await retryIfChanged(call, kj::mv(inode), begin);
  co_return kj::mv(*response);
}

}  // namespace dfs::gateway
