#include "tools/gateway/http/multipart.h"

#include "tools/gateway/http/refusal.h"

#include <cstring>

namespace dfs::gateway {
namespace {

constexpr size_t kFormBufferBytes = 64u << 10;  // also the bound of a part's header
constexpr size_t kBoundaryBytesMax = 70;

std::string formDecoded(std::string name) {
  // Browsers and curl escape these three bytes, and no others.
  for (auto [code, plain] : {std::pair{"%22", "\""}, {"%0D", "\r"}, {"%0A", "\n"}}) {
    for (auto at = name.find(code); at != name.npos; at = name.find(code, at)) {
      name.replace(at, 3, plain);
    }
  }
  return name;
}

}  // namespace

Multipart::Multipart(Input& body, std::string_view contentType)
    : body_(body), buffer_(kj::heapArray<char>(kFormBufferBytes)) {
  auto boundary = parameterOf(contentType, "boundary").value_or("");
  if (boundary.empty() || boundary.size() > kBoundaryBytesMax) {
    refuse(400, "the Content-Type of a form needs a boundary of 1 to 70 characters");
  }
  delimiter_ = "\r\n--" + boundary;
  end_ = delimiter_.copy(buffer_.begin(), 2);  // so the first boundary looks like the others
}

Task<void> Multipart::fetch() {
  memmove(buffer_.begin(), buffer_.begin() + from_, end_ - from_);
  end_ -= std::exchange(from_, 0);
  if (end_ == buffer_.size()) refuse(400, "the header of a part of the form is too long");
  auto bytes = co_await body_.read(buffer_.slice(end_, buffer_.size()).asBytes());
  if (bytes == 0) refuse(400, "the form ends before its last boundary; send it again");
  end_ += bytes;
}

Task<void> Multipart::checkBoundary() {
  auto rest = [this]() { return unread().substr(delimiter_.size()); };
  while (!rest().starts_with("--") && rest().find('\n') == std::string_view::npos) co_await fetch();
  auto line = rest();
  if (line.starts_with("--")) line.remove_prefix(2);
  if (!trimmed(takeUntil(line, '\n')).empty())
    refuse(400, "the form's boundary occurs in its contents; choose another one");
}

Task<size_t> Multipart::contentBytes() {
  while (unread().size() < delimiter_.size()) co_await fetch();
  auto at = unread().find(delimiter_);
  if (at == 0) co_await checkBoundary();
  co_return at != std::string_view::npos ? at : unread().size() - delimiter_.size() + 1;
}

kj::Promise<size_t> Multipart::read(kj::ArrayPtr<kj::byte> into) {
  return kj::Promise<size_t>(contentBytes()).then([this, into](size_t there) mutable {
    auto bytes = unread().copy(into.asChars().begin(), kj::min(there, into.size()));
    from_ += bytes;
    return bytes;
  });
}

Task<std::optional<Fields>> Multipart::nextPart() {
  for (size_t skipped = 1; skipped > 0; from_ += skipped) skipped = co_await contentBytes();
  from_ += delimiter_.size();
  if (unread().starts_with("--")) co_return std::nullopt;
  while (unread().find("\r\n\r\n") == std::string_view::npos) co_await fetch();
  auto header = unread().substr(0, unread().find("\r\n\r\n"));
  from_ += header.size() + 4;
  takeUntil(header, '\n');
  Fields fields;
  while (!header.empty()) {
    auto value = takeUntil(header, '\n');
    auto name = takeUntil(value, ':');
    fields.add(name, value);
  }
  co_return kj::mv(fields);
}

Task<std::optional<std::string>> Multipart::nextFile() {
  for (;;) {
    auto fields = co_await nextPart();
    if (!fields) co_return std::nullopt;
    auto name = parameterOf((*fields)["content-disposition"], "filename");
    if (name && !name->empty()) co_return formDecoded(*name);
  }
}

}  // namespace dfs::gateway
