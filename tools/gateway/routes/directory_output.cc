#include "tools/gateway/routes/directory_output.h"

namespace dfs::gateway {

Task<Response> DirectoryOutput::answer(Response head, kj::Own<DirectoryOutput> rest) {
  co_await rest->fill();
  rest->text_.insert(0, std::exchange(head.text, ""));
  if (rest->ended_) {
    head.text = kj::mv(rest->text_);
  } else {
    head.stream = kj::mv(rest);
  }
  co_return kj::mv(head);
}

kj::Promise<kj::Array<kj::byte>> DirectoryOutput::next() {
  return kj::Promise<void>(fill()).then([this]() { return copyOf(std::exchange(text_, "")); });
}

Task<void> DirectoryOutput::fill() {
  if (!ended_) co_await call_.confirmLogin();
  while (!ended_ && text_.size() < kSmallPieceBytes) {
    if (unwritten_.empty()) unwritten_ = co_await must(reader_.next());
    if (unwritten_.empty()) {
      text_ += foot();
      ended_ = true;
      break;
    }
    auto one = kj::mv(unwritten_.back());
    unwritten_.pop_back();
    if (!call_.lists(directory_, one.name)) continue;
    auto text = co_await entry(one);
    text_ += text;
  }
}

}  // namespace dfs::gateway
