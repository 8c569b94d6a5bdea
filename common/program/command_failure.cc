#include "common/program/command_failure.h"

#include "common/host/key_directory.h"
#include "common/net/access.h"
#include "common/program/config.h"
#include "common/text/name_text.h"
#include "common/text/sentence.h"

#include <errno.h>
#include <kj/debug.h>

#include <cstring>

namespace dfs {
namespace {

constexpr const char* kMark = "exit code";  // in place of a context's file; its line is the code

const kj::Exception::Context* markOf(const kj::Exception& exception) {
  const kj::Exception::Context* context = nullptr;
  KJ_IF_MAYBE(head, exception.getContext()) context = head;
  while (context != nullptr && strcmp(context->file, kMark) != 0) {
    const kj::Exception::Context* next = nullptr;
    KJ_IF_MAYBE(n, context->next) next = n->get();
    context = next;
  }
  return context;
}

}  // namespace

void failCommand(int exitCode, const std::string& sentence) {
  kj::Exception e(kj::Exception::Type::FAILED, __FILE__, __LINE__,
                  kj::heapString(sentence.c_str()));
  e.wrapContext(kMark, exitCode, kj::String());
  kj::throwFatalException(kj::mv(e));
}

std::string firstDenialIn(const std::string& sentence) {
  // Each name server that was tried repeats it.
  auto first = sentence.find(kDenied), second = sentence.find(kDenied, first + 1);
  auto end = second == std::string::npos ? second : sentence.rfind("; ", second);
  auto denial = sentence.substr(first, end > first ? end - first : second - first);
  KeyDirectory keys;
  if (!keys.hasUnreadableKeys() || !keys.load().empty()) return denial;
  return std::string(kDenied) +
         "the cluster is secure, and only root can read this machine's key. Use sudo, or get a "
         "key of your own with `dfs join --key-only INVITATION` and name the cluster by its "
         "address";
}

std::string sentenceOfFailure(const kj::Exception& exception) {
  if (markOf(exception) != nullptr) return shown(exception.getDescription().cStr());
  if (exception.getType() == kj::Exception::Type::UNIMPLEMENTED)
    return "a server runs a release that does not know this call; see `dfs upgrade status`";
  auto sentence = sentenceOf(exception);
  return isDenial(sentence) ? firstDenialIn(sentence) : sentence;
}

int exitCodeOf(const kj::Exception& exception) {
  if (auto mark = markOf(exception)) return mark->line;
  if (isDenial(exception.getDescription().cStr())) return kExitDenied;
  return exception.getType() == kj::Exception::Type::DISCONNECTED ? kExitUnreachable : kExitFailed;
}

int exitCodeOf(int hostErrno) {
  switch (hostErrno) {
    case ENOENT:
    case ENOTDIR:
      return kExitNotFound;
    case EACCES:
    case EPERM:
    case EROFS:
      return kExitDenied;
    default:
      return kExitFailed;
  }
}

void failOnPath(const std::string& path, int hostErrno) {
  failCommand(exitCodeOf(hostErrno), path + ": " + strerror(hostErrno));
}

}  // namespace dfs
