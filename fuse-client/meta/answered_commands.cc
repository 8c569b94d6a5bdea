#include "fuse-client/meta/answered_commands.h"

#include "common/async/retry.h"
#include "common/async/waiting.h"
#include "common/base/limits.h"

namespace dfs {

void AnsweredCommands::add(const Moment& at, kj::Own<capnp::MallocMessageBuilder> command) {
  KJ_ASSERT(!awaitRepeat(at), "commands of two terms are unconfirmed");
  term_ = at;
  auto fill = [&](schema::ClientState::AnsweredCommand::Builder to) {
    toWire(at, to.initAt());
    to.setCommand(command->getRoot<schema::Command>().asReader());
  };
  recorder_.put<schema::ClientState::AnsweredCommand>(RecordKind::ANSWERED,
                                                      forgotten_ + commands_.size(), fill);
  commands_.push_back({at.index, kj::mv(command)});
}

void AnsweredCommands::confirm(const Moment& upTo) {
  if (upTo.term != term_.term) return;
  while (!commands_.empty() && commands_.front().index <= upTo.index) forgetOldest(1);
}

void AnsweredCommands::forgetOldest(size_t count) {
  for (; count > 0; --count) {
    recorder_.erase(RecordKind::ANSWERED, forgotten_++);
    commands_.pop_front();
  }
  areInherited_ = areInherited_ && !commands_.empty();
}

void AnsweredCommands::restore(schema::ClientState::Crash::Reader from) {
  for (auto saved : from.getAnswered()) {
    auto words = static_cast<unsigned>(saved.getCommand().totalSize().wordCount + 1);
    auto command = kj::heap<capnp::MallocMessageBuilder>(words);
    command->setRoot(saved.getCommand());
    add(fromWire(saved.getAt()), kj::mv(command));
  }
  areInherited_ = !commands_.empty();
}

void AnsweredCommands::dropInherited() {
  if (areInherited_) clear();
}

bool AnsweredCommands::awaitRepeat(const Moment& term) const {
  return !commands_.empty() && term.term != term_.term;
}

size_t AnsweredCommands::fill(schema::Session::ApplyAgainParams::Builder to, size_t from) {
  constexpr size_t kWordsPerCallMax = 64 << 10;
  auto readerAt = [&](size_t i) {
    return commands_[from + i].command->getRoot<schema::Command>().asReader();
  };
  auto countMax = std::min<size_t>(commands_.size() - from, kOrderedMax);
  unsigned count = 0;
  for (size_t words = 0; count < countMax && words < kWordsPerCallMax; ++count)
    words += readerAt(count).totalSize().wordCount;
  auto list = to.initCommands(count);
  for (unsigned i = 0; i < count; ++i) list.setWithCaveats(i, readerAt(i));
  return count;
}

Task<Moment> AnsweredCommands::sendAgain(Env& env, schema::Session::Client server) {
  size_t applied = 0;
  for (bool isWhole = true; isWhole && applied < commands_.size();) {
    auto request = server.applyAgainRequest();
    auto count = fill(request, applied);
    kj::Promise<capnp::Response<schema::Session::ApplyAgainResults>> sent = request.send();
    auto tried = co_await attempt(withTimeout(env, kSessionLeaseMs, kj::mv(sent)));
    KJ_IF_MAYBE(failure, tried.failure) {
      if (mayRetry(*failure)) kj::throwFatalException(kj::mv(*failure));
      break;  // The name servers of release 0.12.0 lack this call.
    }
    auto& answer = KJ_ASSERT_NONNULL(tried.value);
    if (answer.getErr() != Errno::OK && answer.getErr() != Errno::INVAL)
      kj::throwFatalException(KJ_EXCEPTION(DISCONNECTED, "the session is not attached"));
    applied += std::min<size_t>(answer.getApplied(), count);
    isWhole = answer.getApplied() == count;
  }
  auto durable = term_;
  durable.index = applied < commands_.size() ? commands_[applied].index - 1 : UINT64_MAX;
  clear();
  co_return durable;
}

}  // namespace dfs
